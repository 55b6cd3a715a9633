import fc from 'fast-check';
import { expect, test } from 'vitest';
import { buildActual } from '../../../test/kit/builders.ts';
import { type Indexes, withIndex } from './indexes.ts';
import type { ActualSlots } from './versioned.ts';

test('behaves like a Map after any sequence of changes', () => {
  const changes = fc.array(fc.tuple(fc.nat(2), fc.boolean()));
  const property = fc.property(changes, (all) => {
    const map = new Map<number, ActualSlots>();
    let indexes: Indexes | undefined;
    for (const [revision, [index, isThere]] of all.entries()) {
      const slots = isThere ? { suspect: { key: 'key', revision, value: buildActual({ index }) } } : {};
      indexes = withIndex(indexes, index, slots);
      if (isThere) map.set(index, slots);
      else map.delete(index);
      expect(indexes && readings(indexes)).toEqual(map.size === 0 ? undefined : readings(map));
    }
  });
  fc.assert(property, { seed: 1 });
});

function readings(map: ReadonlyMap<number, ActualSlots>): unknown[] {
  const visited: unknown[] = [];
  map.forEach((slots, index) => void visited.push([index, slots]));
  const lookedUp = [0, 1, 2].map((index) => [map.has(index), map.get(index)]);
  return [map.size, [...map], [...map.keys()], [...map.values()], visited, lookedUp];
}
