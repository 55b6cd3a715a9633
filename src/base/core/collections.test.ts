import { expect, test } from 'vitest';
import { mapConcurrently } from './collections.ts';

test('mapConcurrently keeps the order of the items and stays within the limit', async () => {
  const finish = new Map<string, () => void>();
  const results = mapConcurrently(
    ['a', 'b', 'c'],
    2,
    (item) => new Promise((resolve) => finish.set(item, () => resolve(item.toUpperCase()))),
  );
  expect([...finish.keys()]).toEqual(['a', 'b']);

  finish.get('b')?.();
  await expect.poll(() => [...finish.keys()]).toEqual(['a', 'b', 'c']);
  finish.get('c')?.();
  finish.get('a')?.();
  expect(await results).toEqual(['A', 'B', 'C']);
});
