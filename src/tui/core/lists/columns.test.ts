/** Tests value formatting and column layout. */
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { listColumns, type ViewColumn, viewColumns } from '../../../api/views/view-columns.ts';
import { viewKinds } from '../../../api/views/view-shapes.ts';
import { formatMb } from '../../../base/core/text.ts';
import { columnsFor, formatCount, formatTime, formatValue } from '../columns-format.ts';
import { placeColumns } from '../columns-layout.ts';

test.each([
  [0, '0'],
  [9_999, '9999'],
  [250_000, '250,000'],
  [-12_345, '-12,345'],
  [1_250_000, '1.3M'],
  [0.25, '0.3'],
])('formats the count %d as %s', (count, text) => expect(formatCount(count)).toBe(text));

test.each([
  [0, '0M'],
  [512, '512M'],
  [1_024, '1G'],
  [1_536, '1.5G'],
  [131_072, '128G'],
  [2_202_009, '2.1T'],
])('formats %i MiB as %s', (mb, text) => expect(formatMb(mb)).toBe(text));

test('formats UTC times with a Z and unknown values as a dash', () => {
  expect(formatTime(1_795_262_400_000, 'utc')).toBe('11-21 12:00:00Z');
  expect(formatTime(Number.NaN, 'local')).toBe('-');
  const time = { now: 0, times: 'age' } as const;
  expect(formatValue(null, 'count', time)).toBe('-');
  expect(formatValue(undefined, 'text', time)).toBe('-');
  expect(formatValue(false, 'yesno', time)).toBe('no');
});

const ids = (columns: readonly { readonly column: ViewColumn }[]): string[] =>
  columns.map(({ column }) => column.id);
const room = (columns: number, contents: Record<string, number> = {}) => ({
  columns,
  contents,
  wide: false,
  skip: 0,
});

describe('columns', () => {
  test('drops the highest priority numbers first and always keeps priority 1', () => {
    const all = viewColumns.instances.filter(({ priority }) => priority < 9);
    expect(ids(placeColumns(all, room(300)))).toEqual(all.map(({ id }) => id));
    const few = ids(placeColumns(all, room(60)));
    expect(few).not.toContain('domain');
    expect(few).toEqual(expect.arrayContaining(['instance', 'state', 'cell']));
    expect(ids(placeColumns(all, room(30)))).toEqual(['instance', 'state', 'cell']);
  });

  test('sizes time columns for the time format', () => {
    const [column] = columnsFor(viewColumns.events, 'utc');
    expect([column?.title, column?.width]).toEqual(['TIME', [15, 15]]);
  });

  test('scrolls horizontally in wide mode with the first column pinned', () => {
    const placed = placeColumns(viewColumns.cells, { ...room(40), wide: true, skip: 5 });
    expect(ids(placed)[0]).toBe('cell');
    expect(ids(placed)[1]).toBe('memoryPercent');
  });

  test('never overlap or exceed the available width, for any content', () => {
    fc.assert(
      fc.property(
        fc.constantFrom(...viewKinds),
        fc.integer({ min: 1, max: 300 }),
        fc.array(fc.nat(400), { minLength: 20, maxLength: 20 }),
        fc.boolean(),
        fc.nat(20),
        (kind, columns, widths, wide, skip) => {
          const all = [...viewColumns[kind], ...listColumns[kind].slice(1)];
          const contents = Object.fromEntries(all.map(({ id }, at) => [id, widths[at] ?? 0]));
          let end = -1;
          for (const { x, width } of placeColumns(all, { columns, contents, wide, skip })) {
            expect(x).toBeGreaterThan(end);
            end = x + width;
            expect(end).toBeLessThanOrEqual(columns);
            expect(width).toBeGreaterThan(0);
          }
        },
      ),
    );
  });
});
