/**
 * Wraps a list page with panes that show details of the selected row. It gives the list part of the screen, and
 * requests the panes' data once the cursor stops.
 */

import type { ActionId } from '../actions/actions.ts';
import { drawBar } from '../bar.ts';
import { type Facts, factsUnder, factsWith, noFacts, problemOf } from '../facts.ts';
import { warn } from '../keys.ts';
import type { DrawContext, Effect, Page, PageContext, PageEvent, Row, Turn, Want } from '../page.ts';
import type { Attr, Canvas, Rect } from '../screen/frame.ts';
import type { Mouse } from '../screen/mouse.ts';
import { clip } from '../screen/text.ts';
import { type Division, hasRoomForPane, type PaneRoom, type SplitLayout, splitLayout } from './layout.ts';
import type { Part } from './part.ts';
import { clusterParts, cornerParts, firstView, type PaneView, partOf, viewsOf } from './views.ts';

/** Debounce delay between a cursor move and the panes' data requests. */
const restMs = 300;

interface SplitState {
  readonly room: PaneRoom | undefined;
  /** The past time being viewed, if the user has selected one. */
  readonly at?: number | undefined;
  readonly list: Page;
  /** Position of the divider between list and pane. Undefined until the list has rows. */
  readonly division?: Division | undefined;
  readonly layout: SplitLayout;
  /** The row that the cursor was on last, and how often the cursor has moved. */
  readonly cursor?: string | undefined;
  readonly moves: number;
  /** Whether the divider is being dragged with the mouse. */
  readonly isDragged?: boolean;
  /** What the pane shows: the row on which the cursor stopped last. */
  readonly target?: Row | undefined;
  /** The view selected with Tab. Defaults to the most useful view for the row. */
  readonly view?: PaneView | undefined;
  /** The panes' data, keyed by feed ID. */
  readonly facts: Facts;
}

/** Adds panes to a list. */
export function splitPage(list: Page, room?: PaneRoom): Page {
  const layout = { list: { x: 0, y: 0, columns: 0, rows: 0 } };
  return pageOf({ room, list, layout, moves: 0, facts: noFacts });
}

function pageOf(state: SplitState): Page {
  const { list } = state;
  const page: Page = {
    ...list,
    wants: [...list.wants, ...slotWants(state)],
    actions: (context) => [...list.actions(listContext(state, context)), ...paneActions(state, context)],
    quiet: [...(list.quiet ?? []), ...quietActions(state)],
    on(event, context) {
      const { state: next, effects } = stepOf(state, event, context);
      return { page: next === state ? page : pageOf(next), effects };
    },
    draw: (canvas, context) => drawSplit(state, canvas, context),
    ...(list.place === undefined
      ? {}
      : { place: (context: PageContext) => list.place?.(listContext(state, context)) ?? '' }),
  };
  return page;
}

interface Step {
  readonly state: SplitState;
  readonly effects: readonly Effect[];
}

const only = (state: SplitState): Step => ({ state, effects: [] });

// Panes and their data requests.

const viewsIn = ({ target, at }: SplitState): readonly PaneView[] => (target ? viewsOf(target, at) : []);

function viewOf(state: SplitState): PaneView {
  const { target, view, at } = state;
  if (view !== undefined && viewsIn(state).includes(view)) return view;
  return target ? firstView(target, at) : 'details';
}

/** One area, with parts that are drawn one below the other. */
interface Slot {
  readonly area: Rect;
  readonly parts: readonly Part[];
  /** The prefix of this slot's want IDs. */
  readonly scope: string;
}

/** IDs include the row key, so late data for another row is ignored. */
const scopeOf = ({ key }: Row, at: number | undefined): string =>
  `pane ${key} ${at === undefined ? '' : `${at} `}`;
const clusterScope = 'cluster ';

function slotsOf(state: SplitState): readonly Slot[] {
  const { layout, target, at, list } = state;
  const slots: Slot[] = [];
  // Load the cluster overview after the rows, because the list matters more on a slow connection.
  if (layout.side !== undefined && list.outline?.rows !== undefined)
    slots.push({ area: layout.side, parts: clusterParts(list.kind), scope: clusterScope });
  if (target === undefined) return slots;
  const [view, scope] = [viewOf(state), scopeOf(target, at)];
  if (layout.pane !== undefined) slots.push({ area: layout.pane, parts: [partOf(view, target, at)], scope });
  if (layout.corner !== undefined)
    slots.push({ area: layout.corner, parts: cornerParts(view, target, at), scope });
  return slots;
}

function slotWants(state: SplitState): readonly Want[] {
  const wants = new Map<string, Want>();
  for (const { parts, scope } of slotsOf(state))
    for (const want of parts.flatMap((part) => part.wants))
      wants.set(scope + want.id, { ...want, id: scope + want.id });
  return [...wants.values()];
}

// Event handling.

function stepOf(state: SplitState, event: PageEvent, context: PageContext): Step {
  if (event.kind === 'data' && isOurs(event.want)) {
    const isWanted = slotWants(state).some(({ id }) => id === event.want);
    return only(isWanted ? { ...state, facts: factsWith(state.facts, event.want, event.data) } : state);
  }
  if (event.kind === 'answer' && event.id.startsWith('rest '))
    return only(event.id === `rest ${state.moves}` ? rested(state) : state);
  const view = event.kind === 'mouse' && viewsIn(state).find((name) => event.control === `tab ${name}`);
  if (view) return only({ ...state, view });
  if (event.kind === 'mouse' && (state.isDragged === true || isOutside(state, event.mouse)))
    return dragged(state, event.mouse, context);
  const own = event.kind === 'action' ? paneAction(state, event.action, context) : undefined;
  return own ?? passedOn(state, event, context);
}

const isOurs = (want: string): boolean => want.startsWith('pane ') || want.startsWith(clusterScope);

function passedOn(state: SplitState, event: PageEvent, context: PageContext): Step {
  const before = withLayout(event.kind === 'resumed' ? { ...state, facts: noFacts } : state, context);
  const turn: Turn = before.list.on(event, listContext(before, context));
  const followed = afterList(before, turn.page);
  const { state: next, effects } = fitted(followed.state, context);
  return { state: next, effects: [...(turn.effects ?? []), ...followed.effects, ...effects] };
}

/**
 * The initial rows position the divider and fill the pane immediately. After that, the pane waits for the cursor to
 * stop.
 */
function afterList(state: SplitState, list: Page): Step {
  const { row, rows } = list.outline ?? {};
  const next = list === state.list ? state : grown({ ...state, list }, rows ?? 0);
  if (rows === 0) return only(emptied(next));
  if (next.division === undefined && row !== undefined && rows !== undefined)
    return only(rested({ ...next, cursor: row.key, division: { rows, isMoved: false } }));
  if (row === undefined || row.key === next.cursor) return only(refreshed(next));
  const moves = next.moves + 1;
  // The details view fetches no data, so it can update immediately.
  const atOnce = rested({ ...next, cursor: row.key, moves });
  if (viewOf(atOnce) === 'details' && next.layout.corner === undefined) return only(atOnce);
  return {
    state: { ...next, cursor: row.key, moves },
    effects: [{ do: 'wait', id: `rest ${moves}`, ms: restMs }],
  };
}

/** Clears the pane when the list is empty. The divider keeps its position only while a filter is set. */
function emptied(state: SplitState): SplitState {
  if (state.target === undefined && state.cursor === undefined) return state;
  const division = state.list.filter === '' ? undefined : state.division;
  const facts = factsUnder(state.facts, clusterScope);
  return { ...state, division, facts, cursor: undefined, target: undefined };
}

/** Locally built rows arrive in several responses, so move the divider down to fit the later ones. */
function grown(state: SplitState, rows: number): SplitState {
  const { room, division } = state;
  return room && division && !division.isMoved && rows > division.rows
    ? { ...state, division: { ...division, rows } }
    : state;
}

/** Shows the row under the cursor in the pane. */
function rested(state: SplitState): SplitState {
  const target = state.list.outline?.row;
  if (target === undefined) return state;
  return {
    ...state,
    target,
    facts: target.key === state.target?.key ? state.facts : factsUnder(state.facts, clusterScope),
  };
}

/** Picks up new values for the row under the cursor. */
const refreshed = (state: SplitState): SplitState =>
  state.list.outline?.row?.key === state.target?.key ? rested(state) : state;

// Layout.

const withLayout = (state: SplitState, { size, settings }: PageContext): SplitState => {
  const layout = splitLayout(size, settings.hidesPane === true ? undefined : state.division, state.room);
  const isSame = settings.at === state.at && JSON.stringify(layout) === JSON.stringify(state.layout);
  return isSame ? state : { ...state, layout, at: settings.at };
};

const listContext = <C extends PageContext>({ layout }: SplitState, context: C): C => ({
  ...context,
  size: { columns: layout.list.columns, rows: layout.list.rows },
});

/** Notifies the list when its size changes. */
function fitted(state: SplitState, context: PageContext): Step {
  const next = withLayout(state, context);
  const [now, before] = [next.layout.list, state.layout.list];
  if (now.rows === before.rows && now.columns === before.columns) return only(next);
  const { page, effects = [] } = next.list.on({ kind: 'resized' }, listContext(next, context));
  return { state: { ...next, list: page }, effects };
}

// Key handling.

const paneKeys: readonly ActionId[] = ['paneNext', 'panePrevious', 'paneHide', 'paneUp', 'paneDown'];

function paneActions({ division, room }: SplitState, { size, settings }: PageContext): readonly ActionId[] {
  if (division === undefined || !hasRoomForPane(size, room)) return [];
  return settings.hidesPane === true ? ['paneHide'] : paneKeys;
}

/** The bar above the pane already shows these keys, so omit them from the hint line. */
const quietActions = ({ layout }: SplitState): readonly ActionId[] =>
  layout.bar === undefined ? [] : paneKeys;

function paneAction(state: SplitState, action: ActionId, context: PageContext): Step | undefined {
  const { settings } = context;
  switch (action) {
    case 'paneNext':
      return besideView(state, 1);
    case 'panePrevious':
      return besideView(state, -1);
    case 'paneUp':
      return moved(state, -1, context);
    case 'paneDown':
      return moved(state, 1, context);
    case 'paneHide': {
      const change = { hidesPane: settings.hidesPane !== true };
      const { state: next, effects } = fitted(state, { ...context, settings: { ...settings, ...change } });
      return { state: next, effects: [{ do: 'setting', change }, ...effects] };
    }
    default:
      return undefined;
  }
}

function besideView(state: SplitState, step: 1 | -1): Step {
  const views = viewsIn(state);
  if (views.length < 2) return { state, effects: warn('no other tabs for this row') };
  return only({ ...state, view: views.at((views.indexOf(viewOf(state)) + step) % views.length) });
}

function moved(state: SplitState, step: 1 | -1, context: PageContext): Step {
  return fitted({ ...state, division: { rows: state.layout.list.rows + step, isMoved: true } }, context);
}

const isOutside = ({ layout: { list } }: SplitState, { x, y }: Mouse): boolean =>
  x >= list.columns || y >= list.rows;

/** Drags the divider to the mouse position. Other clicks are ignored. */
function dragged(state: SplitState, { kind, y }: Mouse, context: PageContext): Step {
  if (kind === 'drag' && state.isDragged === true)
    return fitted({ ...state, division: { rows: y, isMoved: true } }, context);
  return only({ ...state, isDragged: kind === 'press' && y === state.layout.bar?.y });
}

// Drawing.

function drawSplit(state: SplitState, canvas: Canvas, context: DrawContext): void {
  const now = withLayout(state, { ...context, size: canvas });
  const { layout, target, list } = now;
  list.draw(canvas.within(layout.list), listContext(now, context));
  if (layout.wall !== undefined) canvas.fill(layout.wall, context.theme.glyphs.vertical, borderOf(context));
  if (layout.bar !== undefined) {
    const name = target?.resource?.name ?? '';
    const bar = { name, views: viewsIn(now), view: viewOf(now), wall: layout.wall?.x, context };
    drawBar(canvas.within(layout.bar), bar);
  }
  for (const slot of slotsOf(now)) drawSlot(slot, canvas.within(slot.area), now.facts, context);
}

const borderOf = ({ theme }: DrawContext): Attr => theme.attr('border');

/** Each part gets at most half of the remaining space, and the last part gets the rest. */
function drawSlot({ parts, scope }: Slot, canvas: Canvas, facts: Facts, context: DrawContext): void {
  const known = factsUnder(facts, scope, '');
  let y = 0;
  for (const [at, part] of parts.entries()) {
    const left = canvas.rows - y;
    if (left < 2) break;
    const rows = at === parts.length - 1 ? left : Math.ceil(left / 2);
    const used = part.draw(canvas.within({ x: 0, y, columns: canvas.columns, rows }), known, context);
    if (used > 0) y += used + 1;
  }
  const wants = parts.flatMap((part) => part.wants);
  const problem = problemOf(known, wants);
  if (problem !== '') drawProblem(canvas, problem, context);
}

/** Draws a stale-data warning over the last row. */
function drawProblem(canvas: Canvas, problem: string, { theme }: DrawContext): void {
  const y = canvas.rows - 1;
  canvas.fill({ x: 0, y, columns: canvas.columns, rows: 1 }, ' ', theme.attr('text'));
  canvas.text(
    1,
    y,
    clip(`may be stale: ${problem}`, canvas.columns - 2, theme.glyphs.more),
    theme.attr('bad'),
  );
}
