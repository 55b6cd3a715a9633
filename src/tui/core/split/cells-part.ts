/** Lists each host's resource usage, or its problem if it has one. */

import type { ViewRow } from '../../../api/views/view-shapes.ts';
import { isHostMissing } from '../../../model/display-state.ts';
import { rowsOf } from '../facts.ts';
import { byHealth, reasonOf, severityOf } from '../lists/view-state.ts';
import { type DrawContext, viewWant } from '../page.ts';
import type { Canvas } from '../screen/frame.ts';
import { drawMeter } from '../screen/meter.ts';
import { clip, fit, widthOf } from '../screen/text.ts';
import type { Part } from './part.ts';

/** How many hosts to fetch: more than fit on the largest screen. */
const count = 40;
const nameMax = 20;
const barMax = 10;

export const cellsPart: Part = {
  wants: [viewWant('cells', { kind: 'cells', sort: byHealth }, count)],
  draw: (canvas, facts, context) => drawCells(canvas, rowsOf(facts, 'cells'), context),
};

const bars = [
  ['CPU', 'hostCpuPercent'],
  ['MEMORY', 'hostMemoryPercent'],
  ['DISK', 'hostDiskPercent'],
] as const;

interface Widths {
  readonly name: number;
  /** The width of the zone column, including the gap after it. 0 if all hosts are in one zone. */
  readonly zone: number;
  readonly bar: number;
}

/** Fixed-width columns: ` ✓ `, ` 98% ` after each bar, and the count at the end. */
const signColumns = 3;
const percentColumns = 7;
const runsColumns = 5;

function widthsOf(columns: number, rows: readonly ViewRow[]): Widths {
  const widest = (id: string): number =>
    Math.min(nameMax, Math.max(4, ...rows.map(({ values }) => widthOf(String(values[id] ?? '')))));
  const name = widest('cell');
  const zone = new Set(rows.map(({ values }) => values['zone'])).size > 1 ? widest('zone') + 2 : 0;
  const rest = columns - signColumns - name - 2 - zone - bars.length * percentColumns - runsColumns;
  return { name, zone, bar: Math.max(0, Math.min(barMax, Math.floor(rest / bars.length))) };
}

function drawCells(canvas: Canvas, rows: readonly ViewRow[], context: DrawContext): number {
  const { theme } = context;
  const widths = widthsOf(canvas.columns, rows);
  const titles = [fit('CELL', widths.name), ...(widths.zone > 0 ? [fit('ZONE', widths.zone - 2)] : [])];
  const barTitles = bars.map(([title]) => fit(title, widths.bar + percentColumns - 2));
  canvas.text(signColumns, 0, [...titles, ...barTitles].join('  '), theme.attr('header'));
  canvas.text(canvas.columns - runsColumns, 0, 'RUNS', theme.attr('header'));
  const room = canvas.rows - 1;
  const shown = rows.length > room ? rows.slice(0, room - 1) : rows;
  for (const [at, row] of shown.entries())
    drawCell(canvas.within({ x: 0, y: at + 1, columns: canvas.columns, rows: 1 }), row, widths, context);
  if (shown.length === rows.length) return shown.length + 1;
  canvas.text(signColumns, room, `${rows.length - shown.length} more: press 2`, theme.attr('dim'));
  return canvas.rows;
}

function drawCell(canvas: Canvas, row: ViewRow, widths: Widths, context: DrawContext): void {
  const { theme } = context;
  const { values } = row;
  const severity = severityOf('cells', row) ?? 'idle';
  const { more } = theme.glyphs;
  if (severity !== 'ok' || context.connection?.state !== 'lost')
    canvas.text(1, 0, theme.glyphs.severity[severity], theme.attr(severity));
  canvas.link(0, canvas.columns, 0, { command: `host show ${row.key}` });
  const name = fit(String(values['cell'] ?? ''), widths.name, 'start', more);
  canvas.text(signColumns, 0, name, theme.attr(severity === 'ok' ? 'text' : severity));
  canvas.text(
    signColumns + widths.name + 2,
    0,
    fit(String(values['zone'] ?? ''), Math.max(0, widths.zone - 2)),
    theme.attr('dim'),
  );
  let x = signColumns + widths.name + 2 + widths.zone;
  if (isAway(values)) {
    const reason = reasonOf('cells', row, context.now + context.skewMs);
    canvas.text(x, 0, clip(reason, canvas.columns - x - 1, more), theme.attr('text'));
    return;
  }
  for (const [, id] of bars) {
    const value = values[id];
    const columns = widths.bar + percentColumns - 2;
    if (typeof value === 'number') drawMeter(canvas, { x, columns, percent: value }, theme);
    else canvas.text(x + columns - 1, 0, '-', theme.attr('dim'));
    x += widths.bar + percentColumns;
  }
  const runs = Number(values['instances'] ?? 0) + Number(values['tasks'] ?? 0);
  canvas.text(canvas.columns - runsColumns, 0, fit(String(runs), runsColumns - 1, 'end'), theme.attr('text'));
}

/** True if the cell's metrics are stale or missing. */
const isAway = ({ state }: ViewRow['values']): boolean => isHostMissing(state) || state === 'engine down';
