/**
 * The dialog for choosing and ordering a list's columns. Changes are saved and apply immediately to all lists of that
 * kind.
 */

import { listColumns } from '../../../api/views/view-columns.ts';
import type { ViewKind, ViewRow } from '../../../api/views/view-shapes.ts';
import { dialogBase, drawBox } from '../dialogs/box.ts';
import type { DrawContext, Effect, Page, PageEvent, Settings, Turn } from '../page.ts';
import type { Canvas } from '../screen/frame.ts';
import { clip } from '../screen/text.ts';
import { contentWidths, drawTable, localColumn } from '../table.ts';
import { settled, type Viewport } from '../table-cursor.ts';

interface Chooser {
  readonly kind: ViewKind;
  readonly settings: Settings;
  /** The ids of all columns in their order. A hidden column keeps its place while the dialog is open. */
  readonly order: readonly string[];
  readonly hidden: ReadonlySet<string>;
  readonly view: Viewport;
}

const columns = [
  localColumn('title', 'COLUMN', 1, [12, 24]),
  localColumn('shown', 'SHOWN', 1, [5, 5], 'yesno'),
];
/** The header row and the hint row. */
const rowsAround = 2;
const hint = 'Space: show or hide, < >: move, D: reset, Enter: close';

export function columnsDialog(kind: ViewKind, settings: Settings): Page {
  const chosen = settings.views?.[kind]?.columns;
  const start = chosen === undefined ? byDefault(kind) : asChosen(kind, chosen);
  return pageOf({ kind, settings, ...start, view: { at: 0, top: 0 } });
}

type Choice = Pick<Chooser, 'order' | 'hidden'>;

function byDefault(kind: ViewKind): Choice {
  const all = listColumns[kind];
  const hidden = all.filter(({ priority }) => priority >= 9).map(({ id }) => id);
  return { order: all.map(({ id }) => id), hidden: new Set(hidden) };
}

/** First the visible columns in their order, then the others. */
function asChosen(kind: ViewKind, chosen: readonly string[]): Choice {
  const all = listColumns[kind].map(({ id }) => id);
  const hidden = all.filter((id) => !chosen.includes(id));
  return { order: [...chosen.filter((id) => all.includes(id)), ...hidden], hidden: new Set(hidden) };
}

function rowsOf(kind: ViewKind, { order, hidden }: Choice): readonly ViewRow[] {
  const titles = new Map(listColumns[kind].map(({ id, title }) => [id, title]));
  return order.map((id) => ({ key: id, values: { title: titles.get(id) ?? id, shown: !hidden.has(id) } }));
}

function pageOf(chooser: Chooser): Page {
  const page: Page = {
    ...dialogBase(`columns of ${chooser.kind}`),
    typing: false,
    on: (event, { size }) => answered(chooser, event, page, rowsMax(size.rows)),
    draw: (canvas, context) => drawChooser(chooser, canvas, context),
    command: () => '',
    lines: () =>
      rowsOf(chooser.kind, chooser).map(
        ({ values }) => `${String(values['title'])} ${values['shown'] === true ? 'yes' : 'no'}`,
      ),
  };
  return page;
}

function answered(chooser: Chooser, event: PageEvent, page: Page, visible: number): Turn {
  if (event.kind === 'action' && event.action === 'escape') return { page, effects: [{ do: 'close' }] };
  if (event.kind !== 'key') return { page };
  const { order, view } = chooser;
  const key = order[view.at] ?? '';
  const move = (step: number): Turn => ({
    page: pageOf({ ...chooser, view: settled({ ...view, at: view.at + step }, order.length, visible) }),
  });
  switch (event.key.name) {
    case 'up':
    case 'k':
      return move(-1);
    case 'down':
    case 'j':
      return move(1);
    case 'space':
      return chosen(chooser, toggled(chooser, key), visible);
    case '<':
      return chosen(chooser, swapped(chooser, key, -1), visible);
    case '>':
      return chosen(chooser, swapped(chooser, key, 1), visible);
    case 'D':
      return chosen(chooser, undefined, visible);
    case 'enter':
    case 'escape':
    case 'q':
      return { page, effects: [{ do: 'close' }] };
    default:
      return { page };
  }
}

/** The first column identifies the row, so it cannot be hidden. */
function toggled({ kind, order, hidden }: Chooser, id: string): Choice {
  if (id === listColumns[kind][0]?.id) return { order, hidden };
  const next = new Set(hidden);
  if (!next.delete(id)) next.add(id);
  return { order, hidden: next };
}

/** The first column cannot be moved. */
function swapped({ order, hidden }: Chooser, id: string, step: number): Choice {
  const at = order.indexOf(id);
  const to = at + step;
  const other = order[to];
  if (at < 1 || to < 1 || other === undefined) return { order, hidden };
  return { order: order.map((each, index) => (index === at ? other : index === to ? id : each)), hidden };
}

/** @param request undefined to follow the default columns, even if a later version changes them */
function chosen(chooser: Chooser, request: Choice | undefined, visible: number): Turn {
  const { kind, settings, order, view } = chooser;
  const choice = request ?? byDefault(kind);
  const ids = choice.order.filter((id) => !choice.hidden.has(id));
  const shown = { ...settings.views?.[kind], columns: request === undefined ? undefined : ids };
  const views = { ...settings.views, [kind]: shown };
  const effect: Effect = { do: 'setting', change: { views } };
  const next = settled({ ...view, at: choice.order.indexOf(order[view.at] ?? '') }, order.length, visible);
  return {
    page: pageOf({ ...chooser, ...choice, view: next, settings: { ...settings, views } }),
    effects: [effect],
  };
}

function drawChooser(
  { kind, view, ...choice }: Chooser,
  canvas: Canvas,
  { theme, now, settings }: DrawContext,
): void {
  const all = rowsOf(kind, choice);
  const rows = Math.min(all.length, rowsMax(canvas.rows)) + rowsAround;
  const box = drawBox(canvas, theme, { title: `columns of ${kind}`, rows, danger: false });
  const inner = box.within({ x: 0, y: 0, columns: box.columns, rows: box.rows - 1 });
  const style = { theme, now, times: settings.times };
  const table = { ...view, columns, contents: contentWidths(columns, all, {}, style), count: all.length };
  drawTable(inner, { ...table, wide: false, skip: 0, rowAt: (at) => all[at], isMarked: () => false }, style);
  box.text(0, box.rows - 1, clip(hint, box.columns, theme.glyphs.more), theme.attr('hint'));
}

/** How many columns fit inside the frame. */
const rowsMax = (rows: number): number => Math.max(1, rows - rowsAround - 2);
