/**
 * A table that has all of its rows here, such as help or messages. view-list.ts has the lists of the cluster, which
 * load only a part.
 */

import type { Severity, ViewColumn } from '../../api/views/view-columns.ts';
import type { ViewRow } from '../../api/views/view-shapes.ts';
import { expressionOf } from '../../base/core/expression.ts';
import type { ActionId } from './actions.ts';
import { columnsFor } from './columns-format.ts';
import type { Canvas } from './screen/frame.ts';
import { contentWidths, drawTable, type TableStyle, visibleRows } from './table.ts';
import { moved, positionText, settled } from './table-cursor.ts';

export interface LocalTable {
  readonly columns: readonly ViewColumn[];
  readonly all: readonly ViewRow[];
  /** The rows that pass the filter. */
  readonly rows: readonly ViewRow[];
  readonly filter: string;
  readonly at: number;
  readonly top: number;
}

/** A column for a table whose rows do not come from a server. */
export const localColumn = (
  id: string,
  title: string,
  priority: number,
  width: readonly [number, number],
  format: ViewColumn['format'] = 'text',
): ViewColumn => ({ id, title, format, priority, width });

export function localTable(columns: readonly ViewColumn[], all: readonly ViewRow[] = []): LocalTable {
  return { columns, all, rows: all, filter: '', at: 0, top: 0 };
}

export const localCursor = ({ rows, at }: LocalTable): ViewRow | undefined => rows[at];

/** Takes new rows. The cursor stays on its row. If this row has gone, the cursor keeps its place. */
export function withRows(table: LocalTable, all: readonly ViewRow[], visible: number): LocalTable {
  const key = localCursor(table)?.key;
  const rows = all.filter((row) => passes(row, table));
  const found = rows.findIndex((row) => row.key === key);
  const at = found < 0 ? table.at : found;
  const viewport = settled({ at, top: table.top + at - table.at }, rows.length, visible);
  return { ...table, all, rows, ...viewport };
}

/**
 * Takes the text after `/`: a regular expression, or else plain text. With `!` in front, it finds the rows that do not
 * match.
 */
export function withFilter(table: LocalTable, filter: string, visible: number): LocalTable {
  return withRows({ ...table, filter }, table.all, visible);
}

/** Moves the cursor. Returns the same table when the action moves nothing. */
export function localMoved(table: LocalTable, action: ActionId, visible: number): LocalTable {
  const viewport = moved(action, table, table.rows.length, visible);
  return viewport === undefined ? table : { ...table, ...viewport };
}

function passes(row: ViewRow, { filter, columns }: LocalTable): boolean {
  if (filter === '' || filter === '!') return true;
  const isInverse = filter.startsWith('!');
  const matches = matcher(isInverse ? filter.slice(1) : filter);
  return columns.some(({ id }) => matches(String(row.values[id] ?? ''))) !== isInverse;
}

function matcher(source: string): (text: string) => boolean {
  const wanted = source.toLowerCase();
  const literal = (text: string): boolean => text.toLowerCase().includes(wanted);
  if (!/[\\^$.*+?()[\]{}|]/.test(source)) return literal;
  // An expression that could hang, or one that is only half typed, is searched as plain text.
  const { isLiteral, test } = expressionOf(source, undefined, true);
  return isLiteral ? literal : test;
}

export interface LocalDrawing {
  readonly isMarked?: (key: string) => boolean;
  readonly severityOf?: (row: ViewRow) => Severity | undefined;
  /** The table has no cursor, because nothing can be selected. */
  readonly still?: boolean;
}

export function drawLocal(
  canvas: Canvas,
  table: LocalTable,
  style: TableStyle,
  { isMarked = () => false, severityOf, still = false }: LocalDrawing = {},
): void {
  const columns = columnsFor(table.columns, style.times);
  drawTable(
    canvas,
    {
      columns,
      contents: contentWidths(columns, table.rows, {}, style),
      wide: false,
      skip: 0,
      count: table.rows.length,
      top: table.top,
      at: still ? -1 : table.at,
      rowAt: (place) => table.rows[place],
      isMarked,
      severityOf,
    },
    style,
  );
}

/** The text beside the tabs: the filter, and which rows are visible. */
export function localPlace({ filter, top, rows, all }: LocalTable, size: { readonly rows: number }): string {
  const place = positionText({
    top,
    visible: visibleRows(size.rows),
    matched: rows.length,
    total: all.length,
  });
  return [filter === '' ? '' : `/${filter}`, place].filter((text) => text !== '').join(' ');
}
