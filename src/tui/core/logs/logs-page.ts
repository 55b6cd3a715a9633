/** The logs page. It can follow, pause without losing lines, filter and search. */

import type { CompileLinear } from '../../../base/core/expression.ts';
import { plainText } from '../../../base/core/log-text.ts';
import { withSidecarName } from '../../../model/sidecar-use.ts';
import { type ActionId, scrollActions } from '../actions/actions.ts';
import { warn } from '../keys.ts';
import { appendLines, emptyLogBuffer, type LogLine, lineAt, linesOf } from '../log-buffer.ts';
import { freshLines, type LogRequest, requestAfter, resumeOf } from '../log-request.ts';
import type { Data, Effect, Page, PageContext, PageEvent, Turn, Want } from '../page.ts';
import type { Size } from '../screen/key.ts';
import { patternOf } from './log-selection.ts';
import { keptPlace, type LogPlace, movedDown, movedUp, placeOfEnd, placeOfStart } from './log-window.ts';
import { drawLogs, timeText } from './logs-draw.ts';
import {
  atMoment,
  atPresent,
  refiltered,
  withDay,
  withEarlierAsked,
  withLaterAsked,
  withLive,
  withMatchAsked,
  withStored,
} from './logs-past.ts';
import {
  chosen,
  hasPrefix,
  type LogsState,
  logsStatusText,
  prefixText,
  startLogs,
  windowOf,
  withSources,
} from './logs-state.ts';
import { storedPartFrom } from './stored-part.ts';

/** Lines per instance requested by the tail key. */
const tailLines = 500;
const minuteMs = 60_000;
const sidewaysColumns = 16;

/** @param linear returns the linear-time regex engine once it is loaded */
export function logsPage(request: LogRequest, linear?: () => CompileLinear | undefined, at?: number): Page {
  // Start loading the engine now, so it is ready when a filter is typed.
  linear?.();
  return pageOf(
    at === undefined
      ? startLogs(request, linear)
      : atMoment(startLogs({ ...request, previous: false }, linear), at),
  );
}

const targetName = (target: LogRequest['target']): string =>
  'lrp' in target ? target.lrp : 'instance' in target ? target.instance : target.task;

const namesOf = ({ target, beside = [], application }: LogRequest): readonly string[] =>
  application ? [application] : [target, ...beside].map(targetName);
const nameOf = (request: LogRequest): string => {
  const names = namesOf(request)
    .map((name) => withSidecarName(name, request.sidecar))
    .join(', ');
  return request.definition === undefined ? names : `${names}, version ${request.definition}`;
};

function pageOf(state: LogsState): Page {
  const { request } = state;
  const which = request.previous ? 'previous ' : '';
  return {
    kind: 'logs',
    crumb: `logs(${nameOf(request)})`,
    title: `${which}logs of ${nameOf(request)}`,
    filter: state.pattern?.text ?? '',
    place: () => logsStatusText(state),
    typing: false,
    wants: wantsOf(state),
    actions: () => logActions,
    hintWords: state.top === undefined ? { follow: 'pause' } : undefined,
    on: (event, context) => turnOf(state, event, context),
    draw: (canvas, context) => drawLogs(state, canvas, context),
    command: () => commandOf(request, state.moment),
    lines: (context) => savedLines(state, context),
  };
}

function wantsOf({ wanted, stored: { until, asked } }: LogsState): Want[] {
  const present: Want[] = until === undefined ? [{ kind: 'logs', id: 'logs', request: wanted }] : [];
  return asked === undefined ? present : [...present, { kind: 'storedLogs', id: 'stored', ask: asked }];
}

const logActions: readonly ActionId[] = [
  'follow',
  'logFields',
  'highlight',
  'nextMatch',
  'previousMatch',
  'wrap',
  'logTimes',
  'logPrefix',
  'logInstances',
  'logStderr',
  'previousLogs',
  'logMark',
  'logTail',
  'logMinute',
  'logFive',
  'logQuarter',
  'logHour',
  'logClear',
  'copy',
  'escape',
  ...scrollActions,
];

function turnOf(state: LogsState, event: PageEvent, context: PageContext): Turn {
  const to = (next: LogsState): Turn => ({ page: pageOf(withDay(next, context)) });
  switch (event.kind) {
    case 'data':
      return to(withData(state, event.data, context));
    case 'filter':
      return to(filtered(state, { pattern: patternOf(event.text, state.linear?.()) }, context.size));
    case 'action':
      return acted(state, event.action, context);
    case 'shown':
      return to({ ...state, wanted: requestAfter(state.request, state.buffer) });
    case 'resized':
      return to(clamped(state, context.size));
    case 'tick':
      return to(withEarlierAsked(state, context.size, 'tick'));
    default:
      return to(state);
  }
}

const filtered = (state: LogsState, change: Parameters<typeof chosen>[1], size: Size): LogsState =>
  refiltered(state, chosen(state, change), size);

function withData(state: LogsState, data: Data, context: PageContext): LogsState {
  if (data.kind === 'storedLogs') return withStored(state, data.answer, context);
  if (data.kind === 'broken') return { ...state, problem: data.error.message };
  if (data.kind !== 'logs') return state;
  const before = data.anew === true ? resumeOf(state.buffer) : state.resume;
  const { lines, resume } = freshLines(before, data.lines);
  return withSources(withLive({ ...state, resume, problem: '' }, lines), lines);
}

/** Clears the lines but preserves the numbering, so a paused page resumes at the right line. */
function cleared(state: LogsState, floor: number | undefined): LogsState {
  const { next } = state.buffer;
  return {
    ...state,
    resume: new Map(),
    buffer: { ...emptyLogBuffer, next },
    stored: storedPartFrom(floor),
    top: undefined,
    pausedAt: next,
  };
}

function acted(state: LogsState, action: ActionId, context: PageContext): Turn {
  const to = (next: LogsState, effects: readonly Effect[] = []): Turn => ({
    page: pageOf(withDay(next, context)),
    effects,
  });
  const { size, now } = context;
  switch (action) {
    case 'escape':
      return state.pattern === undefined
        ? to(state, [{ do: 'back' }])
        : to(filtered(state, { pattern: undefined }, size));
    case 'follow':
      return to(state.top === undefined ? pausedAt(state, endPlace(state, context.size)) : following(state));
    case 'highlight':
      return to(clamped(filtered(state, { hides: !state.hides }, size), size));
    case 'nextMatch':
      return found(state, context, 1);
    case 'previousMatch':
      return found(state, context, -1);
    case 'wrap':
      return to(clamped({ ...state, wraps: !state.wraps, left: 0 }, context.size));
    case 'logFields':
      return to(clamped({ ...state, showsFields: !state.showsFields }, size));
    case 'logTimes':
      return to(clamped({ ...state, times: !state.times }, context.size));
    case 'logPrefix':
      return to(clamped({ ...state, prefix: !hasPrefix(state) }, context.size));
    case 'logInstances':
      return to(clamped(filtered(state, { solo: nextSource(state) }, size), size));
    case 'logStderr':
      return to(clamped(filtered(state, { stderrOnly: !state.stderrOnly }, size), size));
    case 'logMark':
      return to({ ...state, buffer: appendLines(state.buffer, [markLine(context)]) });
    case 'logClear':
      return to({ ...cleared(state, now), stored: { ...storedPartFrom(now), reach: now, shownReach: now } });
    case 'copy':
      return to(state, [{ do: 'copy', text: visibleText(state, context), what: 'the visible lines' }]);
    default:
      return asked(state, action, context) ?? to(scrolled(state, action, context.size));
  }
}

/** Handles the keys that change the log request. */
function asked(state: LogsState, action: ActionId, { now }: PageContext): Turn | undefined {
  const minutes = { logMinute: 1, logFive: 5, logQuarter: 15, logHour: 60 } as const;
  const { previous, tail } = state.request;
  const { since: _, ...asked } = state.request;
  const other = (request: LogRequest): Turn =>
    state.moment !== undefined
      ? {
          page: pageOf(state),
          effects: warn('this key only works on live logs', 'press @, then Enter, to return to live data'),
        }
      : {
          page: pageOf({ ...cleared(state, request.since), request, wanted: request }),
        };
  switch (action) {
    case 'logTail':
      return other({ ...asked, tail: tailLines });
    case 'logMinute':
    case 'logFive':
    case 'logQuarter':
    case 'logHour':
      // Request the full buffer capacity. In practice, `since` is the tighter limit.
      return other({ ...asked, tail: 100_000, since: now - minutes[action] * minuteMs });
    case 'previousLogs':
      return other({ ...asked, previous: !previous, tail });
    default:
      return undefined;
  }
}

function scrolled(state: LogsState, action: ActionId, size: Size): LogsState {
  const page = Math.max(1, size.rows - 1);
  switch (action) {
    case 'up':
      return withEarlierAsked(up(state, size, 1), size, 'key');
    case 'pageUp':
      return withEarlierAsked(up(state, size, page), size, 'key');
    case 'top':
      return withEarlierAsked(pausedAt(state, placeOfStart(windowOf(state, size))), size, 'key');
    case 'down':
      return down(state, size, 1);
    case 'pageDown':
      return down(state, size, page);
    case 'bottom':
      return following(state);
    case 'left':
      return state.wraps ? state : { ...state, left: Math.max(0, state.left - sidewaysColumns) };
    case 'right':
      return { ...state, wraps: false, left: state.left + sidewaysColumns };
    default:
      return state;
  }
}

function following(state: LogsState): LogsState {
  if (state.moment !== undefined) return atMoment(state, state.moment);
  return state.stored.until === undefined ? { ...state, top: undefined } : atPresent(state);
}

const endPlace = (state: LogsState, size: Size): LogPlace | undefined => placeOfEnd(windowOf(state, size));

/** Pauses at `top` and starts counting new lines. */
function pausedAt(state: LogsState, top: LogPlace | undefined): LogsState {
  if (top === undefined) return state;
  return { ...state, top, pausedAt: state.top === undefined ? state.buffer.next : state.pausedAt };
}

function up(state: LogsState, size: Size, rows: number): LogsState {
  const window = windowOf(state, size);
  const from = (state.top === undefined ? undefined : keptPlace(window, state.top)) ?? placeOfEnd(window);
  return from === undefined ? state : pausedAt(state, movedUp(window, from, rows));
}

/** Scrolls down, and resumes following at the end of the log. */
function down(state: LogsState, size: Size, rows: number): LogsState {
  if (state.top === undefined)
    return state.moment === undefined ? state : withLaterAsked(pausedAt(state, endPlace(state, size)));
  const window = windowOf(state, size);
  const from = keptPlace(window, state.top);
  const to = from === undefined ? undefined : movedDown(window, from, rows);
  if (to !== undefined) return { ...state, top: to };
  return (state.stored.until ?? state.moment) === undefined
    ? following(state)
    : withLaterAsked({ ...state, top: placeOfEnd(window) });
}

/** Keeps the line at the top when lines change their height or are hidden. */
function clamped(state: LogsState, size: Size): LogsState {
  if (state.top === undefined) return state;
  return { ...state, top: keptPlace(windowOf(state, size), state.top) };
}

/** Scrolls to the next line that matches. */
function found(state: LogsState, context: PageContext, step: 1 | -1): Turn {
  const { size } = context;
  const { buffer, pattern, selection } = state;
  const { shownReach: reach, until } = state.stored;
  const say = (text: string): Turn => ({
    page: pageOf(state),
    effects: [{ do: 'flash', level: 'info', text }],
  });
  if (pattern === undefined) return say('press / to search first');
  const window = windowOf(state, size);
  const from = state.top ?? placeOfEnd(window);
  let line = from === undefined ? undefined : selection.from(buffer, from.line + step, step);
  while (line !== undefined) {
    const entry = lineAt(buffer, line);
    // Stored lines that are not loaded yet may contain a closer match.
    if (step === -1 && (entry?.at ?? 0) < reach && reach < Infinity) break;
    if (entry !== undefined && entry.stream !== 'note' && pattern.matches(plainText(entry.text))) {
      const end = placeOfEnd(window);
      if (step === 1 && (until ?? state.moment) === undefined && end !== undefined && line >= end.line)
        return { page: pageOf(following(state)) };
      return { page: pageOf(withDay(pausedAt(state, { line, row: 0 }), context)) };
    }
    line = selection.from(buffer, line + step, step);
  }
  const asking = step === -1 ? withMatchAsked(state, size) : undefined;
  if (asking !== undefined) return { page: pageOf(asking) };
  // All matches fit on the screen. The top line is the selection, so start at the last match.
  const last = selection.from(buffer, buffer.next - 1, -1);
  if (step === -1 && state.hides && state.top === undefined && last !== undefined)
    return { page: pageOf(withDay(pausedAt(state, { line: last, row: 0 }), context)) };
  if (step === 1 && until !== undefined)
    return say('no more matches in the loaded logs: press G, then N to search from the end');
  return say(step === 1 ? 'no more matches below' : 'no more matches above');
}

/** Cycles through each source in turn, then back to all sources. */
function nextSource({ sources, solo }: LogsState): string | undefined {
  const names = [...sources.keys()].sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
  return solo === undefined ? names[0] : names[names.indexOf(solo) + 1];
}

function markLine({ now, settings }: PageContext): LogLine {
  return {
    at: now,
    source: '',
    cell: '',
    stream: 'note',
    text: `${'-'.repeat(12)} mark ${timeText(now, settings)} ${'-'.repeat(12)}`,
  };
}

/** Formats a line as displayed, with its timestamp and prefix if enabled, but untruncated. */
function textOf(
  state: LogsState,
  { at, source, cell, text, stream }: LogLine,
  { settings }: PageContext,
): string {
  const time = state.times
    ? `${settings.times === 'utc' ? new Date(at).toISOString() : timeText(at, settings)} `
    : '';
  const prefix =
    hasPrefix(state) && source !== '' && stream !== 'note' ? `${prefixText(source, cell)} | ` : '';
  return time + prefix + text;
}

function savedLines(state: LogsState, context: PageContext): readonly string[] {
  const lines: string[] = [];
  let number = state.buffer.chunks[0]?.first ?? 0;
  for (const line of linesOf(state.buffer)) {
    if (state.selection.from(state.buffer, number, 1) === number) lines.push(textOf(state, line, context));
    number += 1;
  }
  return lines;
}

function visibleText(state: LogsState, context: PageContext): string {
  const window = windowOf(state, context.size);
  const top = (state.top === undefined ? undefined : keptPlace(window, state.top)) ?? placeOfEnd(window);
  const lines: string[] = [];
  let line = top?.line;
  for (let rows = 0; line !== undefined && rows < window.rows; rows += 1) {
    const entry = lineAt(state.buffer, line);
    if (entry !== undefined) lines.push(textOf(state, entry, context));
    line = state.selection.from(state.buffer, line + 1, 1);
  }
  return lines.join('\n');
}

function commandOf(request: LogRequest, moment: number | undefined): string {
  const { target, previous, since, tail } = request;
  const range = since === undefined ? ` -n ${tail}` : ` --since ${new Date(since).toISOString()}`;
  const which =
    moment === undefined ? (previous ? '--previous' : '-f') : `--until ${new Date(moment).toISOString()}`;
  const flags = ` ${which}${range}`;
  const names = namesOf(request);
  if ('task' in target) return names.map((name) => `skep task logs ${name}${flags}`).join(' && ');
  return `skep logs ${names.join(' ')}${flags}`;
}
