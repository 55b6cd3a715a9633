/** Current and recent resource usage per instance, highest first. All charts share a scale, so outliers stand out. */

import {
  type UsageQuery,
  type UsageRow,
  usageEveryMs,
  usageValuesMax,
} from '../../../api/cells/usage-shapes.ts';
import type { RouteOutput } from '../../../api/endpoints.ts';
import { formatMb } from '../../../base/core/text.ts';
import type { Subject, Target } from '../actions/subject.ts';
import { sparkline } from '../chart.ts';
import type { Facts } from '../facts.ts';
import { type DrawContext, poll } from '../page.ts';
import type { Canvas } from '../screen/frame.ts';
import { clip, fit, widthOf } from '../screen/text.ts';
import type { Part } from './part.ts';

/** From this percentage of its memory limit on, an instance may soon be killed. */
const memoryWarn = 90;
/** The lowest y-axis maximum, in percent, which keeps noise from looking like load. */
const cpuTop = 10;
const spanMs = usageValuesMax * usageEveryMs;
const chartMin = 10;
const nameMax = 32;

export function usagePart({ subject }: Target): Part {
  return {
    wants: [poll('usage', 'getUsage', { query: queryOf(subject) }, usageEveryMs)],
    draw: (canvas, facts, context) => drawUsage(canvas, usageOf(facts), subject, context),
  };
}

function queryOf(subject: Subject): UsageQuery {
  switch (subject.kind) {
    case 'cell':
      return { cell: subject.id };
    case 'lrp':
      return { guid: subject.guid };
    case 'instance':
      return { guid: subject.guid, index: subject.index };
    case 'task':
      return { task: subject.guid };
  }
}

type Usage = RouteOutput<'getUsage'>;

const usageOf = ({ answers }: Facts): Usage | undefined => answers['usage'] as Usage | undefined;

interface Columns {
  readonly name: number;
  readonly cell: number;
  /** Width of each chart; 0 when there is no room. */
  readonly cpuChart: number;
  readonly memoryChart: number;
}

/** Width of the fixed columns: the status icon, numbers and gaps, as in ` ✓ `, ` CPU% `, ` MEM MEM%`. */
const fixedColumns = 3 + 2 + 8 + 14;

function columnsOf(columns: number, rows: readonly UsageRow[], names: readonly string[]): Columns {
  const widest = (texts: readonly string[]): number =>
    Math.min(nameMax, Math.max(4, ...texts.map((text) => widthOf(text))));
  const [name, cell] = [widest(names), widest(rows.map((row) => row.cell))];
  const left = columns - fixedColumns - name - cell - 1;
  const both = Math.min(usageValuesMax, Math.floor((left - 2) / 2));
  if (both >= 2 * chartMin) return { name, cell, cpuChart: both, memoryChart: both };
  return { name, cell, cpuChart: left < chartMin ? 0 : Math.min(usageValuesMax, left), memoryChart: 0 };
}

function drawUsage(canvas: Canvas, usage: Usage | undefined, subject: Subject, context: DrawContext): number {
  const { theme } = context;
  if (usage === undefined || usage.rows.length === 0) {
    const text = usage === undefined ? 'querying hosts' : (problemText(usage) ?? 'no metrics yet');
    canvas.text(1, 0, clip(text, canvas.columns - 2, theme.glyphs.more), theme.attr('dim'));
    return 1;
  }
  const { rows } = usage;
  const names = rows.map(({ name }) => shortName(name, subject));
  const columns = columnsOf(canvas.columns, rows, names);
  drawTitles(canvas, columns, context);
  const scale = scaleOf(rows);
  const room = canvas.rows - 1;
  for (const [at, row] of rows.slice(0, room).entries()) {
    const line = canvas.within({ x: 0, y: at + 1, columns: canvas.columns, rows: 1 });
    drawRow(line, row, { name: names[at] ?? '', columns, scale }, context);
  }
  const problem = problemText(usage);
  if (problem === undefined || rows.length >= room) return Math.min(rows.length, room) + 1;
  canvas.text(3, rows.length + 1, clip(problem, canvas.columns - 4, theme.glyphs.more), theme.attr('warn'));
  return rows.length + 2;
}

const problemText = ({ problems: [first] }: Usage): string | undefined =>
  first === undefined ? undefined : `no metrics from ${first.cell}: ${first.reason}`;

/** Shortens the name to `/0` when all rows belong to one LRP. */
const shortName = (name: string, { kind }: Subject): string =>
  kind === 'lrp' ? name.slice(name.lastIndexOf('/')) : name;

function drawTitles(
  canvas: Canvas,
  { name, cell, cpuChart, memoryChart }: Columns,
  { theme }: DrawContext,
): void {
  const chart = (columns: number): string => (columns === 0 ? '' : `  ${fit('LAST 15 MIN', columns)}`);
  const titles = `${fit('INST', name)}  ${fit('CELL', cell)}  CPU%${chart(cpuChart)}    MEM  MEM%${chart(memoryChart)}`;
  canvas.text(3, 0, titles, theme.attr('header'));
}

interface Scale {
  readonly newestAt: number;
  readonly cpu: number;
  /** The top of the memory scale for instances without a limit, in MiB. */
  readonly memoryMb: number;
}

function scaleOf(rows: readonly UsageRow[]): Scale {
  const most = (all: readonly (number | null)[]): number =>
    all.reduce<number>((max, value) => Math.max(max, value ?? 0), 0);
  return {
    newestAt: Math.max(...rows.map(({ at }) => at)),
    cpu: Math.max(cpuTop, ...rows.map(({ cpuPercent }) => most(cpuPercent))),
    memoryMb: Math.max(...rows.map(({ memoryMb, memoryLimitMb }) => memoryLimitMb ?? most(memoryMb))),
  };
}

interface RowLook {
  readonly name: string;
  readonly columns: Columns;
  readonly scale: Scale;
}

function drawRow(
  canvas: Canvas,
  row: UsageRow,
  { name, columns, scale }: RowLook,
  context: DrawContext,
): void {
  const { theme } = context;
  const { glyphs } = theme;
  const [cpu, memory] = [row.cpuPercent.at(-1) ?? undefined, row.memoryMb.at(-1) ?? undefined];
  const limit = row.memoryLimitMb;
  const percent =
    memory === undefined || limit === undefined ? undefined : Math.round((100 * memory) / limit);
  const severity = (percent ?? 0) >= memoryWarn ? 'warn' : 'ok';
  const chart = (values: readonly (number | null)[], width: number, top: number): string =>
    width === 0 ? '' : `  ${sparkline(historyOf({ ...row, values }, width, scale), width, theme, top)}`;
  if (severity !== 'ok' || context.connection?.state !== 'lost')
    canvas.text(1, 0, glyphs.severity[severity], theme.attr(severity));
  const number = (value: number | undefined) =>
    `  ${fit(value === undefined ? '-' : String(Math.round(value)), 4, 'end')}`;
  const pieces = [
    [fit(name, columns.name, 'start', glyphs.more), 'text'],
    [`  ${fit(row.cell, columns.cell, 'start', glyphs.more)}`, 'dim'],
    [number(cpu), 'text'],
    [chart(row.cpuPercent, columns.cpuChart, scale.cpu), 'chart1'],
    [`  ${fit(memory === undefined ? '-' : formatMb(memory), 5, 'end')}`, 'text'],
    [number(percent), severity === 'ok' ? 'text' : severity],
    [chart(row.memoryMb, columns.memoryChart, limit ?? scale.memoryMb), 'chart2'],
  ] as const;

  let x = 3;
  for (const [text, role] of pieces) x = canvas.text(x, 0, text, theme.attr(role));
}

/** One value for each column. All charts end at the same moment. Without a measurement, the value is 0. */
export function historyOf(
  { at, everyMs, values }: Pick<UsageRow, 'at' | 'everyMs'> & { readonly values: readonly (number | null)[] },
  columns: number,
  { newestAt }: Pick<Scale, 'newestAt'>,
): readonly number[] {
  const sums = Array.from({ length: columns }, () => 0);
  const counts = Array.from({ length: columns }, () => 0);
  for (const [index, value] of values.entries()) {
    if (value === null) continue;
    const age = newestAt - at + (values.length - 1 - index) * everyMs;
    const column = columns - 1 - Math.floor((age * columns) / spanMs);
    if (column < 0) continue;
    sums[column] = (sums[column] ?? 0) + value;
    counts[column] = (counts[column] ?? 0) + 1;
  }
  return sums.map((sum, column) => sum / Math.max(1, counts[column] ?? 0));
}
