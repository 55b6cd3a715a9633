/** The top of a host's page: its problems, state, drain progress and charts. */

import type { DrainView } from '../../../api/cells/cell-shapes.ts';
import type { StatsSample } from '../../../api/cells/stats-shapes.ts';
import type { CellView } from '../../../api/endpoints.ts';
import { stateSeverity } from '../../../api/views/view-columns.ts';
import { formatMb, grouped, plural } from '../../../base/core/text.ts';
import { roughSpan } from '../../../base/core/words.ts';
import { outerOf } from '../../../model/address.ts';
import { answerOf } from '../answer-lines.ts';
import { bar } from '../chart.ts';
import { type Facts, samplesOf } from '../facts.ts';
import { drawHostCharts, historyWant } from '../hosts/host-charts.ts';
import { composeProjectsLine, composeProjectsWant, hostProblemLines } from '../hosts/host-summary.ts';
import type { DrawContext, PageContext } from '../page.ts';
import type { Canvas } from '../screen/frame.ts';
import { clip, widthOf } from '../screen/text.ts';
import type { Role, Theme } from '../screen/theme.ts';
import type { Shared } from '../split/with-part.ts';
import { waitingText } from '../waiting.ts';
import { cellState } from './describe-cell.ts';
import { progressOf, progressText } from './drain-page.ts';

export function cellHead(id: string, facts: Facts, context: PageContext): Shared {
  const { columns, rows } = context.size;
  const drain = rows < 8 ? undefined : answerOf(facts, 'drain', 'getDrain');
  const problems = hostProblemLines(id, context);
  const notes = [...problems.slice(0, Math.ceil(rows / 12)), ...noteLines(facts, context)];

  const projects = rows < 12 ? undefined : composeProjectsLine(facts);
  const top = notes.length + (drain ? 2 : 1) + (projects ? 1 : 0);
  const chartRows = rows >= 32 ? Math.min(10, Math.floor(rows / 5)) : rows - top >= 15 ? 4 : 0;
  const y = top + chartRows + (rows >= 32 ? 1 : 0);

  function draw(canvas: Canvas, _: Facts, drawing: DrawContext): number {
    const { theme } = drawing;
    const from = (row: number): Canvas => canvas.within({ x: 0, y: row, columns, rows });
    for (const [row, { text, role }] of notes.entries()) {
      const sign = role === 'dim' ? '' : `${theme.glyphs.severity[role]} `;
      const line = clip(`${sign}${text}`, canvas.columns, theme.glyphs.more);
      canvas.link(0, canvas.text(0, row, line, theme.attr(role)), row, { command: 'problems' });
    }

    drawFacts(facts, problems.length > 0, from(notes.length), drawing);
    if (projects)
      canvas.text(0, notes.length + 1, clip(projects, canvas.columns, theme.glyphs.more), theme.attr('dim'));
    if (drain) drawDrain(drain, from(top - 1), drawing);
    drawHostCharts(from(y - chartRows), facts, theme);
    return y;
  }

  return {
    page: { x: 0, y, columns, rows: Math.max(0, rows - y) },
    area: { x: 1, y: 0, columns: columns - 2, rows: y },
    part: { wants: [historyWant(id), composeProjectsWant(id)], draw },
  };
}

/** Why the host is not ready, and which metrics are missing. The lists report their own feeds. */
function noteLines(facts: Facts, { now, skewMs = 0 }: PageContext) {
  const cell = answerOf(facts, 'cell', 'getCell');
  const notes = [
    { text: facts.problems['cell'] || facts.problems['stats'], role: 'bad' },
    { text: cell && reasonOf(cell, now + skewMs), role: 'warn' },
    { text: samplesOf(facts, 'stats').at(-1)?.problem, role: 'dim' },
  ] as const;
  return notes.filter(({ text }) => text).slice(0, 1);
}

type Piece = readonly [text: string, role: Role];

/** Leaves out the pieces that do not fit. */
function drawPieces(pieces: readonly Piece[], canvas: Canvas, theme: Theme): void {
  let x = 0;
  for (const [text, role] of pieces)
    if (text !== '' && x + widthOf(text) <= canvas.columns) x = canvas.text(x, 0, text, theme.attr(role)) + 2;
}

function drawFacts(facts: Facts, hasProblems: boolean, canvas: Canvas, context: DrawContext): void {
  const { theme } = context;
  const cell = answerOf(facts, 'cell', 'getCell');
  if (cell === undefined) return drawPieces([[waitingText(context, 'the host'), 'dim']], canvas, theme);

  const state = cellState(cell);
  const severity = stateSeverity.cells[state] ?? 'bad';
  const first: Piece =
    hasProblems && severity === 'ok'
      ? ['connected', 'text']
      : [`${theme.glyphs.severity[severity]} ${state}`, severity];
  const rest = factsOf(cell, samplesOf(facts, 'stats').at(-1)).map((text): Piece => [text, 'dim']);
  drawPieces([first, ...rest], canvas, theme);
}

/** The most useful facts come first. */
function factsOf({ presence, used, instances, tasks }: CellView, stats: StatsSample | undefined): string[] {
  const load = stats?.host?.load[0];
  return [
    `${formatMb(used.memoryMb)} of ${formatMb(presence.capacity.memoryMb)} memory reserved`,
    plural(instances, 'instance'),
    plural(tasks, 'task'),
    `zone ${presence.zone}`,
    load === undefined ? '' : `load ${load.toFixed(1)}`,
    outerOf(presence),
    presence.engine.name,
    `agent ${presence.version}`,
  ];
}

/** Why the cell is not ready, since when, and who did it. */
function reasonOf({ presence: { engine }, spec }: CellView, now: number): string {
  const order = spec?.drain ?? spec?.cordon;
  const parts = [
    !engine.ok && `the container engine is not responding: ${engine.reason ?? 'unknown reason'}`,
    order && `${order.reason || 'no reason given'}, ${order.by} ${roughSpan(now - order.at)} ago`,
  ];
  return parts.filter(Boolean).join('; ');
}

const barColumns = 16;

function drawDrain(drain: DrainView, canvas: Canvas, { theme, now, skewMs }: DrawContext): void {
  const deadlineAt = drain.done ? undefined : drain.spec?.drain?.deadlineAt;
  const left = (deadlineAt ?? 0) - now - skewMs;
  const deadline = left > 0 ? `deadline in ${roughSpan(left)}` : 'past its deadline';
  const stuck = drain.rows.filter(({ state }) => state === 'crashed' || state === 'waiting').length;
  const pieces: readonly Piece[] = [
    [bar(progressOf(drain).part, barColumns, theme), drain.done ? 'ok' : 'warn'],
    [progressText(drain), 'strong'],
    [stuck === 0 ? '' : `${grouped(stuck)} stuck`, 'bad'],
    [deadlineAt === undefined ? '' : deadline, 'warn'],
  ];
  drawPieces(pieces, canvas, theme);
}
