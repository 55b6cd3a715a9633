/** How a list page answers data, filters and keys. */
import { viewColumns } from '../../../api/views/view-columns.ts';
import type { ViewRow } from '../../../api/views/view-shapes.ts';
import type { Millis } from '../../../model/ids.ts';
import type { ActionId } from '../actions.ts';
import { skipMax } from '../columns-layout.ts';
import type { Data, Effect, PageContext, PageEvent } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import { subjectName } from '../subject.ts';
import { contentWidths } from '../table.ts';
import { columnsDialog } from './columns-dialog.ts';
import { tutorialAction } from './first-commands.ts';
import { listKinds, titleOf } from './view-kinds.ts';
import {
  aged,
  cursorRow,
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
import { rowAction } from './view-row-actions.ts';
import { sortAction } from './view-sort.ts';
import {
  chosenRows,
  columnsOf,
  rowsSeen,
  showsTutorial,
  type ViewState,
  type ViewStep,
} from './view-state.ts';

/** The line of titles above the rows. */
const titleRows = 1;

const only = (state: ViewState): ViewStep => ({ state, effects: [] });

export function viewEvent(
  before: ViewState,
  event: PageEvent,
  context: PageContext,
  pages: PageFactories,
): ViewStep {
  const state = settle(before, context);
  switch (event.kind) {
    case 'action':
      return viewAction({ ...state, keyAt: context.now }, event.action, context, pages);
    case 'data':
      return { state: dataCame(state, event.data, context), effects: missed(state, event.data) };
    case 'filter':
      return only(filtered(state, event.text));
    case 'mouse':
      return clicked({ ...state, keyAt: context.now }, event, context, pages);
    case 'resized':
    case 'shown':
      return only({ ...state, list: resized(state.list, rowsSeen(context)) });
    default:
      return only(released({ ...state, list: aged(state.list, context.now) }, context));
  }
}

/** A click puts the cursor on the row. A second click opens it. */
function clicked(
  state: ViewState,
  { mouse: { kind, y }, isDouble }: Extract<PageEvent, { kind: 'mouse' }>,
  context: PageContext,
  pages: PageFactories,
): ViewStep {
  const { list } = state;
  const row = y - titleRows;
  if (kind !== 'press' || row < 0 || row >= rowsSeen(context) || list.top + row >= list.matched)
    return only(state);
  const next = { ...state, list: wentTo(list, list.top + row, rowsSeen(context)) };
  return isDouble ? viewAction(next, 'enter', context, pages) : only(next);
}

/** When the list opens, it takes the columns and the order that the operator has chosen for this kind of list. */
function settle(state: ViewState, { settings }: PageContext): ViewState {
  return state.isSet
    ? state
    : { ...state, isSet: true, sort: state.sort ?? settings.views?.[state.request.kind]?.sort };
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
      return isTooOld(state, context)
        ? { ...state, isPlain: true }
        : { ...state, refusal: message.message, building: undefined };
    case 'rows':
      return mustWait(state, message, now)
        ? { ...state, list: valuesCame(state.list, message, now), held: message }
        : arrived(state, message, context);
  }
}

/** A server that is too old to know which rows are broken refuses to sort by that. */
const isTooOld = ({ sort, isPlain, filter }: ViewState, { status }: PageContext): boolean =>
  sort === undefined && !isPlain && (filter === '' || (status !== undefined && status.verdict === undefined));

/** No row moves for this long after a key. The clock of the UI may be a second behind. */
const calmMs = 3_000;

/** Only rows that nobody asked for must wait. The answer to a new query is shown at once. */
const mustWait = ({ list, keyAt }: ViewState, message: RowsMessage, now: Millis): boolean =>
  message.seq === list.seq && now - keyAt < calmMs && movesRows(list, message);

function released(state: ViewState, context: PageContext): ViewState {
  const { held, keyAt } = state;
  return held === undefined || context.now - keyAt < calmMs ? state : arrived(state, held, context);
}

function arrived(state: ViewState, message: RowsMessage, context: PageContext): ViewState {
  const { now, settings } = context;
  const list = rowsCame(state.list, message, rowsSeen(context), now);
  const time = { now, times: settings.times };
  const isOld = message.stale !== '';
  return {
    ...state,
    list,
    held: undefined,
    marks: refreshed(state.marks, list.rows),
    contents: contentWidths(viewColumns[state.request.kind], list.rows, state.contents, time),
    old: isOld ? { since: oldSince(state, now), reason: message.stale } : undefined,
    refusal: '',
    building: undefined,
  };
}

/** When the data became old. Undefined if it was old already when the list opened, because nobody knows since when. */
function oldSince({ old, list }: ViewState, now: Millis): Millis | undefined {
  return old === undefined && list.isFilled ? now : old?.since;
}

/**
 * Says that the row for which the list was opened does not exist. Otherwise, the operator takes the first row for it.
 */
function missed({ list, request }: ViewState, data: Data): readonly Effect[] {
  if (data.kind !== 'view' || data.message.type !== 'rows' || list.isFilled) return [];
  if (request.cursor === undefined || data.message.anchorAt !== -1) return [];
  const text = `${request.cursor} is not among the ${titleOf(request)}`;
  return [{ do: 'flash', level: 'warn', text }];
}

/** Gives the marked rows their newest values. */
function refreshed(marks: ViewState['marks'], rows: readonly ViewRow[]): ViewState['marks'] {
  if (marks.size === 0) return marks;
  const newer = rows.filter((row) => marks.has(row.key) && marks.get(row.key) !== row);
  return newer.length === 0 ? marks : new Map([...marks, ...newer.map((row) => [row.key, row] as const)]);
}

function filtered(state: ViewState, filter: string): ViewState {
  if (filter === state.filter) return state;
  return { ...state, filter, refusal: '', list: reordered(state.list) };
}

function viewAction(
  state: ViewState,
  action: ActionId,
  context: PageContext,
  pages: PageFactories,
): ViewStep {
  if (showsTutorial(state) && state.list.total === 0) {
    const lesson = tutorialAction(state.lesson, action);
    if (lesson !== undefined) return { state: { ...state, lesson: lesson.at }, effects: lesson.effects };
  }
  const list = movedBy(state.list, action, rowsSeen(context));
  if (list !== state.list) return only({ ...state, list });
  return (
    markAction(state, action, rowsSeen(context)) ??
    sortAction(state, action, context) ??
    showAction(state, action, context) ??
    onRows(state, action, pages)
  );
}

function showAction(state: ViewState, action: ActionId, context: PageContext): ViewStep | undefined {
  const { settings } = context;
  switch (action) {
    case 'escape':
      return escaped(state);
    case 'faults':
      return only({ ...state, faults: !state.faults, list: reordered(state.list) });
    case 'wide':
      return {
        state: { ...state, skip: 0 },
        effects: [{ do: 'setting', change: { wide: !settings.wide } }],
      };
    case 'left':
      return only({ ...state, skip: Math.max(0, state.skip - 1) });
    case 'right': {
      const most = settings.wide ? skipMax(columnsOf(state, context)) : 0;
      return only({ ...state, skip: Math.min(most, state.skip + 1) });
    }
    case 'columns':
      return { state, effects: [{ do: 'dialog', dialog: columnsDialog(state.request.kind, settings) }] };
    case 'copy':
    case 'copyCell':
      return { state, effects: copied(state) };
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

function copied(state: ViewState): readonly Effect[] {
  const { subjectOf } = listKinds[state.request.kind];
  const names = chosenRows(state).map((row) => {
    const subject = subjectOf(row);
    return state.request.kind === 'routes' || subject === undefined ? row.key : subjectName(subject);
  });
  const [first] = names;
  if (first === undefined) return [{ do: 'flash', level: 'warn', text: 'nothing selected' }];
  return [{ do: 'copy', text: names.join('\n'), what: names.length === 1 ? first : `${names.length} names` }];
}

function onRows(state: ViewState, action: ActionId, pages: PageFactories): ViewStep {
  const row = cursorRow(state.list);
  const kind = listKinds[state.request.kind];
  if (row === undefined) {
    const text = state.list.matched === 0 ? 'nothing selected' : 'the row is still on its way';
    return { state, effects: [{ do: 'flash', level: 'warn', text }] };
  }
  const effects = rowAction(action, { kind, pages, row, rows: chosenRows(state) });
  return { state, effects: effects ?? [] };
}
