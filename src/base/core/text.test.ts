import { expect, test } from 'vitest';
import { formatBytes, formatMb, plural, shellWord, someLines, someOf } from './text.ts';

test.each([
  [0, '0B'],
  [512, '512B'],
  [1_024, '1K'],
  [1_536, '1.5K'],
  [2 ** 20 - 1, '1M'],
  [20.4 * 2 ** 20, '20M'],
  [99.97 * 2 ** 30, '100G'],
  [5_000 * 2 ** 30, '4.9T'],
  [2 ** 51, '2P'],
])('formats %d bytes as %s', (bytes, text) => expect(formatBytes(bytes)).toBe(text));

test('formatMb rounds to whole mebibytes and matches formatBytes', () => {
  const sizes = [0, 3.4, 128, 1_023.6, 1_536, 15_872, 204_800];
  expect(sizes.map(formatMb)).toEqual(['0M', '3M', '128M', '1G', '1.5G', '15.5G', '200G']);
  expect(formatBytes(15_872 * 2 ** 20)).toBe('15.5G');
});

test('a size fits a column of five characters', () => {
  for (let bytes = 1; bytes < 2 ** 55; bytes *= 1.003) expect(formatBytes(bytes)).toMatch(/^.{2,5}$/);
});

test('pluralizes counts and truncates lists', () => {
  expect([0, 1, 2].map((count) => plural(count, 'cell'))).toEqual(['0 cells', '1 cell', '2 cells']);
  const all = ['a', 'b', 'c'];
  expect([someOf(all, 3), someOf(all, 2)]).toEqual(['a, b, c', 'a, b and 1 more']);
  expect([someOf(all, 3, ';'), someOf(all, 2, ';')]).toEqual(['a; b; c', 'a; b; and 1 more']);
  expect([someLines(all, 3), someLines(all, 1)]).toEqual([all, ['a', '… and 2 more']]);
});

test.each([
  ['web:1.2', 'web:1.2'],
  ['', "''"],
  ['a $b', "'a $b'"],
  ['~', "'~'"],
  ["it's", "'it'\\''s'"],
])('quotes %j as %s', (word, typed) => expect(shellWord(word)).toBe(typed));
