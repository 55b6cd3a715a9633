/**
 * Divides a page: the list, the pane below it, and on wide terminals the cluster beside both. This is the only place
 * that knows where the dividers are.
 */
import { bodyOf } from '../app/app-model.ts';
import type { Rect } from '../screen/frame.ts';
import type { Size } from '../screen/key.ts';

/** The page height on a 30-line terminal. */
const paneRows = bodyOf({ columns: 80, rows: 30 }).rows;
const sideColumns = 180;
/** The share of a wide terminal that the list gets. */
const listShare = 0.6;
/** Minimum height of the list and the pane when the operator moves the divider. */
const rowsMin = 4;

/** The height of the list. */
export interface Division {
  readonly rows: number;
  /** Whether the operator has moved the divider. Until then, the list gets at most half the page. */
  readonly isMoved: boolean;
}

export interface SplitLayout {
  readonly list: Rect;
  /** The full-width divider between the list and the pane, which shows the view tabs. */
  readonly bar?: Rect;
  readonly pane?: Rect;
  /** The vertical divider. */
  readonly wall?: Rect;
  /** The area to the right of the list. */
  readonly side?: Rect;
  /** The area to the right of the pane. */
  readonly corner?: Rect;
}

/** Pane sizing for lists that need their pane even on a small screen. */
export interface PaneRoom {
  /** Minimum pane height on a 24-line screen. */
  readonly rows: number;
  /** Minimum width for showing the cluster overview beside the list. If unset, it is never shown. */
  readonly sideFrom?: number;
}

export const hasRoomForPane = ({ rows }: Size, room?: PaneRoom): boolean =>
  rows >= (room ? 2 * room.rows + rowsMin : paneRows);

/** @param division omit if the page has no pane */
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
