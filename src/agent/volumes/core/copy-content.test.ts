import { expect, test } from 'vitest';
import { ContentTally, isWorthCompressing } from './copy-content.ts';

test.each([2 ** 30, 2 ** 50])('samples each file in proportion to its size: %i', (unit) => {
  const tally = new ContentTally();
  const sizes: Record<string, number> = { tiny: 1, small: unit, large: 3 * unit };
  for (const [path, size] of Object.entries(sizes)) tally.add(path, '1', size, size);
  expect(tally.spots.map(({ path }) => path)).toEqual([
    ...Array(8).fill('small'),
    ...Array(24).fill('large'),
  ]);
  expect(tally.spots.filter(({ path, at }) => at < 0 || at >= (sizes[path] ?? 0))).toEqual([]);
});

test.each([
  [[], true],
  [[1, 1, 0.95], false],
  [[1, 1, 0.3], true],
])('data that shrinks to %j is compressed: %s', (shares, isWorth) => {
  expect(isWorthCompressing(shares)).toBe(isWorth);
});
