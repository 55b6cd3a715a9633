import { expect, test } from 'vitest';
import { growthOf } from './growth.ts';

test.each<[string, (round: number) => number, boolean]>([
  ['a constant', () => 40, true],
  ['growth during warm-up', (round) => 10 * Math.min(round, 15), true],
  ['a late spike', (round) => (round === 31 ? 900 : 40), true],
  ['one leaked file per round', (round) => 40 + round, false],
  ['a leak that starts late', (round) => 5 * Math.max(0, round - 22), false],
])('%s', (_name, files, isFlat) => {
  const samples = Array.from({ length: 32 }, (_, round) => ({ files: files(round) }));
  const { after, limit } = growthOf(samples, 'files');
  expect(after <= limit).toBe(isFlat);
});

test('a gauge that alternates between rounds is flat for any number of rounds', () => {
  for (let length = 20; length < 60; length += 1) {
    const samples = Array.from({ length }, (_, round) => ({ files: round % 2 === 0 ? 40 : 80 }));
    const { before, after } = growthOf(samples, 'files');
    expect(after, `${length} rounds`).toBe(before);
  }
});
