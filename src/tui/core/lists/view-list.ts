/**
 * The loaded part of a long list, with the cursor and recent changes. The cursor stays on its row when rows move. If
 * the row disappears, the cursor goes to the next row.
 */

import {
  type ViewMessage,
  type ViewQuery,
  type ViewRow,
  windowRowsMax,
} from '../../../api/views/view-shapes.ts';
import type { Millis } from '../../../model/ids.ts';
import type { ActionId } from '../actions/actions.ts';
import type { PageKind } from '../actions/subject.ts';
import type { Row } from '../page.ts';
import { moved, settled } from '../table-cursor.ts';

export interface ViewList {
  readonly kind: PageKind;
  /** Whether any rows have been received yet. */
  readonly isFilled: boolean;
  /** Index of `rows[0]` in the full list. */
  readonly start: number;
  readonly rows: readonly Row[];
  readonly total: number;
  readonly matched: number;
  readonly counts: Readonly<Record<string, number>>;
  readonly at: number;
  readonly top: number;
  /** Key of the row under the cursor; undefined while this row is not loaded. */
  readonly cursorKey?: string | undefined;
  /** The cursor's row is outside the loaded window. The old rows stay until the server returns its position. */
  readonly seeking: boolean;
  /** The window requested from the server. */
  readonly asked: ViewQuery['window'];
  /** Sequence number of the query that returned these rows. -1 before the first rows or after a feed error. */
  readonly seq: number;
  /** When the state of each row changed, by key. */
  readonly changes: ReadonlyMap<string, Millis>;
}

/** How long a row is marked after its state has changed. */
export const changeShownMs = 3_000;

/** Minimum number of rows to request. A few screens' worth lets paging and range marking work without a round trip. */
const windowRowsMin = 150;

export function emptyList(kind: PageKind, cursor?: string): ViewList {
  return {
    kind,
    isFilled: false,
    start: 0,
    rows: [],
    total: 0,
    matched: 0,
    counts: {},
    at: 0,
    top: 0,
    cursorKey: cursor,
    seeking: cursor !== undefined,
    asked: { start: 0, count: windowRowsMin },
    seq: -1,
    changes: new Map(),
  };
}

export const rowAt = (list: ViewList, place: number): ViewRow | undefined => list.rows[place - list.start];

/** The row under the cursor; undefined when there is none or when it is not loaded. */
export function cursorRow(list: ViewList): Row | undefined {
  const row = rowAt(list, list.at);
  return row !== undefined && row.key === list.cursorKey ? row : undefined;
}

/** Returns the row for the server to locate, if any. */
export function anchorOf({ seeking, cursorKey }: ViewList): ViewQuery['anchor'] {
  return seeking && cursorKey !== undefined ? { key: cursorKey, centre: true } : undefined;
}

export type RowsMessage = Extract<ViewMessage, { type: 'rows' }>;

/**
 * Applies a message with new rows.
 * @param visible how many rows fit on the screen
 */
export function rowsCame(list: ViewList, message: RowsMessage, visible: number, now: Millis): ViewList {
  const rows = filledIn(list, message.rows);
  const place = placeOf(list, message, rows);
  if (place === 'unknown') return { ...list, seeking: true };
  const found = list.seeking && message.anchorAt !== undefined;
  const next: ViewList = {
    ...list,
    isFilled: true,
    seq: message.seq,
    start: message.start,
    rows,
    total: message.total,
    matched: message.matched,
    counts: message.counts,
    seeking: false,
    asked: found ? { ...list.asked, start: message.start } : list.asked,
    changes: changesOf(list, rows, now),
  };
  const viewport = settled({ at: place, top: list.top + place - list.at }, message.matched, visible);
  return asking({ ...next, ...viewport, ...keyAt(next, viewport.at) }, visible);
}

/**
 * Returns the new index of the cursor's row, the current index if the row was removed, or `unknown` if the message is
 * inconclusive.
 */
function placeOf(list: ViewList, message: RowsMessage, rows: readonly ViewRow[]): number | 'unknown' {
  const { cursorKey, at, top } = list;
  if (cursorKey === undefined) return at;
  // At the top of the events, the cursor stays at the top, so that the newest event is always seen.
  if (list.kind === 'events' && at === 0 && top === 0 && !list.seeking) return 0;
  const index = rows.findIndex(({ key }) => key === cursorKey);
  if (index >= 0) return message.start + index;
  if (message.anchorAt === undefined) {
    // The message has all rows, and the cursor's row is not one of them.
    return message.matched === rows.length ? at : 'unknown';
  }
  return message.anchorAt < 0 || !list.seeking ? at : message.anchorAt;
}

function keyAt(list: ViewList, at: number): Pick<ViewList, 'cursorKey'> {
  return { cursorKey: rowAt(list, at)?.key };
}

/** Unchanged rows arrive as bare keys, so fill in their known values. */
function filledIn(list: ViewList, rows: RowsMessage['rows']): readonly ViewRow[] {
  const known = new Map(list.rows.map((row) => [row.key, row]));
  return rows.map((row) => (typeof row === 'string' ? (known.get(row) ?? { key: row, values: {} }) : row));
}

/** True when the message would move a row on the screen. */
export const movesRows = (list: ViewList, { start, rows }: RowsMessage): boolean =>
  start !== list.start ||
  rows.length !== list.rows.length ||
  rows.some((row, at) => (typeof row === 'string' ? row : row.key) !== list.rows[at]?.key);

/** Applies new values without reordering rows. */
export function valuesCame(list: ViewList, message: RowsMessage, now: Millis): ViewList {
  const newer = new Map(filledIn(list, message.rows).map((row) => [row.key, row]));
  const rows = list.rows.map((row) => newer.get(row.key) ?? row);
  return { ...list, rows, changes: changesOf(list, rows, now) };
}

function changesOf(list: ViewList, rows: readonly ViewRow[], now: Millis): ViewList['changes'] {
  const before = new Map(list.rows.map((row) => [row.key, row]));
  const changes = new Map(fresh(list.changes, now));
  for (const row of rows) {
    const old = before.get(row.key);
    const wasKnown = old !== undefined && ('health' in old.values || 'state' in old.values);
    if (wasKnown && old !== row && stateOf(old) !== stateOf(row)) changes.set(row.key, now);
  }
  return changes;
}

const stateOf = ({ values }: ViewRow): string => `${values['health']} ${values['state']}`;

const fresh = (changes: ViewList['changes'], now: Millis): readonly (readonly [string, Millis])[] =>
  [...changes].filter(([, at]) => now - at < changeShownMs);

/** Removes expired change highlights. */
export function aged(list: ViewList, now: Millis): ViewList {
  const kept = fresh(list.changes, now);
  return kept.length === list.changes.size ? list : { ...list, changes: new Map(kept) };
}

/** Moves the cursor. Returns the same list when the action moves nothing. */
export function movedBy(list: ViewList, action: ActionId, visible: number): ViewList {
  const viewport = moved(action, list, list.matched, visible);
  return viewport === undefined ? list : wentTo(list, viewport.at, visible, viewport.top);
}

/** Moves the cursor to index `at`. */
export function wentTo(list: ViewList, at: number, visible: number, top = list.top): ViewList {
  const viewport = settled({ at, top }, list.matched, visible);
  const next = { ...list, ...viewport, seeking: false };
  return asking({ ...next, ...keyAt(next, viewport.at) }, visible);
}

/** Adjusts the list after the screen is resized. */
export function resized(list: ViewList, visible: number): ViewList {
  return asking({ ...list, ...settled(list, list.matched, visible) }, visible);
}

/**
 * Prepares for a new sort order or filter. The cursor follows its row, which the server locates. A cursor at the top
 * stays there, to show the new first row.
 */
export function reordered(list: ViewList): ViewList {
  if (list.at === 0)
    return { ...list, cursorKey: undefined, seeking: false, asked: { ...list.asked, start: 0 } };
  return { ...list, seeking: list.cursorKey !== undefined };
}

/** Requests a new window when the viewport nears the edge of the current one. */
function asking(list: ViewList, visible: number): ViewList {
  const count = Math.min(windowRowsMax, Math.max(windowRowsMin, 3 * visible));
  const margin = Math.floor(visible / 2);
  const from = Math.max(0, list.top - margin);
  const to = Math.min(list.matched, list.top + visible + margin);
  const { asked } = list;
  if (asked.count === count && from >= asked.start && to <= asked.start + count) return list;
  const start = Math.max(0, list.top - Math.floor((count - visible) / 2));
  return { ...list, asked: { start, count } };
}
