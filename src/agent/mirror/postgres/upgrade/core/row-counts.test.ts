import { expect, test } from 'vitest';
import { compareRowCounts } from './row-counts.ts';

const largeObjects = '2 "shop.pg_largeobject_metadata"\n';
const orders = '5 "shop.public.old orders"\n';

test('adds up matching counts, in any order', () => {
  expect(compareRowCounts(largeObjects + orders, orders + largeObjects)).toEqual({ tables: 1, rows: 5 });
});

test('reports a different count, a missing table and an empty report', () => {
  expect(compareRowCounts(orders, orders.replace('5', '4'))).toBe(
    'shop.public.old orders has 5 rows before the upgrade, but 4 rows after it',
  );
  expect(compareRowCounts(largeObjects + orders, largeObjects)).toContain('but no such table after it');
  expect(compareRowCounts('', '')).toBe('the old server reported no tables');
});
