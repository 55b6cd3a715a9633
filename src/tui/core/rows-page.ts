/** A page with a table whose rows it makes itself from the answers of the API, with lines of text above and below. */

import type { Severity, ViewColumn } from '../../api/views/view-columns.ts';
import type { ViewRow } from '../../api/views/view-shapes.ts';
import type { ErrorBody } from '../../base/core/errors.ts';
import { type ActionId, moving } from './actions.ts';
import type { CallEffect, DrawContext, Effect, Page, PageContext, PageEvent, Turn, Want } from './page.ts';
import type { Canvas } from './screen/frame.ts';
import { clip, wrap } from './screen/text.ts';
import { asciiGlyphs, type Glyphs } from './screen/theme.ts';
import { type PageKind, problemText } from './subject.ts';
import { visibleRows } from './table.ts';
import {
  drawLocal,
  type LocalTable,
  localCursor,
  localMoved,
  localPlace,
  localTable,
  withRows,
} from './table-local.ts';
import type { TextLine } from './text-line.ts';
import { waitingText } from './waiting.ts';

export interface Row extends ViewRow {
  readonly severity?: Severity | undefined;
  /** The lines below the table while the cursor is on this row. */
  details?(): readonly TextLine[];
  /** What keys do on this row. */
  readonly keys?: Keys;
}

/** A text says why the key does nothing here. Such a key has no hint. */
export type Keys = Readonly<Partial<Record<ActionId, (() => readonly Effect[]) | string>>>;

export interface Content {
  readonly above?: readonly TextLine[];
  readonly columns: readonly ViewColumn[];
  readonly rows: readonly Row[];
  /** What the page says while it has no row. */
  readonly none: string;
  /** What keys do on every row. */
  readonly keys?: Keys;
}

export interface RowsContext extends PageContext {
  readonly glyphs: Glyphs;
  /** The answer to the last call of `more`; absent while it is on its way. */
  readonly more?: { readonly value: unknown } | { readonly error: ErrorBody } | undefined;
}

/** `T` is the answer of `want`. */
export interface RowsSpec<T> extends Pick<Page, 'crumb' | 'title' | 'hintWords' | 'noFilter'> {
  readonly kind: PageKind;
  readonly want: Want;
  /** What a server does not know if it lacks the route. Absent: the route is about one thing, which may be gone. */
  readonly newIn?: string;
  /** A call that costs too much to repeat. It is made once for each id. */
  more?(answer: T): CallEffect | undefined;
  /** In the order of the hints. */
  readonly actions: readonly ActionId[];
  /** How many lines the details may take on a small screen. */
  readonly detailRows: number;
  content(answer: T, context: RowsContext): Content;
  readonly command: string;
}

interface State<T> {
  readonly table: LocalTable;
  readonly answer?: T | undefined;
  readonly error?: ErrorBody | undefined;
  readonly moreId?: string | undefined;
  readonly more?: RowsContext['more'];
  /** What the keys do now. */
  readonly keys: Keys;
}

export const rowsPage = <T>(spec: RowsSpec<T>, filter = ''): Page =>
  pageOf(spec, { table: { ...localTable([]), filter }, keys: {} });

export const opens = (page: () => Page) => (): readonly Effect[] => [{ do: 'open', page: page() }];
export const asks = (dialog: () => Page) => (): readonly Effect[] => [{ do: 'dialog', dialog: dialog() }];
export const copies = (text: string) => (): readonly Effect[] => [{ do: 'copy', text, what: text }];

const ranks: Readonly<Partial<Record<Severity, number>>> = { bad: 0, warn: 1 };
/** For a stable sort. */
export const brokenFirst = (a: Pick<Row, 'severity'>, b: Pick<Row, 'severity'>): number =>
  (ranks[a.severity ?? 'ok'] ?? 2) - (ranks[b.severity ?? 'ok'] ?? 2);

function pageOf<T>(spec: RowsSpec<T>, state: State<T>): Page {
  const { kind, crumb, title, hintWords, noFilter } = spec;
  const { table, keys } = state;
  return {
    kind,
    crumb,
    title,
    hintWords,
    noFilter,
    filter: table.filter,
    place: (context) => localPlace(table, { rows: laidOut(spec, state, context).tableRows }),
    typing: false,
    wants: [spec.want],
    actions: () => [...spec.actions, 'copy', 'escape', ...moving],
    quiet: spec.actions.filter((action) => typeof keys[action] !== 'function'),
    on: (event, context) => turnOf(spec, state, event, context),
    draw: (canvas, context) => draw(spec, state, canvas, context),
    command: () => spec.command,
    lines: (context) => {
      const { above, table: shown, none } = laidOut(spec, state, context);
      const line = ({ values }: ViewRow) => shown.columns.map(({ id }) => values[id] ?? '-').join('  ');
      const titles = shown.columns.map((column) => column.title).join('  ');
      return [
        ...above.map(({ text }) => text),
        ...(shown.all.length === 0 ? [none] : [titles, ...shown.rows.map(line)]),
      ];
    },
    names: () => table.all.map(({ key }) => key),
  };
}

function problemOf({ newIn }: Pick<RowsSpec<unknown>, 'newIn'>, error: ErrorBody): string {
  if (error.code !== 'ResourceNotFound' || newIn === undefined) return problemText(error);
  return `The server has an older release, which does not know ${newIn}. To upgrade it: skep upgrade`;
}

/** Longer texts get less than half of the page. */
function wrapped(lines: readonly TextLine[], columns: number, most: number): readonly TextLine[] {
  const all = lines.flatMap((line) =>
    line.table === true ? [line] : wrap(line.text, columns - 2).map((text) => ({ ...line, text })),
  );
  if (all.length <= most) return all;
  return most < 2
    ? all.slice(0, most)
    : [...all.slice(0, most - 1), { text: `${all.length - most + 1} more lines`, role: 'dim' }];
}

/** The rows are made anew each time, because they hold ages. */
function laidOut<T>(spec: RowsSpec<T>, state: State<T>, context: PageContext, glyphs = asciiGlyphs) {
  const { answer, error, more } = state;
  const { columns, rows } = context.size;
  const problem = error && problemOf(spec, error);
  const content: Content =
    answer === undefined
      ? { columns: [], rows: [], none: problem ?? waitingText(context, spec.title) }
      : spec.content(answer, { ...context, glyphs, more });
  const old: TextLine[] = answer && problem ? [{ text: `this may be old: ${problem}`, role: 'bad' }] : [];
  const texts = wrapped(
    [...old, ...(content.above ?? [])],
    columns,
    rows - Math.min(content.rows.length + 2, Math.ceil(rows / 3)),
  );
  const above = texts.length === 0 ? [] : [...texts, { text: '' }];
  const room = rows - above.length;
  const kept = Math.min(spec.detailRows + Math.max(0, Math.floor((rows - 24) / 4)), Math.floor(room / 3));
  const tableRows = Math.min(content.rows.length + 1, room - (spec.detailRows === 0 ? 0 : kept + 1));
  const table = withRows({ ...state.table, columns: content.columns }, content.rows, visibleRows(tableRows));
  const row: Row | undefined = localCursor(table);
  const keys = { ...content.keys, ...row?.keys };
  return { above, table, tableRows, row, keys, none: content.none };
}

function turnOf<T>(spec: RowsSpec<T>, before: State<T>, event: PageEvent, context: PageContext): Turn {
  const state = { ...before, ...changeOf(spec, before, event, context) };
  const { table, keys } = laidOut(spec, state, context);
  const more = state.answer === undefined ? undefined : spec.more?.(state.answer);
  const isNew = more !== undefined && more.id !== state.moreId;
  return {
    page: pageOf(spec, { ...state, table, keys, ...(isNew && { moreId: more.id }) }),
    effects: [
      ...(isNew ? [more] : []),
      ...(event.kind === 'action' ? effectsOf(before, keys, event.action) : []),
    ],
  };
}

function changeOf<T>(
  spec: RowsSpec<T>,
  state: State<T>,
  event: PageEvent,
  context: PageContext,
): Partial<State<T>> {
  const { table } = state;
  switch (event.kind) {
    case 'data': {
      const { data } = event;
      // The client does not check answers. routes.ts says what each route returns.
      if (data.kind === 'answer') return { answer: data.value as T, error: undefined };
      if (data.kind !== 'broken') return {};
      return { error: data.error, ...(data.error.code === 'ResourceNotFound' && { answer: undefined }) };
    }
    case 'answer':
    case 'failed':
      return event.id === state.moreId ? { more: event } : {};
    case 'filter':
      return { table: { ...table, filter: event.text } };
    case 'action':
      if (event.action === 'escape') return { table: { ...table, filter: '' } };
      return { table: localMoved(table, event.action, visibleRows(laidOut(spec, state, context).tableRows)) };
    default:
      return {};
  }
}

function effectsOf({ table }: State<unknown>, keys: Keys, action: ActionId): readonly Effect[] {
  if (action === 'escape') return table.filter === '' ? [{ do: 'back' }] : [];
  const does = keys[action];
  return typeof does === 'string' ? [{ do: 'flash', level: 'warn', text: does }] : (does?.() ?? []);
}

function draw<T>(spec: RowsSpec<T>, state: State<T>, canvas: Canvas, context: DrawContext): void {
  const { theme, settings } = context;
  const { columns, rows } = canvas;
  const now = context.now + context.skewMs;
  const { above, table, tableRows, row, none } = laidOut(spec, state, { ...context, now }, theme.glyphs);
  const write = (top: number, lines: readonly TextLine[]): void => {
    for (const [at, { text, role = 'text' }] of lines.entries())
      canvas.text(1, top + at, clip(text, columns - 2, theme.glyphs.more), theme.attr(role));
  };
  write(0, above);
  if (table.all.length === 0) {
    write(
      Math.max(1, above.length),
      wrapped([{ text: none, role: state.error ? 'warn' : 'dim' }], columns, rows),
    );
    return;
  }
  const area = canvas.within({ x: 0, y: above.length, columns, rows: tableRows });
  drawLocal(area, table, { theme, now, times: settings.times }, { severityOf: (one: Row) => one.severity });
  const below = above.length + tableRows + 1;
  write(below, wrapped(row?.details?.() ?? [], columns, Math.max(0, rows - below)));
}
