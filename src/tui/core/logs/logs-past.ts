/** Extends scrolling and searching on a logs page to the logs stored on cells. */

import { missingText } from '../../../api/logs/log-filter.ts';
import type { LogSearch } from '../../../api/logs/log-search.ts';
import {
  appendLines,
  emptyLogBuffer,
  firstLine,
  type LogLine,
  lineAt,
  linesOf,
  logBounds,
} from '../log-buffer.ts';
import { type LogRequest, requestAfter } from '../log-request.ts';
import type { PageContext } from '../page.ts';
import type { Size } from '../screen/key.ts';
import { unionOf } from './log-union.ts';
import { keptPlace, movedUp, placeOfEnd, placeOfStart } from './log-window.ts';
import { dayText, secondText } from './logs-draw.ts';
import { type LogsState, windowOf, withSources } from './logs-state.ts';
import { type StoredAnswer, type StoredAsk, type StoredPart, storedPartFrom } from './stored-part.ts';

const pageLines = 2_000;
/** Below the buffer limits, so that newly loaded lines are not dropped right away. */
const kept = { lines: logBounds.lines * 0.9, chars: logBounds.bytes * 0.3 };

const withPart = (state: LogsState, change: Partial<StoredPart>): LogsState => ({
  ...state,
  stored: { ...state.stored, ...change },
});

export function searchOf(request: LogRequest): LogSearch {
  const all = [request.target, ...(request.beside ?? [])];
  return {
    lrp: all.flatMap((target) =>
      'lrp' in target ? target.lrp : 'instance' in target ? target.instance : [],
    ),
    task: all.flatMap((target) => ('task' in target ? target.task : [])),
    definition: request.definition,
    ...(request.sidecar && { sidecar: request.sidecar }),
  };
}

/** @param withPattern pass true to include the pattern even if it only highlights */
function filtersOf(state: LogsState, withPattern = state.hides): LogSearch {
  const { pattern, stderrOnly, solo } = state;
  const [name = '', sidecar] = solo?.split(':') ?? [];
  return {
    ...(withPattern && pattern?.search),
    ...(stderrOnly && { stream: 'stderr' }),
    ...(solo !== undefined &&
      (name.includes('/') ? { lrp: [name], task: [], sidecar } : { lrp: [], task: [name] })),
  };
}

function ask(state: LogsState, kind: StoredAsk['kind'], query: LogSearch, count: number): LogsState {
  return withPart(state, {
    asked: { kind, query: { ...searchOf(state.request), ...query }, count },
    isDue: false,
    problem: '',
  });
}

/** Returns the page size. Time ranges are inclusive, so it allows for the lines at `at` being returned again. */
function pageAt({ buffer }: LogsState, at: number | undefined): number {
  let count = pageLines;
  for (const line of linesOf(buffer)) if (line.at === at) count += 1;
  return count;
}

/** Narrows the loaded time range after the buffer has dropped its oldest lines. */
function withoutDropped(state: LogsState): LogsState {
  const { buffer, stored } = state;
  const at = buffer.dropped === 0 ? -Infinity : (lineAt(buffer, firstLine(buffer))?.at ?? Infinity);
  return withPart(state, { reach: Math.max(stored.reach, at), shownReach: Math.max(stored.shownReach, at) });
}

function topLine(state: LogsState, size: Size): { number: number | undefined; line: LogLine | undefined } {
  const window = windowOf(state, size);
  const number = ((state.top && keptPlace(window, state.top)) ?? placeOfEnd(window))?.line;
  return { number, line: number === undefined ? undefined : lineAt(state.buffer, number) };
}

/** Requests earlier lines if the oldest loaded ones are on screen. */
export function withEarlierAsked(given: LogsState, size: Size, by: 'tick' | 'key'): LogsState {
  if (given.request.previous || given.stored.asked !== undefined || (by === 'tick' && !given.stored.isDue))
    return given;
  const state = withPart(withoutDropped(given), { isDue: false });
  const { shownReach, floor: before } = state.stored;
  const { number, line } = topLine(state, size);
  const isAtReach =
    (line?.at ?? -Infinity) <= shownReach || number === placeOfStart(windowOf(state, size))?.line;
  if (!isAtReach || shownReach === -Infinity) return state;
  const isAtFloor = before !== undefined && shownReach <= before;
  if (isAtFloor && by === 'tick') return state;
  const floor = isAtFloor ? undefined : before;
  const until = shownReach === Infinity ? undefined : shownReach;
  const tail = pageAt(state, until);
  return ask(withPart(state, { floor }), 'earlier', { ...filtersOf(state), since: floor, until, tail }, tail);
}

export function withLaterAsked(state: LogsState): LogsState {
  const { until, asked } = state.stored;
  return until === undefined || asked !== undefined
    ? state
    : ask(state, 'later', { since: until }, pageAt(state, until));
}

/** Requests an earlier match. Returns undefined if all searchable lines are already loaded. */
export function withMatchAsked(given: LogsState, size: Size): LogsState | undefined {
  const state = withoutDropped(given);
  const { shownReach } = state.stored;
  if (shownReach === -Infinity || state.request.previous) return undefined;
  const start = placeOfStart(windowOf(state, size));
  if (state.hides) return withEarlierAsked({ ...state, top: state.top && start }, size, 'key');
  const until = Math.min(shownReach, (topLine(state, size).line?.at ?? Infinity) - 1);
  return ask(
    state,
    'match',
    { ...filtersOf(state, true), until: until === Infinity ? undefined : until, tail: 1 },
    1,
  );
}

/** Handles a filter change. Clearing the filters while on an old line loads the lines around it. */
export function refiltered(before: LogsState, after: LogsState, size: Size): LogsState {
  const { reach } = after.stored;
  const { line } = topLine(before, size);
  const isPlain = Object.keys(filtersOf(after)).length === 0;
  if (
    isPlain &&
    before.top !== undefined &&
    line !== undefined &&
    line.at < reach &&
    before.stored.shownReach < reach
  ) {
    // Show context before the line as well as after it.
    const past = around(after, line, size);
    const { asked } = past.stored;
    return withPart(past, { asked: asked && { ...asked, rowsUp: Math.floor(size.rows / 3) } });
  }
  return withPart(after, { shownReach: reach, asked: undefined, isDue: true, problem: '' });
}

/** Stops following live output and reloads the page around one line. */
function around(state: LogsState, line: LogLine, size: Size): LogsState {
  const { at } = line;
  const stored = {
    ...storedPartFrom(undefined),
    reach: at,
    shownReach: at,
    until: at,
    noted: state.stored.noted,
  };
  const buffer = appendLines(emptyLogBuffer, [line]);
  return withEarlierAsked({ ...state, buffer, stored, top: { line: 0, row: 0 }, pausedAt: 1 }, size, 'key');
}

/** Reloads the page with the last lines before `moment`. */
export function atMoment(state: LogsState, moment: number): LogsState {
  const stored = { ...storedPartFrom(undefined), reach: moment, shownReach: moment, until: moment };
  const empty = { ...state, moment, stored, buffer: emptyLogBuffer, top: undefined };
  return ask(empty, 'earlier', { ...filtersOf(state), until: moment, tail: pageLines }, pageLines);
}

/** Returns to live output, starting with the latest lines. */
export const atPresent = (state: LogsState): LogsState => ({
  ...state,
  wanted: state.request,
  resume: new Map(),
  buffer: emptyLogBuffer,
  stored: storedPartFrom(state.request.since),
  top: undefined,
});

/** Adds live lines from the engine, some of which may already have been loaded from stored logs. */
export function withLive(state: LogsState, lines: readonly LogLine[]): LogsState {
  const isNew = lines.every(({ at, stream }) => stream === 'note' || at > state.stored.newestAt);
  if (isNew) return { ...state, buffer: appendLines(state.buffer, lines) };
  return withLines(state, unionOf([...linesOf(state.buffer)], lines, 'after'));
}

/** Replaces the lines, preserving the scroll position and the count of new lines. */
function withLines(given: LogsState, lines: readonly LogLine[]): LogsState {
  const state = withoutDropped(given);
  const buffer = appendLines(emptyLogBuffer, lines);
  const line = lines.indexOf(lineAt(state.buffer, state.top?.line ?? -1) as LogLine);
  const top = state.top && (line < 0 ? { line: 0, row: 0 } : { line, row: state.top.row });
  return withSources(
    { ...state, buffer, top, pausedAt: buffer.next - (state.buffer.next - state.pausedAt) },
    lines,
  );
}

export function withStored(given: LogsState, answer: StoredAnswer, context: PageContext): LogsState {
  const { asked } = given.stored;
  const state = withPart(given, { asked: undefined });
  if (answer.problem !== undefined) return withPart(state, { problem: answer.problem });
  const noted = new Set(state.stored.noted);
  const notes = answer.missing.flatMap((missing): LogLine[] => {
    const key = `${missing.reason} ${missing.cellId} ${missing.name}`;
    if (noted.has(key)) return [];
    noted.add(key);
    const timeOf = (at: number): string =>
      `${dayText(at, context.settings)} ${secondText(at, context.settings)}`;
    const at = missing.reason === 'limit' ? (missing.to ?? 0) : (answer.lines.at(-1)?.at ?? context.now) + 1;
    return [{ at, source: '', cell: '', stream: 'note', text: `-- ${missingText(missing, timeOf)} --` }];
  });
  const next = withPart(state, { noted });
  const lines = unionOf(answer.lines, notes, 'before');
  switch (asked?.kind) {
    case 'earlier': {
      const page = withEarlier(next, answer, lines, context.size);
      return { ...page, top: page.top && movedUp(windowOf(page, context.size), page.top, asked.rowsUp ?? 0) };
    }
    case 'later':
      return withLater(next, answer, lines);
    case 'match': {
      const line = answer.lines.find(({ stream }) => stream !== 'note');
      if (line !== undefined) return around(state, line, context.size);
      const all = withLines(next, unionOf([...linesOf(next.buffer)], notes, 'before'));
      return withPart(all, { problem: 'no more matches above' });
    }
    case undefined:
      return given;
  }
}

function withEarlier(
  state: LogsState,
  answer: StoredAnswer,
  lines: readonly LogLine[],
  size: Size,
): LogsState {
  const { stored } = state;
  const shownReach = answer.isWhole
    ? (stored.floor ?? -Infinity)
    : (answer.lines[0]?.at ?? stored.shownReach);
  const all = unionOf([...linesOf(state.buffer)], lines, 'before');
  let chars = 0;
  const end = all.findIndex(({ text }, at) => (chars += text.length) > kept.chars || at >= kept.lines);
  const merged = withLines(state, end < 0 ? all : all.slice(0, end));
  const next = withPart(merged, {
    reach: Object.keys(filtersOf(state)).length === 0 ? shownReach : merged.stored.reach,
    shownReach,
    until: end < 0 ? stored.until : all[end - 1]?.at,
    newestAt: Math.max(stored.newestAt, answer.lines.at(-1)?.at ?? -Infinity),
  });
  // A quiet instance's older lines may be loaded while other instances' lines from that period are not.
  const isTooFar = next.top !== undefined && (topLine(next, size).line?.at ?? Infinity) < shownReach;
  const placed = isTooFar
    ? { ...next, top: { line: all.findIndex(({ at }) => at >= shownReach), row: 0 } }
    : next;
  const isShort = placed.top !== undefined && placed.buffer.next - placed.top.line < size.rows;
  return isShort ? withLaterAsked(placed) : placed;
}

function withLater(state: LogsState, answer: StoredAnswer, lines: readonly LogLine[]): LogsState {
  const newestAt = answer.lines.at(-1)?.at ?? state.stored.until ?? 0;
  const next = withLines(state, unionOf([...linesOf(state.buffer)], lines, 'after'));
  const wanted = answer.isWhole ? requestAfter(next.request, next.buffer) : next.wanted;
  return withPart({ ...next, wanted }, { newestAt, until: answer.isWhole ? undefined : newestAt });
}

/** Tracks the date of the top line, because the gutter only shows the time of day. */
export function withDay(state: LogsState, { size, now, settings }: PageContext): LogsState {
  const shown = dayText(topLine(state, size).line?.at ?? now, settings);
  const day = shown === dayText(now, settings) ? '' : shown;
  return day === state.day ? state : { ...state, day };
}
