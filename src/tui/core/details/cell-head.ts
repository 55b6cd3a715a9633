/** What stands above the instances of a cell: its state and facts, the drain if there is one, and charts of the host. */

import type { DrainView } from '../../../api/cells/cell-shapes.ts';
import type { StatsSample } from '../../../api/cells/stats-shapes.ts';
import type { CellView } from '../../../api/endpoints.ts';
import { stateSeverity } from '../../../api/views/view-columns.ts';
import { formatMb, plural } from '../../../base/core/text.ts';
import { roughSpan } from '../../../base/core/words.ts';
import { outerOf } from '../../../model/address.ts';
import { grouped } from '../columns-format.ts';
import { type Facts, samplesOf } from '../facts.ts';
import type { DrawContext, PageContext } from '../page.ts';
import type { Canvas } from '../screen/frame.ts';
import { clip, widthOf } from '../screen/text.ts';
import type { Role, Theme } from '../screen/theme.ts';
import type { Shared } from '../split/with-part.ts';
import { waitingText } from '../waiting.ts';
import { bar, chartsOf, drawCharts, sparkRows } from './chart.ts';
import { cellState } from './describe-cell.ts';
import { progressOf, progressText } from './drain-page.ts';
import { answerOf, problemLines } from './lines.ts';

export function cellHead(facts: Facts, { size: { columns, rows } }: PageContext): Shared {
  const drain = rows < 8 ? undefined : answerOf(facts, 'drain', 'getDrain');
  const hosts = samplesOf(facts, 'stats').flatMap(({ host }) => host ?? []);
  const history = hosts.map((host) => ({ ...host, memoryBytes: host.memoryUsedBytes }));
  const charts = chartsOf(history, { cpu: 100, memory: hosts.at(-1)?.memoryBytes });
  const top = drain ? 3 : 2;
  const room = rows - top;
  const isLarge = rows >= 32 && columns >= 100;
  const wanted = isLarge ? 2 * Math.min(12, Math.floor(room / 4)) : Math.min(sparkRows, room - 6);
  const chartRows = history.length === 0 ? 0 : Math.max(0, wanted);
  const y = top + (chartRows && chartRows + 1);
  return {
    page: { x: 0, y, columns, rows: Math.max(0, rows - y) },
    area: { x: 1, y: 0, columns: columns - 2, rows: y },
    part: {
      wants: [],
      draw(canvas, _, context) {
        drawFacts(facts, canvas, context);
        if (drain) drawDrain(drain, canvas, context);
        drawCharts(canvas.within({ x: 0, y: top, columns, rows: chartRows }), charts, 2, context);
        return y;
      },
    },
  };
}

type Piece = readonly [text: string, role: Role];

/** Leaves out the pieces that do not fit. */
function drawPieces(pieces: readonly Piece[], canvas: Canvas, y: number, theme: Theme): void {
  let x = 0;
  for (const [text, role] of pieces)
    if (text !== '' && x + widthOf(text) <= canvas.columns) x = canvas.text(x, y, text, theme.attr(role)) + 2;
}

function drawFacts(facts: Facts, canvas: Canvas, context: DrawContext): void {
  const { theme, now, skewMs } = context;
  const cell = answerOf(facts, 'cell', 'getCell');
  const stats = samplesOf(facts, 'stats').at(-1);
  const [problem] = problemLines(facts);
  const second = problem?.text ?? (cell ? reasonOf(cell, stats, now + skewMs) : '');
  canvas.text(0, 1, clip(second, canvas.columns, theme.glyphs.more), theme.attr(problem ? 'bad' : 'warn'));
  if (cell === undefined) return drawPieces([[waitingText(context, 'the host'), 'dim']], canvas, 0, theme);
  const state = cellState(cell);
  const severity = stateSeverity.cells[state] ?? 'bad';
  const pieces = factsOf(cell, stats).map((text): Piece => [text, 'text']);
  drawPieces([[`${theme.glyphs.severity[severity]} ${state}`, severity], ...pieces], canvas, 0, theme);
}

/** The most useful facts come first. */
function factsOf({ presence, used, instances, tasks }: CellView, stats: StatsSample | undefined): string[] {
  const load = stats?.host?.load[0];
  return [
    `${formatMb(used.memoryMb)} of ${formatMb(presence.capacity.memoryMb)} reserved`,
    plural(instances, 'instance'),
    plural(tasks, 'task'),
    `zone ${presence.zone}`,
    load === undefined ? '' : `load ${load.toFixed(1)}`,
    outerOf(presence),
    presence.engine.name,
    `agent ${presence.version}`,
  ];
}

/** Why the cell is not ready, since when, and who did it. Also what could not be measured. */
function reasonOf(
  { presence: { engine }, spec }: CellView,
  stats: StatsSample | undefined,
  now: number,
): string {
  const order = spec?.drain ?? spec?.cordon;
  const parts = [
    !engine.ok && `the container engine is not responding: ${engine.reason ?? 'unknown reason'}`,
    order && `${order.reason || 'no reason given'}, ${order.by} ${roughSpan(now - order.at)} ago`,
    stats?.problem,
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
  drawPieces(pieces, canvas, 2, theme);
}
