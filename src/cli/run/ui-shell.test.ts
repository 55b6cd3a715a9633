/** Checks the terminal UI's command table against the actual commands. */

import { expect, test } from 'vitest';
import { isReading } from '../../tui/core/app/shell-language.ts';
import type { Io } from '../terminal/io.ts';
import { verbs } from './all-verbs.ts';
import { sortWords } from './program.ts';
import { shellLanguage } from './ui-shell.ts';

const io: Partial<Io> = { version: '0' };

test.each(verbs)('$name has the subcommands listed in the table', async ({ load, commands = [], reads }) => {
  const make = await load();
  const command = make({ io: io as Io, setExit: () => undefined });
  const names = command.commands.map((each) => each.name()).filter((name) => name !== 'help');
  expect([...commands].toSorted()).toEqual(names.toSorted());
  if (typeof reads === 'object') expect(names).toEqual(expect.arrayContaining([...reads]));
});

test('loads flags asynchronously on first request', async () => {
  const { flagsOf } = shellLanguage(io as Io, verbs);
  expect(flagsOf(['scale'])).toBeUndefined();
  await expect.poll(() => flagsOf(['scale'])).toContain('--detach');
  expect(flagsOf(['backup', 'nothing'])).toBeUndefined();
  await expect.poll(() => flagsOf(['backup', 'nothing'])).toEqual([]);
});

test('a plural alias is read-only and cannot run a mutating subcommand', () => {
  expect(isReading(shellLanguage(io as Io, verbs), ['users'])).toBe(true);
  expect(sortWords(verbs, ['users', 'revoke', 'ann']).words).toEqual(['user', 'ls', 'revoke', 'ann']);
});
