/** Handles data, filter and key events for a list page. */

import type { ViewRow } from '../../../api/views/view-shapes.ts';
import { plural } from '../../../base/core/text.ts';
import type { Millis } from '../../../model/ids.ts';
import type { ActionId } from '../actions/actions.ts';
import { skipMax } from '../columns-layout.ts';
import { factsFor, problemOf, viewOf } from '../facts.ts';
import { warn } from '../keys.ts';
import type { Data, Effect, PageContext, PageEvent } from '../page.ts';
import type { Size } from '../screen/key.ts';
import { wrap } from '../screen/text.ts';
import type { Glyphs } from '../screen/theme.ts';
import { contentWidths } from '../table.ts';
import type { TextLine } from '../text-line.ts';
import { columnsDialog } from './columns-dialog.ts';
import { tutorialAction } from './first-commands.ts';
import type { Content } from './list-spec.ts';
import { arrange, firstFound, isShut } from './local-rows.ts';
import { answersAfter, askingAgain, contentOf, dueCall, sourceWants } from './local-source.ts';
import {
  aged,
  cursorRow,
  emptyList,
  movedBy,
  movesRows,
  type RowsMessage,
  reordered,
  resized,
  rowsCame,
  valuesCame,
  wentTo,
} from './view-list.ts';
import { markAction } from './view-marks.ts';
import { sortAction, sortedBy } from './view-sort.ts';
import {
  allColumns,
  columnsOf,
  rowsSeen,
  showsTutorial,
  type ViewState,
  type ViewStep,
} from './view-state.ts';

/** Height of the header row. */
const titleRows = 1;

const only = (state: ViewState): ViewStep => ({ state, effects: [] });

export function viewEvent(before: ViewState, event: PageEvent, context: PageContext): ViewStep {
  const { source } = before.spec;
  const step = react(settle(before, context), event, context);
  if (source === undefined) return step;
  const came = answersAfter(source, before.answers, event);
  const answers = {
    ...came,
    facts: factsFor(came.facts, sourceWants(source, { ...step.state, answers: came })),
  };
  const due = dueCall(source, answers, event);
  const state = { ...step.state, answers: due && source.more ? { ...answers, moreId: due.id } : answers };
  const isAsked =
    (['filter', 'faults', 'sort', 'turned'] as const).some((part) => state[part] !== before[part]) ||
    answers.more !== before.answers.more ||
    viewOf(answers.facts, source.filtered ?? '')?.seq !==
      viewOf(before.answers.facts, source.filtered ?? '')?.seq ||
    Object.keys(answers.facts.answers).length !== Object.keys(before.answers.facts.answers).length;
  // Until the first key press, keep the cursor at the top, where later responses may put an unhealthy row.
  const isAtTop = state.keyAt === 0 && state.spec.cursor === undefined;
  const list = isAsked && event.kind === 'data' && isAtTop ? reordered(state.list) : state.list;
  const isMove = (event.kind === 'action' || event.kind === 'mouse') && !isAsked;
  return {
    state: isMove ? state : remade({ ...state, list }, context, isAsked),
    effects: [...step.effects, ...(due ? [due] : [])],
  };
}

/**
 * Rebuilds the rows from a source.
 * @param isAsked the operator is waiting for these rows, so they may move immediately
 */
export function remade(state: ViewState, context: PageContext, isAsked: boolean, glyphs?: Glyphs): ViewState {
  const {
    spec: { source, kind, cursor },
    answers,
    list,
  } = state;
  if (source === undefined) return state;
  const content = contentOf(source, answers, context, glyphs);
  const stale = problemOf(answers.facts, sourceWants(source, state));
  const old = stale === '' ? undefined : { since: oldSince(state, context.now), reason: stale };
  if (content === undefined)
    return { ...state, content, above: [], list: emptyList(kind, cursor), held: undefined, old };
  const rows = arrange(content, source.filtered ? { ...state, filter: '' } : state);
  const sizes = { total: content.rows.length, matched: rows.length, counts: {}, start: 0 };
  const message: RowsMessage = {
    type: 'rows',
    seq: list.seq + Number(isAsked),
    revision: 0,
    stale,
    rows,
    ...sizes,
  };
  return took({ ...state, content, old, ...linesAbove(content, context.size) }, message, context);
}

/** Wraps and truncates the text above the table, reserving up to a third of the page for the rows. */
function linesAbove({ above = [], rows }: Content, size: Size): Pick<ViewState, 'above' | 'aboveRows'> {
  const most = Math.max(1, size.rows - Math.min(rows.length + 2, Math.max(3, Math.ceil(size.rows / 3))));
  const all = above.flatMap((line) => wrap(line.text, size.columns - 2).map((text) => ({ ...line, text })));
  const end: TextLine = {
    text: all.length > most ? `${plural(all.length - most, 'more line')}` : '',
    role: 'dim',
  };
  return all.length === 0
    ? { above: [], aboveRows: 0 }
    : { above: [...all.slice(0, most), end], aboveRows: all.length + 1 };
}

function react(state: ViewState, event: PageEvent, context: PageContext): ViewStep {
  const { list, spec } = state;
  switch (event.kind) {
    case 'action':
      return viewAction({ ...state, keyAt: context.now }, event.action, context);
    case 'data':
      return spec.source
        ? only(state)
        : { state: dataCame(state, event.data, context), effects: missed(state, event.data) };
    case 'filter':
      return only(filtered(state, event.text));
    case 'mouse':
      return clicked({ ...state, keyAt: context.now }, event, context);
    case 'resumed':
      return only({
        ...state,
        held: undefined,
        keyAt: 0,
        old: state.old ?? { since: state.currentAt, reason: askingAgain },
      });
    case 'resized':
    case 'shown':
      return only({ ...state, list: resized(list, rowsSeen(state, context)) });
    default: {
      const currentAt = event.kind === 'tick' ? context.now : state.currentAt;
      return only(released({ ...state, currentAt, list: aged(list, context.now) }, context));
    }
  }
}

const took = (state: ViewState, message: RowsMessage, context: PageContext): ViewState =>
  mustWait(state, message, context.now)
    ? { ...state, list: valuesCame(state.list, message, context.now), held: message }
    : arrived(state, message, context);

/** A click puts the cursor on the row. A second click opens it. A click on a column title sorts by it. */
function clicked(
  state: ViewState,
  { mouse: { kind, y }, isDouble, control }: Extract<PageEvent, { kind: 'mouse' }>,
  context: PageContext,
): ViewStep {
  const column = columnsOf(state, context).find(({ id }) => control === `sort ${id}`);
  if (column && !state.spec.source?.isDrawing) return sortedBy(state, column, context);

  const { list } = state;
  const row = y - titleRows - state.above.length;
  if (kind !== 'press' || row < 0 || row >= rowsSeen(state, context) || list.top + row >= list.matched)
    return only(state);
  const next = { ...state, list: wentTo(list, list.top + row, rowsSeen(state, context)) };
  return { state: next, effects: isDouble ? [{ do: 'action', action: 'enter' }] : [] };
}

/** Applies the saved settings for this kind of list when it first opens. */
function settle(state: ViewState, { settings }: PageContext): ViewState {
  const { request } = state.spec;
  return state.isSet || request === undefined
    ? state
    : { ...state, isSet: true, sort: state.sort ?? settings.views?.[request.kind]?.sort };
}

function dataCame(state: ViewState, data: Data, context: PageContext): ViewState {
  const { now } = context;
  if (data.kind === 'broken')
    return {
      ...state,
      list: { ...state.list, seq: -1 },
      old: state.old ?? { since: now, reason: data.error.message },
    };
  if (data.kind !== 'view') return state;
  const { message } = data;
  switch (message.type) {
    case 'building':
      return { ...state, building: { done: message.done, of: message.of } };
    case 'refused':
      return { ...state, refusal: message.message, building: undefined };
    case 'rows':
      return took(state, message, context);
  }
}

/** Rows are not reordered for this long after a key press. The UI clock may lag by a second. */
const calmMs = 3_000;

/** Only unsolicited updates are deferred. The response to a new query is shown immediately. */
const mustWait = ({ list, keyAt }: ViewState, message: RowsMessage, now: Millis): boolean =>
  message.seq === list.seq && now - keyAt < calmMs && movesRows(list, message);

function released(state: ViewState, context: PageContext): ViewState {
  const { held, keyAt } = state;
  return held === undefined || context.now - keyAt < calmMs ? state : arrived(state, held, context);
}

function arrived(state: ViewState, message: RowsMessage, context: PageContext): ViewState {
  const { now, settings } = context;
  const list = rowsCame(state.list, message, rowsSeen(state, context), now);
  const time = { now, times: settings.times };
  // Unchanged rows keep their object identity and have already been measured.
  const measured = new Set(state.held ? [] : state.list.rows);
  const fresh = list.rows.filter((row) => !measured.has(row));
  const isOld = message.stale !== '';
  return {
    ...state,
    list,
    held: undefined,
    marks: refreshed(state.marks, list.rows),
    contents: contentWidths(allColumns(state), fresh, state.contents, time),
    old: isOld ? { since: oldSince(state, now), reason: message.stale } : undefined,
    refusal: '',
    building: undefined,
    currentAt: state.currentAt ?? now,
  };
}

/** Returns when the data became stale, or undefined if it was already stale when the list opened. */
function oldSince({ old, list }: ViewState, now: Millis): Millis | undefined {
  return old === undefined && list.isFilled ? now : old?.since;
}

/** Warns if the requested row does not exist, so the first row is not mistaken for it. */
function missed({ list, spec: { cursor, title } }: ViewState, data: Data): readonly Effect[] {
  if (data.kind !== 'view' || data.message.type !== 'rows' || list.isFilled) return [];
  if (cursor === undefined || data.message.anchorAt !== -1) return [];
  return warn(`${cursor} not found in ${title}`);
}

/** Updates the marked rows with their latest values. */
function refreshed(marks: ViewState['marks'], rows: readonly ViewRow[]): ViewState['marks'] {
  if (marks.size === 0) return marks;
  const newer = rows.filter((row) => marks.has(row.key) && marks.get(row.key) !== row);
  return newer.length === 0 ? marks : new Map([...marks, ...newer.map((row) => [row.key, row] as const)]);
}

function filtered(state: ViewState, filter: string): ViewState {
  if (filter === state.filter) return state;
  const found = state.content && firstFound(state.content, filter);
  const list = found ? { ...state.list, cursorKey: found.key } : reordered(state.list);
  return { ...state, filter, refusal: '', list };
}

function viewAction(state: ViewState, action: ActionId, context: PageContext): ViewStep {
  if (showsTutorial(state) && state.list.total === 0) {
    const lesson = tutorialAction(state.lesson, action);
    if (lesson !== undefined) return { state: { ...state, lesson: lesson.at }, effects: lesson.effects };
  }
  const list = movedBy(state.list, action, rowsSeen(state, context));
  if (list !== state.list) return only({ ...state, list });
  return (
    markAction(state, action, rowsSeen(state, context)) ??
    sortAction(state, action, context) ??
    showAction(state, action, context) ??
    only(state)
  );
}

function showAction(state: ViewState, action: ActionId, context: PageContext): ViewStep | undefined {
  const { settings } = context;
  const { request } = state.spec;
  switch (action) {
    case 'escape':
      return escaped(state);
    case 'faults':
      return only({ ...state, faults: !state.faults, list: reordered(state.list) });
    case 'wide':
      return {
        state: { ...state, skip: 0 },
        effects: [
          { do: 'setting', change: { wide: !settings.wide } },
          {
            do: 'flash',
            level: 'info',
            text: settings.wide
              ? 'showing only the columns that fit on screen'
              : 'showing all columns: scroll with Left and Right',
          },
        ],
      };
    case 'fold':
      return fold(state);
    case 'left':
      if (!settings.wide) return fold(state, true);
      return only({ ...state, skip: Math.max(0, state.skip - 1) });
    case 'right':
      if (!settings.wide) return fold(state, false);
      return only({ ...state, skip: Math.min(skipMax(columnsOf(state, context)), state.skip + 1) });
    case 'columns':
      return request && { state, effects: [{ do: 'dialog', dialog: columnsDialog(request.kind, settings) }] };
    default:
      return undefined;
  }
}

/** Escape removes the filter first, then the marks, then closes the page, as in k9s. */
function escaped(state: ViewState): ViewStep {
  if (state.filter !== '') return only(filtered(state, ''));
  if (state.faults) return only({ ...state, faults: false, list: reordered(state.list) });
  if (state.marks.size > 0) return only({ ...state, marks: new Map(), lastMark: undefined });
  return { state, effects: [{ do: 'back' }] };
}

/** Each expanded lazy row needs a feed. Beyond this limit, the oldest one is collapsed. */
export const unfoldedMax = 8;

/** Collapses or expands the current row, or its parent if it has no children. Toggles if `hides` is unset. */
function fold(state: ViewState, hides?: boolean): ViewStep {
  const rows = state.content?.rows ?? [];
  const here = cursorRow(state.list);
  const isParent = here?.isLazy ?? rows.some(({ parent }) => parent === here?.key);
  const row = isParent ? here : rows.find(({ key }) => key === here?.parent);
  if (row === undefined || isShut(row, state.turned) === hides) return only(state);
  const turned = new Set(state.turned);
  if (!turned.delete(row.key)) turned.add(row.key);
  const kept = row.isLazy ? new Set([...turned].slice(-unfoldedMax)) : turned;
  return only({ ...state, turned: kept, list: { ...state.list, cursorKey: row.key } });
}
