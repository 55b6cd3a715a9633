/**
 * Scripts for release 0.2.0 keep working. released-0.2.0.jsonl was written by the commands of that release, and never
 * changes: the flags of each command, and what its action got for each example of the reference.
 */
import { readFileSync } from 'node:fs';
import type { Command } from 'commander';
import { expect, test, vi } from 'vitest';
import { parsedLine, wholeProgram } from '../../../test/kit/cli/parsed-line.ts';
import { subcommandOf, wordsOf } from '../usage.ts';

vi.setConfig({ testTimeout: 120_000 });

interface Released {
  readonly command: string;
  readonly flags: readonly string[];
  readonly examples: readonly (readonly [words: string[], args: unknown[], flags: object])[];
}

const released = readFileSync(new URL('../../../test/kit/cli/released-0.2.0.jsonl', import.meta.url), 'utf8')
  .trim()
  .split('\n')
  .map((line) => JSON.parse(line) as Released);
const program = await wholeProgram();

test.each(released)(
  'skep $command reads its flags and examples as before',
  async ({ command, flags, examples }) => {
    const now = command
      .split(' ')
      .reduce<Command | undefined>((above, word) => above && subcommandOf(above, word), program);
    if (now === undefined) throw new Error('the command is gone');
    expect(now.options.flatMap(({ short, long }) => [short, long])).toEqual(
      expect.arrayContaining([...flags]),
    );
    const added = now.options.filter(({ long = '' }) => !flags.includes(long));
    const defaults = Object.fromEntries(added.map((one) => [one.attributeName(), one.defaultValue]));
    for (const [words, args, values] of examples)
      expect(JSON.parse(JSON.stringify(await parsedLine(words))), words.join(' ')).toEqual({
        command: wordsOf(now),
        args,
        flags: { ...defaults, ...values },
      });
  },
);

test.each([
  ['tasks', 'task ls'],
  ['-o name secrets', 'secret ls -o name'],
  ['hosts ls', 'host ls'],
  ['lrps --json', 'ps --json -o json'],
  ['inspect web', 'show web'],
  ['volume list', 'volume ls'],
  ['volume add data', 'volume create data'],
  ['token rm abc', 'token revoke abc'],
  ['server rm h1 --anyway', 'server remove h1 --force'],
  ['cert rotate-ca cancel', 'cert rotate-ca abort'],
  ['run web web:1 --workdir=/srv', 'run web web:1 --dir /srv'],
  ['update web --no-workdir --ready-within 9s', 'update web --no-dir --timeout 9s'],
  ['schedule set dump --schedule daily', 'schedule set dump --cron daily'],
  ['host drain -qw', 'host drain -q --monitor'],
  ['upgrade --plan', 'upgrade --check'],
  ['rebalance --cancel', 'rebalance --stop'],
  ['user grant shop --rm', 'user grant shop --remove'],
])('skep %s is skep %s', async (line, same) => {
  expect(await parsedLine(line.split(' '))).toEqual(await parsedLine(same.split(' ')));
});

test('a new spelling takes no word that had another meaning', async () => {
  expect(await parsedLine(['console', 'list'])).toMatchObject({ command: 'console', args: ['list', []] });
  expect((await parsedLine(['exec', 'web', 'tool', '--json'])).args).toEqual(['web', ['tool', '--json']]);
  expect((await parsedLine(['host', 'drain', 'h1', '--anyway'])).flags).not.toHaveProperty('force');
  await expect(parsedLine(['run', 'web', 'web:1', 'tool', '--json'])).rejects.toThrow('unknown option');
});
