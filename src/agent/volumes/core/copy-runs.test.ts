import { expect, test } from 'vitest';
import { afterPasses, cloneLimit, isWorthACopy, isWorthAnotherPass, type LivePass } from './copy-runs.ts';

const mb = 2 ** 20;
const passesOf = (tookMs: readonly number[], more: Partial<LivePass> = {}): LivePass[] =>
  tookMs.map((ms) => ({ tookMs: ms, copiedMs: ms, sentBytes: 100 * mb, periodMs: undefined, ...more }));

test.each([
  [[], true],
  [[300], false],
  [[60_000], true],
  [[60_000, 9_000], true],
  [[60_000, 9_000, 8_500], false],
  [[128, 64, 32, 16, 8, 4, 2, 1].map((seconds) => seconds * 1_000), false],
])('after passes of %j ms, runs another pass: %s', (tookMs, isWorth) => {
  expect(isWorthAnotherPass(passesOf(tookMs))).toBe(isWorth);
});

test.each([
  [20 * mb, false],
  [200 * mb, true],
])(
  'after a 10 s pass sent %d bytes for 10 minutes of writes, runs another pass: %s',
  (sentBytes, isWorth) => {
    expect(isWorthAnotherPass(passesOf([10_000], { sentBytes, periodMs: 600_000 }))).toBe(isWorth);
  },
);

test.each([
  [[7_000], 'pause'],
  [[60_000], 'pass'],
  [[60_000, 20_000], 'pass'],
  [[60_000, 20_000, 19_000], 'give up'],
  [[60_000, 20_000, 3_000], 'pause'],
])('with a limit of 5 s, passes of %j ms are followed by: %s', (tookMs, next) => {
  expect(afterPasses(passesOf(tookMs), 5_000)).toBe(next);
});

test('clones only the 500 largest files during the pause, and never small ones', () => {
  expect(cloneLimit([100, 5 * mb])).toBe(mb);
  expect(cloneLimit(Array.from({ length: 600 }, (_, at) => (2 + at) * mb))).toBe(101 * mb);
});

test.each([
  ['many small files', 300_000, 1_200, 100_000, true],
  ['as many files as the disk has inodes', 2_000_000, 8_000, 100_000, false],
  ['few files', 3_000, 12, 100_000, false],
  ['many photos', 300_000, 900_000, 10_000_000, false],
  ['many small files on a nearly full disk', 300_000, 1_200, 4_000, false],
])('decides whether to make a local copy before backing up %s', (_, entries, usedMb, freeMb, isWorth) => {
  expect(
    isWorthACopy([{ entries, diskBytes: usedMb * mb }], { freeBytes: freeMb * mb, freeInodes: 2_000_000 }),
  ).toBe(isWorth);
});
