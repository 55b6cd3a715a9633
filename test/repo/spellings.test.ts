/** Hints and help texts use only the spellings that the help shows. */
import { globSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { hiddenSpellings } from '../kit/cli/hidden-spellings.ts';
import { wholeProgram } from '../kit/cli/parsed-line.ts';

const program = await wholeProgram();
const root = new URL('../../', import.meta.url);

function hiddenIn(line: string): string[] {
  if (/^\s*(\/?\*|\/\/)/.test(line)) return [];
  // Skep runs `backup step` and `storage-step` itself, over SSH.
  const calls = line.split(/\bskep (?!backup step|storage-step)/).slice(1);
  const inCalls = calls.flatMap((call) => hiddenSpellings(program, call.split(/[^\w-]+/)));
  // No command shows these flags, so they are also wrong in a sentence that names no command.
  const inProse = line.match(/(?<= )--(cell|cron|monitor|abort|continue)(?![\w-])/g) ?? [];
  return [...new Set([...inCalls, ...inProse])];
}

test.each([
  ['run skep cell undrain h1', ['cell']],
  ['skep server remove h1 --force', ['remove', '--force']],
  ['choose one with --cell', ['--cell']],
  ['skep host drain h1 --force, or skep ps --host h1', []],
])('finds the hidden spellings in "%s"', (line, hidden) => {
  expect(hiddenIn(line)).toEqual(hidden);
});

test('no message uses a hidden spelling', () => {
  const files = globSync('src/**/*.ts', { cwd: root }).filter((file) => !file.endsWith('.test.ts'));
  const found = files.flatMap((file) =>
    readFileSync(new URL(file, root), 'utf8')
      .split('\n')
      .flatMap((line, at) => hiddenIn(line).map((word) => `${file}:${at + 1}: ${word}`)),
  );
  expect(files).not.toEqual([]);
  expect(found).toEqual([]);
});
