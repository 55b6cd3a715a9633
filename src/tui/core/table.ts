/**
 * Draws a table whose rows have a status icon, a name, and either metrics or the reason they are missing. It only reads
 * visible rows, so 250,000 rows cost the same as five.
 */
import type { Severity, ViewColumn } from '../../api/views/view-columns.ts';
import type { ViewRow } from '../../api/views/view-shapes.ts';
import { isNumeric, type TimeWriting, valueText } from './columns-format.ts';
import { isBar, type PlacedColumn, placeColumns } from './columns-layout.ts';
import type { Row } from './page.ts';
import { type Attr, type Canvas, inverted } from './screen/frame.ts';
import { drawMeter } from './screen/meter.ts';
import { clip, widthOf, wrap } from './screen/text.ts';
import type { Role, Theme } from './screen/theme.ts';
import { roleOfName } from './screen/theme.ts';

export interface Sort {
  readonly column: string;
  readonly descending: boolean;
}

export interface TableView {
  readonly columns: readonly ViewColumn[];
  /** Width of the widest value in each column, by id: see `contentWidths`. */
  readonly contents: Readonly<Record<string, number>>;
  readonly wide: boolean;
  readonly skip: number;
  readonly count: number;
  readonly top: number;
  /** Index of the cursor row, or -1 for no cursor. */
  readonly at: number;
  /** Undefined while the row is not loaded. */
  rowAt(place: number): Row | undefined;
  isMarked(key: string): boolean;
  /** Returns the severity for a row's status icon. If omitted, rows have no icon. */
  readonly severityOf?: ((row: ViewRow) => Severity | undefined) | undefined;
  /** Returns the text of the `why` column, or '' for none. Defaults to the row's own value. */
  readonly reasonOf?: ((row: ViewRow) => string) | undefined;
  /** If true, the selected row's reason is shown in full below the table when it is truncated. */
  readonly explains?: boolean | undefined;
  /** Keys of the rows whose state has just changed. */
  readonly changes?: ReadonlyMap<string, unknown> | undefined;
  readonly sort?: Sort | undefined;
}

export interface TableStyle extends TimeWriting {
  readonly theme: Theme;
}

/** Width of the cursor, the status icon and the mark indicator. */
const gutter = 3;

/** How many rows of the table fit on a canvas with this many rows. */
export const visibleRows = (rows: number): number => Math.max(1, rows - 1);

export function drawTable(canvas: Canvas, view: TableView, style: TableStyle): void {
  const columns = view.columns.filter(({ from = 0 }) => view.wide || canvas.columns >= from);
  const placed = placeColumns(columns, { ...view, columns: canvas.columns - gutter - 1 });
  drawTitles(canvas, { ...view, columns }, placed, style.theme);
  for (let y = 1; y < canvas.rows; y += 1) {
    const place = view.top + y - 1;
    if (place >= view.count) break;
    drawRow(canvas.within({ x: 0, y, columns: canvas.columns, rows: 1 }), view, placed, place, style);
  }
  if (view.explains === true) drawWholeReason(canvas, view, placed, style.theme);
}

const reasonRowsMax = 4;

/**
 * Draws the selected row's truncated reason at the bottom, since its end is often the useful part. It only covers other
 * rows in a tall list that continues below, and never the cursor.
 */
function drawWholeReason(
  canvas: Canvas,
  view: TableView,
  placed: readonly PlacedColumn[],
  theme: Theme,
): void {
  const row = view.rowAt(view.at);
  const severity = row && view.severityOf?.(row);
  if (row === undefined || (severity !== 'bad' && severity !== 'warn')) return;
  const reason = placedReason(view, row, placed, severity);
  if (reason === undefined || widthOf(reason.text) <= reason.columns) return;
  const lines = ['', ...wrap(`${row.key}: ${reason.text}`, canvas.columns - 2).slice(0, reasonRowsMax)];
  const top = canvas.rows - lines.length;
  const mayCover = view.count - view.top >= canvas.rows && lines.length * 4 <= canvas.rows;
  const lastKept = mayCover ? view.at : view.count - 1;
  if (top <= lastKept - view.top + 1) return;
  canvas.fill({ x: 0, y: top, columns: canvas.columns, rows: lines.length }, ' ', theme.attr('text'));
  for (const [y, line] of lines.entries()) canvas.text(1, top + y, line, theme.attr(severity));
}

function drawTitles(canvas: Canvas, view: TableView, placed: readonly PlacedColumn[], theme: Theme): void {
  const attr = theme.attr('header');
  if (view.wide && view.skip > 0) canvas.text(0, 0, '<', theme.attr('key'));
  for (const at of placed) {
    const { column, x, width } = at;
    const arrow = column.id === view.sort?.column ? sortArrow(view.sort, column, theme) : '';
    const title = clip(column.title, width, '');
    const indent = isNumeric(column.format) && !isBar(at) ? width - widthOf(title) : 0;
    const end = canvas.text(gutter + x + indent, 0, title, attr);
    canvas.link(gutter + x + indent, end, 0, { control: `sort ${column.id}` });
    // Every column is followed by a space, which fits the arrow.
    canvas.text(end, 0, arrow, theme.attr('key'));
  }
  const last = placed.at(-1)?.column;
  if (view.wide && last !== view.columns.at(-1)) canvas.text(canvas.columns - 1, 0, '>', theme.attr('key'));
}

/** Returns the sort arrow. It is inverted for ages, because the newest row has the smallest age. */
function sortArrow(sort: Sort, column: ViewColumn, { glyphs }: Theme): string {
  const rises = sort.descending === (column.format === 'age' && column.isMoment !== true);
  return rises ? glyphs.ascending : glyphs.descending;
}

function drawRow(
  canvas: Canvas,
  view: TableView,
  placed: readonly PlacedColumn[],
  place: number,
  style: TableStyle,
): void {
  const { theme } = style;
  const isCursor = place === view.at;
  const look = (role: Role): Attr => theme.attr(isCursor ? 'cursorRow' : role);
  if (isCursor) {
    canvas.fill({ x: 0, y: 0, columns: canvas.columns, rows: 1 }, ' ', look('text'));
    canvas.text(0, 0, '>', look('text'));
  }
  const row = view.rowAt(place);
  if (row === undefined) {
    canvas.text(gutter, 0, theme.glyphs.more, look('dim'));
    return;
  }
  const severity = view.severityOf?.(row);
  const isMarked = view.isMarked(row.key);
  if (severity !== undefined) {
    const attr = theme.attr(severity);
    // A warning or error icon keeps its colour in the selected row.
    canvas.text(
      1,
      0,
      theme.glyphs.severity[severity],
      isCursor && isTrouble(severity) ? inverted(attr) : look(severity),
    );
  }
  if (isMarked) canvas.text(2, 0, '*', look('marked'));
  const reason = placedReason(view, row, placed, severity);
  for (const [order, at] of placed.entries()) {
    if (reason !== undefined && order >= reason.from && order <= reason.to) continue;
    const percent = isBar(at) ? row.values[at.column.id] : undefined;
    if (typeof percent === 'number') {
      const meter = { x: gutter + at.x, columns: at.width, percent, role: row.meterRole };
      drawMeter(canvas, meter, { glyphs: theme.glyphs, attr: look });
      continue;
    }
    const hasChanged = order === 0 && view.changes?.has(row.key) === true;
    const role = order > 0 ? roleOf(at.column, row, severity) : isMarked ? 'marked' : nameRole(row, severity);
    const end = drawValue(canvas, row, at, style, look(hasChanged ? 'changed' : role));
    if (hasChanged) canvas.text(end, 0, '~', look('changed'));
  }
  if (row.guide) drawGuide(canvas, row.guide, theme, look('border'));
  if (reason === undefined) return;
  const text = clip(reason.text, reason.columns, theme.glyphs.more);
  canvas.text(gutter + reason.x, 0, text, look(isTrouble(severity) ? 'text' : 'dim'));
}

const asciiGuides: Readonly<Record<string, string>> = { '│': '|', '├': '|', '└': '`' };

function drawGuide(canvas: Canvas, guide: string, { glyphs }: Theme, attr: Attr): void {
  for (let x = 0; x < guide.length; x += 2) {
    const line = guide.charAt(x);
    canvas.cell(gutter + x, 0, glyphs.unicode ? line : (asciiGuides[line] ?? ' '), 1, attr);
  }
}

const isTrouble = (severity: Severity | undefined) => severity === 'bad' || severity === 'warn';

function nameRole({ role, values: { lrp, instance } }: Row, severity: Severity | undefined): Role {
  if (isTrouble(severity)) return severity;
  return role ?? (typeof lrp === 'string' && instance === undefined ? roleOfName(lrp) : 'text');
}

const secondaryColumns: ReadonlySet<string> = new Set(['on', 'zone', 'kind', 'pid', 'at', 'image']);

function roleOf(
  { format, id, alarm }: ViewColumn,
  { values }: ViewRow,
  severity: Severity | undefined,
): Role {
  if (format === 'state' && severity !== undefined) return severity;
  if (secondaryColumns.has(id)) return 'dim';
  const value = values[id];
  if (alarm === undefined || typeof value !== 'number') return 'text';
  const { warn, bad = Number.POSITIVE_INFINITY } = alarm;
  return value >= bad ? 'bad' : value >= warn ? 'warn' : 'text';
}

interface PlacedReason {
  readonly text: string;
  /** The first and the last column that the reason covers. */
  readonly from: number;
  readonly to: number;
  readonly x: number;
  readonly columns: number;
}

/** Positions the reason in its column, extending it over the metrics if they are missing or the row has failed. */
function placedReason(
  view: TableView,
  row: ViewRow,
  placed: readonly PlacedColumn[],
  severity: Severity | undefined,
): PlacedReason | undefined {
  const to = placed.findIndex(({ column }) => column.id === 'why');
  const own = placed[to];
  if (own === undefined) return undefined;
  const text = view.reasonOf?.(row) ?? String(row.values['why'] ?? '');
  const first = placed.findIndex(({ column }) => givesWay(column));
  const metrics = first < 0 ? [] : placed.slice(first, to);
  const isUnknown = metrics.every(({ column }) => !givesWay(column) || row.values[column.id] == null);
  // Keep a host's bars, because its load is often the cause.
  const isReplaced = isUnknown || (severity === 'bad' && !metrics.some(({ column }) => column.bar === true));
  const from = text !== '' && metrics.length > 0 && isReplaced ? first : to;
  const before = placed[from - 1];
  const x = from === to || before === undefined ? own.x : before.x + before.width + 2;
  return { text, from, to, x, columns: own.x + own.width - x };
}

const isFigure = ({ format }: ViewColumn): boolean => format === 'percent' || format === 'mb';

const givesWay = (column: ViewColumn): boolean => isFigure(column) || column.givesWay === true;

/** Draws a value and returns the column after it. */
function drawValue(canvas: Canvas, row: ViewRow, at: PlacedColumn, style: TableStyle, attr: Attr): number {
  const { column, x, width } = at;
  const whole = valueText(row.values, column, style);
  const text = clip(whole, width, style.theme.glyphs.more);
  const indent = isNumeric(column.format) ? width - widthOf(text) : 0;
  return canvas.text(gutter + x + indent, 0, text, attr);
}

/**
 * The width of the widest value in each column. It never shrinks below `before`, so that columns stay where they are
 * during scrolling.
 */
export function contentWidths(
  columns: readonly ViewColumn[],
  rows: readonly ViewRow[],
  before: Readonly<Record<string, number>>,
  time: TimeWriting,
): Readonly<Record<string, number>> {
  const widths: Record<string, number> = { ...before };
  for (const column of columns) {
    const [, max] = column.width;
    // An age gets longer without new data, so its column always has the full width.
    let widest = column.format === 'age' ? max : (widths[column.id] ?? 0);
    for (const row of rows) {
      if (widest >= max) break;
      widest = Math.max(widest, widthOf(valueText(row.values, column, time).slice(0, 2 * max)));
    }
    widths[column.id] = widest;
  }
  return widths;
}

/** A column for a table whose rows do not come from a server. */
export const localColumn = (
  id: string,
  title: string,
  priority: number,
  width: readonly [number, number],
  format: ViewColumn['format'] = 'text',
): ViewColumn => ({ id, title, format, priority, width });
