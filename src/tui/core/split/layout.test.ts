import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Rect } from '../screen/frame.ts';
import { type Division, splitLayout } from './layout.ts';

const sizes = fc.record({
  columns: fc.integer({ min: 40, max: 400 }),
  rows: fc.integer({ min: 5, max: 150 }),
});
const divisions: fc.Arbitrary<Division | undefined> = fc.option(
  fc.record({ rows: fc.integer({ min: -3, max: 300 }), isMoved: fc.boolean() }),
  { nil: undefined },
);

test('at any size, the parts cover the page and only overlap where the dividers cross', () => {
  fc.assert(
    fc.property(sizes, divisions, (size, division) => {
      const { bar, wall, ...parts } = splitLayout(size, division);
      const owners = new Uint8Array(size.columns * size.rows);
      const take = ({ x, y, columns, rows }: Rect): void => {
        expect(x >= 0 && y >= 0 && x + columns <= size.columns && y + rows <= size.rows).toBe(true);
        for (let row = y; row < y + rows; row += 1)
          for (let column = x; column < x + columns; column += 1)
            owners[row * size.columns + column] = (owners[row * size.columns + column] ?? 0) + 1;
      };
      for (const part of Object.values(parts)) take(part);
      if (bar !== undefined) take(bar);
      if (wall !== undefined) take(wall);
      const crossed = bar !== undefined && wall !== undefined ? 1 : 0;
      expect(owners.filter((count) => count === 0)).toHaveLength(0);
      expect(owners.filter((count) => count > 1)).toHaveLength(crossed);
    }),
  );
});

test('the list and the pane always keep some rows', () => {
  fc.assert(
    fc.property(sizes, divisions, (size, division) => {
      const { list, pane } = splitLayout(size, division);
      expect(list.rows).toBeGreaterThanOrEqual(4);
      if (pane !== undefined) expect(pane.rows).toBeGreaterThanOrEqual(4);
    }),
  );
});

describe('the list gets', () => {
  const page = { columns: 132, rows: 40 };
  test.each([
    ['gets the rows that it needs', 17, false, 17],
    ['gets at most half of the rows', 200, false, 20],
    ['gets the height that the operator chose', 30, true, 30],
    ['gets at least four rows', 1, true, 4],
  ])('%s', (_, rows, isMoved, expected) => {
    expect(splitLayout(page, { rows, isMoved }).list.rows).toBe(expected);
  });
  test('the whole page on a small terminal', () => {
    expect(splitLayout({ columns: 80, rows: 19 }, { rows: 5, isMoved: false }).pane).toBeUndefined();
  });
});
