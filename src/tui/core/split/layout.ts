/**
 * Divides a page: the list, the pane below it, and on wide terminals the cluster beside both. This is the only place
 * that knows where the dividers are.
 */
import { bodyOf } from '../app/app-model.ts';
import type { Rect } from '../screen/frame.ts';
import type { Size } from '../screen/key.ts';

/** The number of rows of a page on a terminal with 30 lines. */
const paneRows = bodyOf({ columns: 80, rows: 30 }).rows;
const sideColumns = 180;
/** The share of a wide terminal that the list gets. */
const listShare = 0.6;
/** The list and the pane both keep at least this many rows when the operator moves the line between them. */
const rowsMin = 4;

/** How high the list is. */
export interface Division {
  readonly rows: number;
  /** The operator has moved the line. Until then, the list gets at most half of the page. */
  readonly isMoved: boolean;
}

export interface SplitLayout {
  readonly list: Rect;
  /** The line between the list and the pane. It names the views, and is as wide as the page. */
  readonly bar?: Rect;
  readonly pane?: Rect;
  /** The line between left and right. */
  readonly wall?: Rect;
  /** The area at the right of the list. */
  readonly side?: Rect;
  /** The area at the right of the pane. */
  readonly corner?: Rect;
}

/** For a list whose pane matters on a small screen too. */
export interface PaneRoom {
  /** How many lines the pane gets on a screen of 24, at least. */
  readonly rows: number;
  /** From this width on, the cluster stands beside the list. Absent: never. */
  readonly sideFrom?: number;
}

export const hasRoomForPane = ({ rows }: Size, room?: PaneRoom): boolean =>
  rows >= (room ? 2 * room.rows + rowsMin : paneRows);

/** @param division absent: the page has no pane */
export function splitLayout({ columns, rows }: Size, division?: Division, room?: PaneRoom): SplitLayout {
  const isWide = columns >= (room ? (room.sideFrom ?? Infinity) : sideColumns);
  const left = isWide ? Math.round(columns * listShare) : columns;
  const right = { x: left + 1, columns: columns - left - 1 };
  const wall = isWide ? { wall: { x: left, y: 0, columns: 1, rows } } : {};
  if (division === undefined || !hasRoomForPane({ columns, rows }, room)) {
    const side = isWide ? { side: { ...right, y: 0, rows } } : {};
    return { list: { x: 0, y: 0, columns: left, rows }, ...wall, ...side };
  }
  const at = barRow(division, rows, isWide, room);
  const below = { y: at + 1, rows: rows - at - 1 };
  return {
    list: { x: 0, y: 0, columns: left, rows: at },
    bar: { x: 0, y: at, columns, rows: 1 },
    pane: { x: 0, columns: left, ...below },
    ...wall,
    ...(isWide ? { side: { ...right, y: 0, rows: at }, corner: { ...right, ...below } } : {}),
  };
}

function barRow({ rows: wanted, isMoved }: Division, rows: number, isWide: boolean, room?: PaneRoom): number {
  if (isMoved) return Math.max(rowsMin, Math.min(wanted, rows - rowsMin - 1));
  // The hosts and the latest events need some rows, even beside a short list.
  const least = isWide ? Math.floor(rows / 3) : rowsMin;
  const most = room
    ? rows - 1 - Math.max(room.rows, Math.floor((room.rows * rows) / 21))
    : Math.floor(rows / 2);
  return Math.max(rowsMin, least, Math.min(wanted, most));
}
