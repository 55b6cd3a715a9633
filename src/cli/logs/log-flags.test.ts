/** Tests which patterns `--grep` accepts and that none can hang the CLI. */
import { expect, test } from 'vitest';
import type { Cli } from '../session/cli.ts';
import { printerOptionsOf, sinceOf } from './log-flags.ts';

const cli = {
  io: { clock: { now: () => 0 }, offsetMinutes: () => 0 },
  colour: false,
  format: 'table',
} as unknown as Cli;

const matcher = async (grep: string): Promise<(text: string) => boolean> =>
  (await printerOptionsOf(cli, { grep, lines: 100, prefix: true })).matches;

test('matches case-sensitively anywhere in the line', async () => {
  const matches = await matcher('err[0-9]+ (a|b)');
  expect(['an err12 b', 'ERR12 b', 'err b'].map(matches)).toEqual([true, false, false]);
});

test('avoids catastrophic backtracking', async () => {
  const matches = await matcher('(a+)+$');
  expect(matches(`${'a'.repeat(40_000)}b`)).toBe(false);
});

test.each(['(', '(a+)+\\1', 'a{900}b{900}(c*)*'])('rejects %j with a hint', async (grep) => {
  await expect(matcher(grep)).rejects.toMatchObject({
    code: 'InvalidRequest',
    field: '--grep',
    hint: expect.stringContaining('pipe the logs to grep'),
  });
});

test('prints a note when --since is in the future', () => {
  const notes: string[] = [];
  const told = { ...cli, note: (text: string) => notes.push(text) } as unknown as Cli;
  expect(sinceOf(told, { since: '1969-12-31' })).toBe(-86_400_000);
  expect(notes).toEqual([]);
  expect(sinceOf(told, { since: '1970-01-02' })).toBe(86_400_000);
  expect(notes).toEqual(['--since: 1970-01-02T00:00:00.000 is in the future, so no logs match yet.']);
});
