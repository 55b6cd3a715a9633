/** Draws stacked history charts with a shared time axis and event markers. */
import { type Mark, type MetricHistory, minuteMs } from '../../../api/metrics/history-shapes.ts';
import { formatClock, formatTime } from '../columns-format.ts';
import type { DrawContext, PageContext } from '../page.ts';
import type { Canvas } from '../screen/frame.ts';
import { clip, fit } from '../screen/text.ts';
import type { Role, Theme } from '../screen/theme.ts';
import type { TextLine } from '../text-line.ts';
import { type MetricChart, stepsOf } from './metric-charts.ts';

/** Width of the y-axis and its labels. */
export const labelColumns = 7;

export interface Picture {
  readonly history: MetricHistory;
  readonly charts: readonly MetricChart[];
  /** The selected step, whose values appear in the titles. */
  readonly step: number;
  /** Notes about missing data. */
  readonly notes: readonly TextLine[];
}

const markKinds: readonly { readonly kind: string; readonly sign: string; readonly role: Role }[] = [
  { kind: 'update', sign: 'U', role: 'strong' },
  { kind: 'crash', sign: 'C', role: 'bad' },
  { kind: 'lost', sign: 'L', role: 'bad' },
];

export const stepOf = ({ since, stepMs }: MetricHistory, at: number): number =>
  Math.floor((at - since) / stepMs);

/** Formats a time to the minute, such as `11-21 03:12`. */
export const minuteText = (at: number, { settings }: PageContext): string =>
  formatTime(at, settings.times).replace(/:\d\d(Z?)$/, '$1');

export const markLine = ({ at, text }: Mark, context: PageContext): string =>
  `${minuteText(at, context)}  ${text}`;

/** Maps steps to columns. If they do not all fit, the oldest fall left of the axis and are not drawn. */
interface Axis {
  readonly width: number;
  xOf(step: number): number;
}

function axisOf(steps: number, columns: number): Axis {
  const room = columns - labelColumns;
  const width = Math.max(1, Math.floor(room / steps));
  return { width, xOf: (step) => labelColumns + Math.min(0, room - steps) + step * width };
}

export function drawMetrics(canvas: Canvas, picture: Picture, context: DrawContext): void {
  const { history, charts, step, notes } = picture;
  const { theme } = context;
  const axis = axisOf(stepsOf(history), canvas.columns);
  const kinds = markKinds.filter(({ kind }) => history.marks.some((mark) => mark.kind === kind));
  const below = [...markLines(picture, kinds.length, context), ...notes];
  const rows = Math.max(1, Math.floor((canvas.rows - 1 - kinds.length - below.length) / charts.length));
  const marked = new Set(history.marks.map(({ at }) => stepOf(history, at)));
  for (const [place, chart] of charts.entries()) {
    const area = canvas.within({ x: 0, y: place * rows, columns: canvas.columns, rows });
    drawTitle(area, chart, step, theme);
    drawBars(area.within({ x: 0, y: 1, columns: area.columns, rows: rows - 1 }), chart, axis, marked, theme);
  }
  let y = rows * charts.length;
  drawTimes(canvas.within({ x: 0, y, columns: canvas.columns, rows: 1 }), picture, axis, context);
  for (const { kind, sign, role } of kinds) {
    y += 1;
    canvas.text(0, y, fit(kind, labelColumns - 1, 'end'), theme.attr(role));
    for (const mark of history.marks.filter((one) => one.kind === kind)) {
      const x = axis.xOf(stepOf(history, mark.at));
      if (x >= labelColumns) canvas.text(x, y, sign, theme.attr(role));
    }
  }
  for (const [line, { text, role = 'text' }] of below.entries())
    canvas.text(0, y + 1 + line, clip(text, canvas.columns, theme.glyphs.more), theme.attr(role));
}

/**
 * Lists the latest markers up to the selected step. The line count is fixed, so the charts do not shift as the cursor
 * moves.
 */
function markLines({ history, step }: Picture, kinds: number, context: PageContext): TextLine[] {
  const count = Math.min(kinds, context.size.rows < 30 ? 2 : 3);
  const earlier = history.marks.filter(({ at }) => stepOf(history, at) <= step);
  return Array.from({ length: count }, (_, line) => {
    const mark = earlier.slice(-count)[line];
    if (mark === undefined) return { text: '' };
    return { text: markLine(mark, context), role: stepOf(history, mark.at) === step ? 'strong' : 'dim' };
  });
}

export function valueText(chart: MetricChart, step: number): string {
  const value = chart.values[step];
  return value === undefined ? '-' : `${chart.format(value)} ${chart.more?.(step) ?? ''}`.trimEnd();
}

function drawTitle(canvas: Canvas, chart: MetricChart, step: number, theme: Theme): void {
  let x = canvas.text(0, 0, `${chart.title} `, theme.attr('strong'));
  x = canvas.text(x, 0, valueText(chart, step), theme.attr(chart.role));
  const highest = Math.max(0, ...chart.values.map((value) => value ?? 0));
  canvas.text(x + 3, 0, `max ${chart.format(highest)}`, theme.attr('dim'));
}

/** Draws the bars: blank for missing data, a flat line for zero, and a dotted line above each marker. */
function drawBars(
  canvas: Canvas,
  chart: MetricChart,
  axis: Axis,
  marked: ReadonlySet<number>,
  theme: Theme,
): void {
  const { levels, vertical } = theme.glyphs;
  const [full, bottom] = [levels.length - 1, canvas.rows - 1];
  canvas.text(0, 0, fit(chart.format(chart.top), labelColumns - 1, 'end'), theme.attr('dim'));
  for (let y = 0; y <= bottom; y++) canvas.text(labelColumns - 1, y, vertical, theme.attr('border'));
  for (const [step, value] of chart.values.entries()) {
    const x = axis.xOf(step);
    if (x < labelColumns) continue;
    const units = value ? Math.max(1, Math.round((value / chart.top) * canvas.rows * full)) : 0;
    for (let y = 0; y <= bottom; y++) {
      const level = Math.min(full, units - (bottom - y) * full);
      if (level > 0) canvas.text(x, y, (levels[level] ?? ' ').repeat(axis.width), theme.attr(chart.role));
      else if (y === bottom && value === 0) canvas.text(x, y, '_'.repeat(axis.width), theme.attr('dim'));
      else if (marked.has(step)) canvas.text(x, y, ':', theme.attr('dim'));
    }
  }
}

/** Draws the time labels, each starting at its step. The `^` cursor hides any label it would overlap. */
function drawTimes(canvas: Canvas, { history, step }: Picture, axis: Axis, context: DrawContext): void {
  const { theme, settings } = context;
  const { since, until, stepMs } = history;
  const isDays = until - since > 2 * 1_440 * minuteMs;
  const cursor = axis.xOf(step);
  const every = Math.ceil(12 / axis.width);
  for (let at = 0; at < stepsOf(history); at += every) {
    const [x, time] = [axis.xOf(at), since + at * stepMs];
    const text = isDays ? minuteText(time, context).slice(0, 5) : formatClock(time, settings.times);
    const isFree = cursor < x - 1 || cursor > x + text.length;
    if (isFree && x >= labelColumns && x + text.length <= canvas.columns)
      canvas.text(x, 0, text, theme.attr('dim'));
  }
  if (cursor >= labelColumns) canvas.text(cursor, 0, '^', theme.attr('key'));
}
