import fc from 'fast-check';
import { expect, test } from 'vitest';
import { exactSpan, goDuration, naturalKey, roughSpan, spanOf } from './words.ts';

const sorted = (names: readonly string[]): string[] =>
  [...names].sort((a, b) => (naturalKey(a) < naturalKey(b) ? -1 : naturalKey(a) > naturalKey(b) ? 1 : 0));

test('sorts numbers numerically and ignores case', () => {
  const inOrder = ['api/0', 'web/2', 'Web/10', 'web/10/suspect', 'web-2/0', 'web-10/0', 'zone'];
  expect(sorted([...inOrder].reverse())).toEqual([
    'api/0',
    'web-2/0',
    'web-10/0',
    'web/2',
    'Web/10',
    'web/10/suspect',
    'zone',
  ]);
});

test('ignores leading zeros and truncates long names', () => {
  expect(naturalKey('cell-007')).toBe(naturalKey('cell-7'));
  expect(naturalKey('x'.repeat(10_000)).length).toBeLessThan(300);
});

test.each([
  ['', ''],
  ['api', 'api'],
  ['7', '17'],
  ['n007b10', 'n17b210'],
  ['000', '10'],
  ['a1', 'a11'],
])('%j has the sort key %j', (name, key) => {
  expect(naturalKey(name)).toBe(key);
});

test('orders any two numbers with the same prefix numerically', () => {
  fc.assert(
    fc.property(fc.nat(), fc.nat(), (a, b) => {
      expect(naturalKey(`n${a}`) < naturalKey(`n${b}`)).toBe(a < b);
    }),
  );
});

test.each([
  [-5, '<1m'],
  [59_999, '<1m'],
  [192_000, '3m'],
  [14_700_000, '4h'],
  [400 * 86_400_000, '400d'],
])('roughSpan formats %i ms as %s', (ms, text) => {
  expect(roughSpan(ms)).toBe(text);
});

test.each([
  [0, '0 s'],
  [-5, '0 s'],
  [59_999, '59 s'],
  [60_000, '1 min'],
  [7_200_000, '2 h'],
  [86_400_000 * 3, '3 d'],
])('formats a duration of %d ms as %s', (ms, said) => {
  expect(spanOf(ms)).toBe(said);
});

test.each([
  [0, '0s', '0s'],
  [500, '500ms', '500ms'],
  [1_500, '1s500ms', '1.5s'],
  [5_400_000, '1h30m', '1h30m0s'],
  [172_800_000, '48h', '48h0m0s'],
])('formats %d ms as %s exactly and as %s in Go style', (ms, exact, inGo) => {
  expect([exactSpan(ms), goDuration(ms)]).toEqual([exact, inGo]);
});
