/** Draws a line chart, area chart or sparkline with the latest value, depending on the terminal and available space. */
import { type ContainerSample, statsIntervalMs } from '../../api/cells/stats-shapes.ts';
import { formatBytes } from '../../base/core/text.ts';
import type { DrawContext } from './page.ts';
import type { Canvas } from './screen/frame.ts';
import { clip, fit, widthOf } from './screen/text.ts';
import type { Role, Theme } from './screen/theme.ts';

interface Area {
  /** The values to plot, oldest first. */
  readonly values: readonly number[];
  readonly role: Role;
  /** The top of the scale. Defaults to the largest value. */
  readonly max?: number | undefined;
  readonly format: (value: number) => string;
}

/** Draws an area chart with the latest value on the right. Draws nothing if the canvas is too small. */
export function drawArea(canvas: Canvas, { values, role, max, format }: Area, theme: Theme): void {
  const top = Math.max(max ?? 0, max === undefined ? Math.max(0, ...values) : 0);
  const label = fit(top > 0 ? format(top) : '', 8, 'end');
  const from = widthOf(label) + 1;
  const columns = canvas.columns - from;
  if (columns < 4 || canvas.rows < 1) return;
  canvas.text(0, 0, label, theme.attr('dim'));
  canvas.text(0, canvas.rows - 1, fit('0', 8, 'end'), theme.attr('dim'));
  const { vertical } = theme.glyphs;
  for (let y = 0; y < canvas.rows; y += 1) canvas.text(from - 1, y, vertical, theme.attr('border'));
  fillArea(canvas.within({ x: from, y: 0, columns, rows: canvas.rows }), values, top, role, theme);
}

/** Draws one column for each value, without a scale. */
export function fillArea(
  canvas: Canvas,
  values: readonly number[],
  top: number,
  role: Role,
  theme: Theme,
): void {
  const { columns } = canvas;
  const { levels } = theme.glyphs;
  const shown = values.slice(-columns);
  const steps = levels.length - 1;
  for (const [at, value] of shown.entries()) {
    const part = top > 0 && Number.isFinite(value) ? Math.min(1, Math.max(0, value / top)) : 0;
    const units = value > 0 ? Math.max(1, Math.round(part * canvas.rows * steps)) : 0;
    const x = columns - shown.length + at;
    for (let row = 0; row < canvas.rows; row += 1) {
      const level = Math.min(steps, Math.max(0, units - row * steps));
      if (level > 0) canvas.cell(x, canvas.rows - 1 - row, levels[level] ?? ' ', 1, theme.attr(role));
    }
  }
}

interface ChartSeries {
  readonly name: string;
  /** The values to plot, oldest first. */
  readonly values: readonly number[];
  readonly colour: 1 | 2 | 3 | 4;
}

interface Chart {
  readonly title: string;
  readonly series: readonly ChartSeries[];
  /** The top of the scale. If absent, the scale fits the values. */
  readonly max?: number | undefined;
  readonly format: (value: number) => string;
}

/** Below this height, a line chart is less informative than a sparkline. */
const lineRowsMin = 7;
const lineColumnsMin = 36;

/** The minimum height per series for an area chart: a title and three rows. */
const areaRowsMin = 4;

function drawChart(canvas: Canvas, chart: Chart, context: DrawContext): void {
  if (canvas.rows < 1 || canvas.columns < 1) return;
  // Only lines can show two series in one chart. A single series is easier to read when filled.
  if (chart.series.length > 1 && drawLines(canvas, chart, context)) return;
  if (canvas.rows >= areaRowsMin * chart.series.length && canvas.columns >= lineColumnsMin)
    drawAreas(canvas, chart, context.theme);
  else drawSparklines(canvas, chart, context.theme);
}

/** Returns false if the terminal does not support line charts or the canvas is too small. */
function drawLines(canvas: Canvas, chart: Chart, { theme, charts }: DrawContext): boolean {
  if (charts === undefined || canvas.rows < lineRowsMin || canvas.columns < lineColumnsMin) return false;
  const count = Math.max(0, ...chart.series.map(({ values }) => values.length));
  const below = canvas.within({ x: 0, y: 1, columns: canvas.columns, rows: canvas.rows - 1 });
  const line = {
    title: chart.title,
    series: chart.series,
    from: `-${Math.round((count * statsIntervalMs) / 1_000)}s`,
    to: 'now',
    max: chart.max,
    format: chart.format,
  };
  const drawn = charts.line(below, line, theme);
  if (drawn) drawTitle(canvas, chart, theme);
  return drawn;
}

/** Stacks the area charts, each titled with its name and latest value. */
function drawAreas(canvas: Canvas, chart: Chart, theme: Theme): void {
  const rows = Math.floor(canvas.rows / chart.series.length);
  for (const [at, series] of chart.series.entries()) {
    const area = canvas.within({ x: 0, y: at * rows, columns: canvas.columns, rows });
    drawTitle(area, { ...chart, series: [series] }, theme);
    const below = area.within({ x: 0, y: 1, columns: area.columns, rows: rows - 2 });
    drawArea(below, { ...series, role: roleOf(series.colour), max: chart.max, format: chart.format }, theme);
  }
}

/** Shows the newest value of each series in the colour of its line. So the chart needs no legend. */
function drawTitle(canvas: Canvas, { title, series, format }: Chart, theme: Theme): void {
  let x = canvas.text(0, 0, `${title} `, theme.attr('strong'));
  for (const { name, values, colour } of series)
    x = canvas.text(x, 0, `${name} ${format(values.at(-1) ?? 0)}  `.trimStart(), theme.attr(roleOf(colour)));
}

const roleOf = (colour: 1 | 2 | 3 | 4): Role => `chart${colour}`;

function drawSparklines(canvas: Canvas, { title, series, max, format }: Chart, theme: Theme): void {
  const label = Math.min(18, Math.floor(canvas.columns / 3));
  for (const [at, { name, values, colour }] of series.entries()) {
    if (at >= canvas.rows) return;
    const value = format(values.at(-1) ?? 0);
    const text = series.length === 1 ? title : `${title} ${name}`;
    canvas.text(0, at, fit(clip(text, label - 1, theme.glyphs.more), label), theme.attr('strong'));
    canvas.text(label, at, fit(value, 9, 'end'), theme.attr(roleOf(colour)));
    const room = canvas.columns - label - 10;
    if (room > 3)
      canvas.text(label + 10, at, sparkline(values, room, theme, max), theme.attr(roleOf(colour)));
  }
}

/** One character for each value. The newest is at the right. */
export function sparkline(values: readonly number[], columns: number, theme: Theme, max?: number): string {
  const { levels } = theme.glyphs;
  const shown = values.slice(-columns);
  const top = max ?? Math.max(...shown, 0);
  const marks = shown.map((value) => {
    if (top <= 0 || value <= 0) return levels[0] ?? ' ';
    // A value above zero always gets at least the lowest level.
    const level = Math.max(1, Math.min(levels.length - 1, Math.round((value / top) * (levels.length - 1))));
    return levels[level] ?? ' ';
  });
  return marks.join('').padStart(columns);
}

/** Draws a bar `columns` cells wide: `████░░░░`. */
export function bar(part: number, columns: number, { glyphs }: Theme): string {
  const share = Math.max(0, Math.min(1, Number.isFinite(part) ? part : 0));
  const full = share > 0 ? Math.max(1, Math.round(share * columns)) : 0;
  return glyphs.full.repeat(full) + glyphs.empty.repeat(columns - full);
}

export const formatRate = (bytesPerS: number): string => `${formatBytes(bytesPerS)}/s`;
export const formatPercent = (percent: number): string =>
  `${percent < 10 ? percent.toFixed(1) : Math.round(percent)}%`;

/** One measurement of all containers of an instance. */
type Measure = Pick<
  ContainerSample,
  'cpuPercent' | 'memoryBytes' | 'rxBytesPerS' | 'txBytesPerS' | 'diskReadBytesPerS' | 'diskWriteBytesPerS'
>;

/** Charts of CPU, memory, network and disk. Without a limit, the scale follows the values. */
export function chartsOf(history: readonly Measure[], memoryLimit: number | undefined): readonly Chart[] {
  const line = (name: string, measure: keyof Measure, colour: ChartSeries['colour']): ChartSeries => ({
    name,
    values: history.map((one) => one[measure]),
    colour,
  });
  const disk = [line('read', 'diskReadBytesPerS', 3), line('write', 'diskWriteBytesPerS', 4)];
  return [
    { title: 'CPU', format: formatPercent, series: [line('', 'cpuPercent', 1)] },
    { title: 'memory', max: memoryLimit, format: formatBytes, series: [line('', 'memoryBytes', 2)] },
    {
      title: 'net',
      format: formatRate,
      series: [line('in', 'rxBytesPerS', 3), line('out', 'txBytesPerS', 4)],
    },
    { title: 'disk', format: formatRate, series: disk },
  ];
}

/** Each series of `chartsOf` needs one row as a sparkline. */
export const sparkRows = 6;

/** Stacks the charts. On a short canvas, each series gets one row. */
export function drawCharts(canvas: Canvas, charts: readonly Chart[], context: DrawContext): void {
  let y = 0;
  for (const chart of charts) {
    const rows = canvas.rows <= sparkRows ? chart.series.length : Math.floor(canvas.rows / charts.length);
    drawChart(canvas.within({ x: 0, y, columns: canvas.columns, rows }), chart, context);
    y += rows;
  }
}
