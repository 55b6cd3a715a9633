/**
 * Decides which columns of a table are shown and how wide they are. Columns of priority 1 identify the row. They
 * always stay, but may become narrower.
 */
import type { ViewColumn } from '../../api/views/view-columns.ts';

import { isNumeric } from './columns-format.ts';

/** The gap before a column. Numbers are right-aligned, so one space is enough. */
const gapBefore = ({ format, bar }: ViewColumn): number => (isNumeric(format) && bar !== true ? 1 : 2);

/** Width of a bar together with its number. */
export const barColumns = 16;

/** A percentage is drawn as a bar when the column is wide enough. */
export const isBar = ({ column, width }: PlacedColumn): boolean => column.bar === true && width >= barColumns;

export interface PlacedColumn {
  readonly column: ViewColumn;
  /** Distance from the left edge of the first column. */
  readonly x: number;
  readonly width: number;
}

export interface ColumnRoom {
  readonly columns: number;
  /** The widest value of each column so far, or its title, by id. */
  readonly contents: Readonly<Record<string, number>>;
  /** All columns are placed. Those that do not fit are reached by scrolling sideways. */
  readonly wide: boolean;
  /** How many columns are scrolled out at the left. The first column always stays. Used only with `wide`. */
  readonly skip: number;
}

/** Lays out the columns in order within the available width. */
export function placeColumns(columns: readonly ViewColumn[], room: ColumnRoom): readonly PlacedColumn[] {
  const kept = room.wide ? scrolled(columns, room.skip) : withoutThoseWithNoRoom(columns, room);
  const widths = room.wide ? kept.map((column) => wanted(column, room)) : sharedWidths(kept, room);
  const placed: PlacedColumn[] = [];
  let x = 0;
  for (const [at, column] of kept.entries()) {
    if (at > 0) x += gapBefore(column);
    const width = Math.min(widths[at] ?? 0, room.columns - x);
    if (width < Math.min(3, widths[at] ?? 0)) break;
    placed.push({ column, x, width });
    x += width;
  }
  return placed;
}

/** How many columns can be scrolled out. */
export const skipMax = (columns: readonly ViewColumn[]): number => Math.max(0, columns.length - 2);

function scrolled(columns: readonly ViewColumn[], skip: number): readonly ViewColumn[] {
  return [...columns.slice(0, 1), ...columns.slice(1 + Math.min(skip, skipMax(columns)))];
}

/** The width that the column needs to show all of its values, within its own limits. */
function wanted({ id, title, width: [min, max] }: ViewColumn, { contents }: ColumnRoom): number {
  return Math.min(Math.max(contents[id] ?? 0, title.length, min), Math.max(max, title.length));
}

/**
 * A column's minimum width. Numbers and names need their full width, with identifying names capped at a third of the
 * table. Sentences can be truncated and use a fixed minimum, so columns do not come and go as the text changes.
 */
function least(column: ViewColumn, room: ColumnRoom): number {
  const [min] = column.width;
  if (column.bar === true) return Math.max(min, column.title.length);
  const all = wanted(column, room);
  if (isNumeric(column.format)) return all;
  if (isSentence(column)) return Math.max(min, column.title.length, Math.floor(room.columns / 4));
  if (column.priority === 1) return Math.min(all, Math.max(min, Math.floor(room.columns / 3)));
  return Math.max(Math.min(all, nameColumns), min, column.title.length);
}

/** Caps the minimum width of name columns that do not identify the row. */
const nameColumns = 32;
/** A column that may be wider than this holds sentences. */
const sentenceColumns = 60;
const isSentence = ({ format, width }: ViewColumn): boolean =>
  format === 'text' && width[1] > sentenceColumns;

function total(columns: readonly ViewColumn[], widths: readonly number[]): number {
  return columns.reduce((sum, column, at) => sum + (widths[at] ?? 0) + (at > 0 ? gapBefore(column) : 0), 0);
}

function withoutThoseWithNoRoom(columns: readonly ViewColumn[], room: ColumnRoom): readonly ViewColumn[] {
  let kept = [...columns];
  const leastOf = (column: ViewColumn): number => least(column, room);
  while (total(kept, kept.map(leastOf)) > room.columns) {
    const worst = Math.max(...kept.map(({ priority }) => priority));
    if (worst <= 1) return kept;
    const at = kept.findLastIndex(({ priority }) => priority === worst);
    kept = kept.filter((_, index) => index !== at);
  }
  return kept;
}

/**
 * Distributes the width: minimums first, then bars, then names and numbers. Sentences get the rest, so the table
 * reaches the right edge.
 */
function sharedWidths(columns: readonly ViewColumn[], room: ColumnRoom): readonly number[] {
  const widths = columns.map((column) => least(column, room));
  let left = room.columns - total(columns, widths);
  if (left < 0) return shrunk(columns, widths, -left);
  const order = [...columns.keys()].sort((a, b) => (columns[a]?.priority ?? 9) - (columns[b]?.priority ?? 9));
  const bars = order.filter((at) => columns[at]?.bar === true);
  const barRoom = bars.reduce((sum, at) => sum + barColumns - (widths[at] ?? 0), 0);
  const give = (at: number, cells: number): void => {
    widths[at] = (widths[at] ?? 0) + cells;
    left -= cells;
  };
  // Shows all percentages as bars or none, because a bar is hard to compare with a number.
  if (barRoom <= left) for (const at of bars) give(at, barColumns - (widths[at] ?? 0));
  for (const at of order) {
    const column = columns[at];
    if (column === undefined || column.bar === true || isSentence(column)) continue;
    give(at, Math.min(left, Math.max(0, wanted(column, room) - (widths[at] ?? 0))));
  }
  const longest = Math.max(0, ...columns.filter(isSentence).map(({ width }) => width[1]));
  const flexible = columns.findLastIndex((column) => isSentence(column) && column.width[1] === longest);
  if (flexible >= 0) give(flexible, left);
  return widths;
}

/** Not even the most important columns fit. Makes the widest one narrower until they do. */
function shrunk(
  columns: readonly ViewColumn[],
  widths: readonly number[],
  excess: number,
): readonly number[] {
  const result = [...widths];
  for (let left = excess; left > 0; left -= 1) {
    const at = result.indexOf(Math.max(...result));
    if ((result[at] ?? 0) <= 3) break;
    result[at] = (result[at] ?? 0) - 1;
  }
  return result.slice(0, columns.length);
}
