import { expect, test } from 'vitest';
import { painted, verbatim } from '../core/escape.ts';
import { Command } from '../parsing/command.ts';
import { progressDisplay } from '../progress/follow.ts';
import type { Io } from '../terminal/io.ts';
import { dryRun } from './change.ts';
import { type Cli, printData, runCli } from './cli.ts';
import { confirm } from './prompt.ts';

const typed = 'a\u001b[2J\u001b[31m\nskep: forged\u202e';
const shown = 'a^[[2J^[[31m^Jskep: forged\\u{202e}';

/** Returns everything `work` writes to a terminal where prompts are answered with yes. */
async function outputOf(work: (cli: Cli) => unknown, output = 'table'): Promise<string> {
  let text = '';
  const stream = { isTTY: true, write: (data: string) => (text += data) };
  const nothing = () => undefined;
  const on = (event: string, take: (chunk: string) => void) => event === 'data' && take('y\n');
  const io = {
    stdout: stream,
    stderr: stream,
    stdin: { isTTY: true, on, off: nothing, resume: nothing, pause: nothing },
    env: {},
    onSignal: () => nothing,
    newRequestId: () => 'r-1',
  } as unknown as Io;
  const command = new Command('try');
  Object.assign(command.opts(), { output, color: 'always', input: true });
  await runCli({ io, setExit: nothing }, command, async (cli) => void (await work(cli)), { offline: true });
  return text;
}

test.each(['print', 'note', 'warn'] as const)(
  '%s escapes a line once, unless it is verbatim',
  async (say) => {
    expect(await outputOf((cli) => cli[say](typed))).toBe(`${shown}\n`);
    expect(await outputOf((cli) => cli[say](shown))).toBe(`${shown}\n`);
    expect(await outputOf((cli) => cli[say](verbatim(typed)))).toBe(`${typed}\n`);
  },
);

test("painted text keeps Skep's colours and newlines, and escapes other control characters", async () => {
  const text = await outputOf((cli) => cli.print(painted(`${cli.paint('red', 'no')}\n\u001b[8m\u001b[2J\r`)));
  expect(text).toBe('\u001b[31mno\u001b[0m\n^[[8m^[[2J^M\n');
});

test('escapes prompts line by line', async () => {
  expect(await outputOf((cli) => confirm(cli, typed))).toBe(`${shown} [y/N] `);
  expect(await outputOf((cli) => confirm(cli, [typed, 'Continue?']))).toBe(`${shown}\nContinue? [y/N] `);
});

test('escapes progress output before truncating it', async () => {
  const text = await outputOf((cli) => progressDisplay(cli).draw([typed, '\u0007'.repeat(50)]));
  expect(text).toBe(`${shown}\n${'^G'.repeat(39)}…\n`);
});

test('escaping JSON preserves its layout and data', async () => {
  const text = await outputOf((cli) => printData(cli, { typed }), 'json');
  expect(text).toBe('{\n  "typed": "a\\u001b[2J\\u001b[31m\\nskep: forged\\u202e"\n}\n');
});

test("a plan's JSON contains the lines and prompt as a terminal would show them", async () => {
  const work = async (cli: Cli): Promise<undefined> => {
    cli.warn(typed);
    await confirm(cli, typed);
  };
  const text = await outputOf((cli) => dryRun(cli, work), 'json');
  expect(text).toContain(JSON.stringify({ lines: [shown], question: shown }, null, 2));
});
