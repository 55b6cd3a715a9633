/** Draws the cell page: state and facts, the drain if there is one, charts of the host, and its instances. */

import { stateSeverity, type ViewColumn } from '../../../api/views/view-columns.ts';
import { formatMb } from '../../../base/core/text.ts';
import { roughSpan } from '../../../base/core/words.ts';
import { outerOf } from '../../../model/address.ts';
import { grouped } from '../columns-format.ts';
import type { DrawContext } from '../page.ts';
import type { Canvas } from '../screen/frame.ts';
import { clip, widthOf } from '../screen/text.ts';
import type { Role } from '../screen/theme.ts';
import { contentWidths, drawTable, visibleRows } from '../table.ts';
import { settled } from '../table-cursor.ts';
import { waitingText } from '../waiting.ts';
import { type CellState, cellRows } from './cell-state.ts';
import { bar, chartsOf, drawChart } from './chart.ts';
import { cellState } from './describe-cell.ts';
import { progressOf, progressText } from './drain-page.ts';

interface Rows {
  readonly facts: number;
  readonly drain: number;
  readonly charts: number;
  /** The charts stand in two rows, and each is several rows high. */
  readonly large: boolean;
}

/** How many rows each part of the page gets. The list gets the rest. */
function rowsOf(
  { drain, history }: CellState,
  { rows, columns }: { readonly rows: number; readonly columns: number },
): Rows {
  const facts = Math.min(2, rows);
  const drained = drain === undefined || rows < 8 ? 0 : 1;
  const large = rows >= 32 && columns >= 100;
  const room = rows - facts - drained;
  const isMeasured = history.cpu.length > 0;
  const charts = !isMeasured
    ? 0
    : large
      ? 2 * Math.min(12, Math.floor(room / 4))
      : Math.min(6, Math.max(0, room - 6));
  return { facts, drain: drained, charts, large };
}

/** How many rows the list of instances has on a page of this size, with its titles. */
export function listRows(
  state: CellState,
  size: { readonly rows: number; readonly columns: number },
): number {
  const { facts, drain, charts } = rowsOf(state, size);
  return Math.max(0, size.rows - facts - drain - charts - (charts > 0 ? 1 : 0));
}

export function drawCell(state: CellState, canvas: Canvas, context: DrawContext): void {
  const { columns } = canvas;
  const rows = rowsOf(state, canvas);
  const part = (y: number, height: number): Canvas =>
    canvas.within({ x: 1, y, columns: Math.max(0, columns - 2), rows: height });
  drawFacts(state, part(0, rows.facts), context);
  if (rows.drain > 0) drawDrain(state, part(rows.facts, 1), context);
  const y = rows.facts + rows.drain;
  drawCharts(state, part(y, rows.charts), context, rows.large);
  const list = listRows(state, canvas);
  drawInstances(state, canvas.within({ x: 0, y: canvas.rows - list, columns, rows: list }), context);
}

function drawFacts(state: CellState, canvas: Canvas, context: DrawContext): void {
  const { theme, now, skewMs } = context;
  const problem = Object.values(state.problems).find((text) => text !== '');
  const second = (text: string, role: Role): void =>
    void canvas.text(0, 1, clip(text, canvas.columns, theme.glyphs.more), theme.attr(role));
  if (problem !== undefined) second(problem, 'bad');
  const { cell } = state;
  if (cell === undefined) {
    if (problem === undefined) canvas.text(0, 0, waitingText(context, 'the cell'), theme.attr('dim'));
    return;
  }
  const status = cellState(cell);
  const severity = stateSeverity.cells[status] ?? 'bad';
  let x = canvas.text(0, 0, `${theme.glyphs.severity[severity]} ${status}`, theme.attr(severity)) + 2;
  for (const fact of factsOf(state)) {
    if (x + widthOf(fact) > canvas.columns) break;
    x = canvas.text(x, 0, fact, theme.attr('text')) + 2;
  }
  const reason = reasonOf(state, now + skewMs);
  if (problem === undefined && reason !== '') second(reason, 'warn');
}

/** The most useful facts come first. Those that do not fit are left out. */
function factsOf({ cell, stats }: CellState): readonly string[] {
  if (cell === undefined) return [];
  const { presence, used } = cell;
  const { memoryMb } = presence.capacity;
  const load = stats?.host?.load[0];
  return [
    `${formatMb(used.memoryMb)} of ${formatMb(memoryMb)} reserved`,
    `${grouped(cell.instances)} ${cell.instances === 1 ? 'instance' : 'instances'}`,
    `${grouped(cell.tasks)} ${cell.tasks === 1 ? 'task' : 'tasks'}`,
    `zone ${presence.zone}`,
    ...(load === undefined ? [] : [`load ${load.toFixed(1)}`]),
    outerOf(presence),
    presence.engine.name,
    `agent ${presence.version}`,
  ];
}

/** Why the cell is not ready, since when, and who did it. Also what could not be measured. */
function reasonOf({ cell, stats }: CellState, now: number): string {
  const { presence, spec } = cell ?? {};
  const order = spec?.drain ?? spec?.cordon;
  const parts = [
    presence?.engine.ok === false
      ? `the engine does not answer: ${presence.engine.reason ?? 'no reason known'}`
      : '',
    order === undefined
      ? ''
      : `${order.reason === '' ? 'no reason given' : order.reason}, ${order.by} ${roughSpan(now - order.at)} ago`,
    stats?.problem ?? '',
  ];
  return parts.filter((text) => text !== '').join('; ');
}

const barColumns = 16;

function drawDrain({ drain }: CellState, canvas: Canvas, { theme, now, skewMs }: DrawContext): void {
  if (drain === undefined) return;
  const { part } = progressOf(drain);
  const deadlineAt = drain.spec?.drain?.deadlineAt;
  const left = deadlineAt === undefined ? 0 : deadlineAt - now - skewMs;
  const stuck = drain.rows.filter(({ state }) => state === 'crashed' || state === 'waiting').length;
  const parts: readonly (readonly [string, Role])[] = [
    [progressText(drain), 'strong'],
    [stuck === 0 ? '' : `${grouped(stuck)} stuck`, 'bad'],
    [
      deadlineAt === undefined || drain.done
        ? ''
        : left > 0
          ? `deadline in ${roughSpan(left)}`
          : 'past its deadline',
      'warn',
    ],
  ];
  let x = canvas.text(0, 0, bar(part, barColumns, theme), theme.attr(drain.done ? 'ok' : 'warn')) + 1;
  for (const [text, role] of parts) {
    if (text === '' || x + widthOf(text) > canvas.columns) continue;
    x = canvas.text(x, 0, text, theme.attr(role)) + 2;
  }
}

function drawCharts(state: CellState, canvas: Canvas, context: DrawContext, large: boolean): void {
  const charts = chartsOf(state.history, { cpu: 100, memory: state.stats?.host?.memoryBytes });
  if (!large) {
    let y = 0;
    for (const chart of charts) {
      const rows = chart.series.length;
      drawChart(canvas.within({ x: 0, y, columns: canvas.columns, rows }), chart, context);
      y += rows;
    }
    return;
  }
  const columns = Math.floor((canvas.columns - 2) / 2);
  const rows = Math.floor(canvas.rows / 2);
  for (const [at, chart] of charts.entries()) {
    const area = { x: (at % 2) * (columns + 2), y: Math.floor(at / 2) * rows, columns, rows };
    drawChart(canvas.within(area), chart, context);
  }
}

const column = (
  id: string,
  title: string,
  format: ViewColumn['format'],
  priority: number,
  width: ViewColumn['width'],
): ViewColumn => ({ id, title, format, priority, width });

const columns: readonly ViewColumn[] = [
  column('instance', 'INSTANCE', 'text', 1, [12, 52]),
  column('state', 'STATE', 'state', 1, [10, 10]),
  column('cpu', 'CPU%', 'text', 2, [6, 6]),
  column('memory', 'MEM', 'text', 1, [6, 6]),
  column('net', 'NET', 'text', 4, [8, 8]),
  column('disk', 'DISK', 'text', 4, [8, 8]),
  column('pids', 'PIDS', 'count', 6, [5, 5]),
  column('crashes', 'CRASHES', 'count', 5, [7, 7]),
  column('reason', 'REASON', 'text', 3, [8, 80]),
  column('since', 'AGE', 'age', 2, [5, 5]),
];
const drainColumns: readonly ViewColumn[] = [
  ...columns.slice(0, 2),
  column('leaving', 'LEAVING', 'text', 1, [14, 60]),
  ...columns.slice(2).filter(({ id }) => id !== 'reason'),
];

function drawInstances(state: CellState, canvas: Canvas, context: DrawContext): void {
  const rows = cellRows(state);
  const shownColumns = state.drain === undefined ? columns : drainColumns;
  if (canvas.rows < 2) return;
  const { at, top } = settled(state.view, rows.length, visibleRows(canvas.rows));
  const time = { now: context.now + context.skewMs, times: context.settings.times };
  drawTable(
    canvas,
    {
      columns: shownColumns,
      contents: contentWidths(shownColumns, rows.slice(top, top + canvas.rows), {}, time),
      wide: false,
      skip: 0,
      count: rows.length,
      top,
      at,
      rowAt: (place) => rows[place],
      isMarked: () => false,
      severityOf: ({ values }) => stateSeverity.instances[String(values['state'])],
    },
    { ...time, theme: context.theme },
  );
  const { theme } = context;
  if (rows.length === 0 && state.cell !== undefined)
    canvas.text(3, 1, state.filter === '' ? 'no instance is here' : 'no instance matches', theme.attr('dim'));
  if (state.total > rows.length && top + canvas.rows > rows.length)
    canvas.text(
      3,
      canvas.rows - 1,
      `the first ${rows.length} of ${grouped(state.total)} instances`,
      theme.attr('warn'),
    );
}
