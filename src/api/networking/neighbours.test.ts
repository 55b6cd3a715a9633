import { expect, test } from 'vitest';
import type { CellId } from '../../model/ids.ts';
import { neighboursOf, silentCells } from './neighbours.ts';

const cells = (text: string): CellId[] => text.split('').map((name) => name as CellId);

test.each([
  ['a', 'a', ''],
  ['a', 'ab', 'b'],
  ['b', 'abc', 'ca'],
  ['b', 'fedcba', 'cde'],
  ['e', 'abcdef', 'fab'],
])('cell %s of %s probes %s', (self, all, asked) => {
  expect(neighboursOf(self as CellId, cells(all)).join('')).toBe(asked);
});

/** `a:bc` means that b and c do not respond to a. */
const said = (text: string): Map<CellId, Set<CellId>> =>
  new Map(
    text.split(' ').map((one) => {
      const [cell = '', silent = ''] = one.split(':');
      return [cell as CellId, new Set(cells(silent))];
    }),
  );

test.each([
  ['no reports', 'abcdef', 'a b c d e f', ''],
  ['one of three observers has a broken link', 'abcdef', 'a b:cde c d e f', ''],
  ['two of three observers agree', 'abcdef', 'a:d b:d c d e f', 'd'],
  ['the only observer reports it', 'ab', 'a:b', 'b'],
  ['the only connected observer reports it', 'abcdef', 'c:d e f', 'd'],
  ['one of two observers disagrees', 'abc', 'a:c b c', ''],
  [
    'three adjacent hosts fail while their connections appear open',
    'abcdefgh',
    'a:d b:de c:def d e f g h',
    'def',
  ],
  ['two hosts cannot reach each other', 'ab', 'a:b b:a', ''],
  ['more than half are unresponsive', 'abcde', 'a:bcd b c d e:bcd', ''],
  ['reports name a removed cell', 'abc', 'a:x b:x c:x', ''],
])('%s: among cells %s with reports %s, marks %j as unresponsive', (_, all, voices, silent) => {
  expect([...silentCells(cells(all), said(voices))].sort().join('')).toBe(silent);
});
