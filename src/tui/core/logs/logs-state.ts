/** The state of a logs page, including its visible window. */

import type { CompileLinear } from '../../../base/core/expression.ts';
import { grouped } from '../../../base/core/text.ts';
import type { LogLine } from '../log-buffer.ts';
import { emptyLogBuffer, type LogBuffer } from '../log-buffer.ts';
import type { LogRequest, LogResume } from '../log-request.ts';
import type { Size } from '../screen/key.ts';
import { widthOf } from '../screen/text.ts';
import { type LogPattern, type LogSelection, selectionOf } from './log-selection.ts';
import type { LogPlace, LogWindow } from './log-window.ts';
import { type StoredPart, storedPartFrom } from './stored-part.ts';

export interface LogsState {
  /** The request for which the page was opened. */
  readonly request: LogRequest;
  /** The feed's current request. After returning to the page, it resumes from the newest line. */
  readonly wanted: LogRequest;
  /** Identifies the duplicate lines that a restarted feed sends. */
  readonly resume: LogResume;
  readonly buffer: LogBuffer;
  readonly stored: StoredPart;
  /** The day of the first visible line; '' for today. */
  readonly day: string;
  /** The cell of each source that has written something. */
  readonly sources: ReadonlyMap<string, string>;
  /** Width of the longest `source cell`. */
  readonly sourceWidth: number;
  readonly pattern: LogPattern | undefined;
  readonly linear: (() => CompileLinear | undefined) | undefined;
  readonly hides: boolean;
  readonly stderrOnly: boolean;
  readonly solo: string | undefined;
  readonly selection: LogSelection;
  /** The first visible row, or undefined while following. */
  readonly top: LogPlace | undefined;
  /** Number of the first line that came after the pause began. */
  readonly pausedAt: number;
  readonly wraps: boolean;
  /** Lines in JSON or logfmt are shown as they were written. */
  readonly showsFields?: boolean;
  /** The time that the operator has set. The page begins with the last lines before it. */
  readonly moment?: number;
  /** Horizontal scroll offset, in columns. */
  readonly left: number;
  readonly times: boolean;
  /** Whether each line begins with its instance and cell. Undefined: only when there are several. */
  readonly prefix: boolean | undefined;
  /** Why new lines may be missing, or '' if there is no error. */
  readonly problem: string;
}

/** Maximum number of sources tracked for aligning prefixes. Further sources do not affect the alignment. */
const sourcesMax = 2_000;

export function startLogs(
  request: LogRequest,
  linear: (() => CompileLinear | undefined) | undefined,
): LogsState {
  return {
    request,
    wanted: request,
    resume: new Map(),
    buffer: emptyLogBuffer,
    stored: storedPartFrom(request.since),
    day: '',
    sources: new Map(),
    sourceWidth: 0,
    pattern: undefined,
    linear,
    hides: true,
    stderrOnly: false,
    solo: undefined,
    selection: selectionOf({ pattern: undefined, hides: true, stderrOnly: false, source: undefined }),
    top: undefined,
    pausedAt: 0,
    wraps: true,
    left: 0,
    times: true,
    prefix: undefined,
    problem: '',
  };
}

/** Applies a filter change and rebuilds the selection. */
export function chosen(
  state: LogsState,
  change: Partial<Pick<LogsState, 'pattern' | 'hides' | 'stderrOnly' | 'solo'>>,
): LogsState {
  const next = { ...state, ...change };
  const { pattern, hides, stderrOnly, solo: source } = next;
  return { ...next, selection: selectionOf({ pattern, hides, stderrOnly, source }) };
}

/** Records any new sources in these lines. */
export function withSources(state: LogsState, lines: readonly LogLine[]): LogsState {
  let { sources, sourceWidth } = state;
  for (const { source, cell } of lines) {
    if (source === '' || sources.get(source) === cell || sources.size >= sourcesMax) continue;
    // This copies the map once for each new source, not for each line.
    sources = new Map(sources).set(source, cell);
    sourceWidth = Math.max(sourceWidth, widthOf(prefixText(source, cell)));
  }
  return sources === state.sources ? state : { ...state, sources, sourceWidth };
}

export const prefixText = (source: string, cell: string): string =>
  cell === '' ? source : `${source} ${cell}`;

export const timeWidth = 13;

export const hasPrefix = ({ prefix, sources }: LogsState): boolean => prefix ?? sources.size > 1;

/** Returns the width of the prefix, capped at a third of the screen, plus the gap after it. */
export function prefixWidth(state: LogsState, columns: number): number {
  if (!hasPrefix(state) || state.sourceWidth === 0) return 0;
  return Math.min(state.sourceWidth, Math.floor(columns / 3)) + 3;
}

/** The column where the text of a line begins. */
export const gutterOf = (state: LogsState, columns: number): number =>
  prefixWidth(state, columns) + (state.times && columns >= 60 ? timeWidth : 0);

export function windowOf(state: LogsState, { columns, rows }: Size): LogWindow {
  const { buffer, selection, wraps } = state;
  const isBrief = state.showsFields !== true;
  return {
    buffer,
    selection,
    layout: { columns: Math.max(1, columns - gutterOf(state, columns)), wraps, isBrief },
    rows: Math.max(1, rows),
  };
}

/** The status text next to the tabs: pause state, filters and missing lines. */
export function logsStatusText(state: LogsState): string {
  const { top, buffer, selection, pattern, pausedAt, problem, solo, stderrOnly, hides, wraps, left } = state;
  const { stored, day } = state;
  const paused =
    stored.until === undefined ? `PAUSED, ${grouped(selection.count(buffer, pausedAt))} new` : 'PAST';
  const search = stored.asked === undefined ? stored.problem : 'searching';
  const parts = [
    top === undefined ? '' : paused,
    day,
    (top ?? pattern) === undefined ? '' : search,
    problem,
    solo === undefined ? '' : `only ${solo}`,
    stderrOnly ? 'stderr only' : '',
    pattern === undefined ? '' : `/${pattern.text}${hides ? '' : ' highlighted'}`,
    pattern?.isLiteral === true ? 'literal match' : '',
    wraps || left === 0 ? '' : `from column ${left + 1}`,
    buffer.dropped > 0 ? `${grouped(buffer.dropped)} older lines dropped` : '',
  ];
  return parts.filter((part) => part !== '').join('  ');
}
