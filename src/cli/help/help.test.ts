/** Tests the help of every visible command. */
import { expect, test, vi } from 'vitest';
import { runCli } from '../../../test/kit/cli/cli-run.ts';
import { parsedLine, skepCalls, wholeProgram } from '../../../test/kit/cli/parsed-line.ts';
import { commandWords } from '../parsing/usage.ts';
import { verbs } from '../run/all-verbs.ts';
import { allShown, helpPage } from './page.ts';
import { shortHelp } from './text.ts';

vi.setConfig({ testTimeout: 120_000 });

const program = await wholeProgram();
const commands = [program, ...allShown(program)].map((command) => [commandWords(command), command] as const);

async function skep(...words: string[]) {
  const { code, out, err } = runCli(words);
  return { code: await code, out: out.text, err: err.text };
}

test.each(commands)(
  'skep %s: -h fits 80×24 with whole descriptions, --help is grouped, and the examples parse',
  async (_path, command) => {
    const short = shortHelp(command);
    expect(short).toMatch(/^Examples:\n {2}\S/);
    expect(short.split('\n').flatMap((line) => line.match(/.{1,80}/g) ?? '').length).toBeLessThanOrEqual(24);
    const { examples, sections } = helpPage(command, verbs);
    for (const [term, text] of sections.flatMap(({ rows }) => rows))
      if (command !== program && short.includes(`\n  ${term}  `))
        expect(short.replace(/\s+/g, ' ')).toContain(`${term} ${text}`);
    const flags = sections.filter(({ rows }) => rows[0]?.[0].startsWith('-'));
    expect(flags.filter(({ rows }) => rows.length > 16).map(({ heading }) => heading)).toEqual([]);
    expect(examples.join()).not.toContain('undefined');
    for (const words of examples.flatMap(skepCalls)) await parsedLine(words);
  },
);

test('supports --help, -h and the help subcommand', async () => {
  const long = await skep('volume', 'move', '--help');
  expect(long).toMatchObject({ code: 0, out: expect.stringMatching(/^Usage: skep volume move /) });
  expect(await skep('help', 'volume', 'move')).toEqual(long);
  expect(await skep('volume', 'help', 'move')).toEqual(long);
  expect((await skep('-h')).out).toBe(shortHelp(program));
  expect(await skep('volume')).toEqual({ code: 2, out: '', err: (await skep('volume', '-h')).out });
  expect(await skep('help', 'volum')).toMatchObject({
    code: 2,
    err: expect.stringContaining('did you mean "volume"'),
  });
});

test('the man page covers every command and escapes roff control characters', async () => {
  const { out } = await skep('help', '--man');
  expect(out.match(/^\.SS /gm)).toHaveLength(commands.length - 1);
  expect(out.match(/^[.'](?!TH|SH|SS|PP|TP|nf|fi|nh|ad|\\").*|\P{ASCII}/gmu)).toBeNull();
});
