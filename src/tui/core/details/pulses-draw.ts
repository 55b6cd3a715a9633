/**
 * Draws the pulses page: problems, totals by state, then recent events. Wide screens get a separate events column, and
 * tall screens get charts.
 */

import type { Severity } from '../../../api/views/view-columns.ts';
import { grouped } from '../../../base/core/text.ts';
import { roughSpan } from '../../../base/core/words.ts';
import { stateName } from '../../../model/display-state.ts';
import { survivesText } from '../../../wording/status/status-text.ts';
import { eventsOf } from '../answer-lines.ts';
import { drawArea, sparkline } from '../chart.ts';
import { formatTime } from '../columns-format.ts';
import { eventSentence, isProblem } from '../event-lines.ts';
import { type Facts, viewOf } from '../facts.ts';
import type { DrawContext } from '../page.ts';
import type { Canvas } from '../screen/frame.ts';
import { clip, fit, widthOf } from '../screen/text.ts';
import type { Role, Theme } from '../screen/theme.ts';
import { waitingText } from '../waiting.ts';
import { knownSeconds, type RateCounts, rateSeries, rates, secondsMax } from './pulse-rates.ts';
import {
  type Part,
  type PulseKind,
  type PulsesState,
  partsOf,
  problemsOf,
  pulseKinds,
  type Totals,
} from './pulses-model.ts';

const labelColumns = 11;
/** Minimum width for a separate events column. */
const twoColumns = 150;
/** Minimum height for giving each rate its own line and chart. */
const sparkRows = 28;
const chartRows = 44;

export function drawPulses(state: PulsesState, canvas: Canvas, context: DrawContext): void {
  const isWide = canvas.columns >= twoColumns;
  const columns = isWide ? Math.floor(canvas.columns * 0.52) : canvas.columns - 2;
  const left = canvas.within({ x: 1, y: 0, columns, rows: canvas.rows });
  let y = drawProblems(state, left, context);
  y = drawTotals(state, left, y, context.theme) + 1;
  y = drawSafety(left, y, context) + 1;
  y = drawRates(state.rates, left, y, context) + 1;
  const events = isWide
    ? canvas.within({ x: columns + 3, y: 0, columns: canvas.columns - columns - 4, rows: canvas.rows })
    : left.within({ x: 0, y, columns, rows: canvas.rows - y });
  drawEvents(state, events, context);
}

/** Problems take at most a third of the screen. A line says how many more there are. */
function drawProblems(state: PulsesState, canvas: Canvas, context: DrawContext): number {
  const { theme } = context;
  const all = problemsOf(state, context);
  if (all.length === 0) {
    const [text, role] = calmText(state, context);
    canvas.text(0, 0, text, theme.attr(role));
    return 2;
  }
  const room = Math.max(1, Math.min(all.length, Math.floor(canvas.rows / 3)));
  const shown = all.length > room ? room - 1 : room;
  for (const [y, text] of all.slice(0, shown).entries()) {
    const line = `${theme.glyphs.severity.bad} ${text}`;
    canvas.text(0, y, clip(line, canvas.columns, theme.glyphs.more), theme.attr('bad'));
  }
  if (all.length > room)
    canvas.text(0, shown, `and ${grouped(all.length - shown)} more: press !`, theme.attr('bad'));
  return room + 1;
}

/** The servers and cells may be fine while workloads have problems. */
function calmText(state: PulsesState, context: DrawContext): readonly [string, Role] {
  const { theme, status } = context;
  if (status === undefined) return [waitingText(context, 'the status'), 'dim'];
  const isBad = pulseKinds.some((kind) => {
    const known = viewOf(state.facts, kind);
    return known !== undefined && partsOf(kind, known).some(({ severity }) => severity === 'bad');
  });
  if (isBad) return ['the cluster is healthy, but some workloads are not', 'warn'];
  // Some problems are only in `problemList`, which the top line of the screen shows.
  const [problem] = status.problemList;
  if (problem !== undefined) return [`${problem.short}: press ! for details`, 'warn'];
  return [`${theme.glyphs.severity.ok} no problems`, 'ok'];
}

interface Said {
  readonly text: string;
  readonly severity: Severity;
}

const saidOf = (parts: readonly Part[], { glyphs }: Theme): readonly Said[] =>
  parts.map(({ state, count, severity }) => ({
    text: `${glyphs.severity[severity]} ${grouped(count)} ${stateName(state)}`,
    severity,
  }));

/** The first column after the total. */
const partsFrom = labelColumns + 10;

function drawTotals({ facts, focus }: PulsesState, canvas: Canvas, from: number, theme: Theme): number {
  const bar = barColumns(facts, canvas.columns, theme);
  for (const [at, kind] of pulseKinds.entries()) {
    const row = canvas.within({ x: 0, y: from + at, columns: canvas.columns, rows: 1 });
    row.text(0, 0, fit(kind, labelColumns - 1), theme.attr(kind === focus ? 'cursorRow' : 'strong'));
    const known = viewOf(facts, kind);
    if (known === undefined) row.text(labelColumns, 0, 'no data yet', theme.attr('dim'));
    else drawKind(row, kind, known, { theme, bar });
  }
  return from + pulseKinds.length;
}

/** Returns the width that the text leaves for the bars, or 0 if they would be too short to be useful. */
function barColumns(facts: Facts, columns: number, theme: Theme): number {
  const rooms = pulseKinds.map((kind) => {
    const known = viewOf(facts, kind);
    const words = known === undefined ? [] : saidOf(partsOf(kind, known), theme);
    return columns - partsFrom - words.reduce((sum, { text }) => sum + widthOf(text) + 2, 0);
  });
  const room = Math.min(30, ...rooms);
  return room >= 10 ? room : 0;
}

function drawKind(
  row: Canvas,
  kind: PulseKind,
  totals: Totals,
  { theme, bar }: { readonly theme: Theme; readonly bar: number },
): void {
  row.text(labelColumns, 0, fit(grouped(totals.total), 8, 'end'), theme.attr('strong'));
  const parts = partsOf(kind, totals);
  let x = bar > 0 ? drawStack(row, partsFrom, bar, parts, totals.total, theme) + 2 : partsFrom;
  const said = saidOf(parts, theme);
  for (const [at, { text, severity }] of said.entries()) {
    const isLast = at === said.length - 1;
    if (x + widthOf(text) + (isLast ? 0 : 2) > row.columns) {
      row.text(x, 0, theme.glyphs.more, theme.attr('dim'));
      return;
    }
    x = row.text(x, 0, text, theme.attr(severity)) + 2;
  }
}

/** Draws a bar stacked by state and returns the column after it. A bad state always gets at least one character. */
function drawStack(
  canvas: Canvas,
  from: number,
  columns: number,
  parts: readonly Part[],
  total: number,
  theme: Theme,
): number {
  const { full, empty, severity: signs } = theme.glyphs;
  canvas.text(from, 0, empty.repeat(columns), theme.attr('dim'));
  let left = columns;
  let x = from;
  for (const [at, { count, severity }] of parts.entries()) {
    const isLast = at === parts.length - 1;
    const share = Math.max(1, Math.round((count / Math.max(1, total)) * columns));
    const cells = isLast ? left : Math.min(left, share);
    const mark = severity === 'ok' ? full : signs[severity];
    x = canvas.text(x, 0, mark.repeat(cells), theme.attr(severity));
    left -= cells;
  }
  return from + columns;
}

/** Draws the leader and the cluster's fault tolerance. */
function drawSafety(canvas: Canvas, y: number, { status, theme, now, skewMs }: DrawContext): number {
  if (status === undefined) return y;
  const { leader, servers, survives, stale } = status;
  // An etcd member can vote while its host's agent is down, but that server cannot serve API requests.
  const healthy = servers.filter(
    (each) => each.health !== 'unknown' && each.agentProblem === undefined,
  ).length;
  const lead =
    leader === undefined
      ? 'no leader: changes are blocked'
      : `${leader.server} has been leader for ${roughSpan(now + skewMs - leader.since)}`;
  const quorum = `${healthy} of ${servers.length} servers responding`;
  const isGood = leader !== undefined && healthy === servers.length && stale === '';
  const said = [lead, quorum, ...(stale === '' ? [] : [stale])].join(', ');
  drawLabelled(canvas, y, 'servers', said, theme, isGood ? 'ok' : 'bad');
  const text = survives === undefined ? 'no data yet' : survivesText(survives, servers);
  const role = survives === undefined ? 'dim' : survives.cell && !survives.unchecked ? 'ok' : 'warn';
  drawLabelled(canvas, y + 1, 'tolerance', text, theme, role);
  return y + 2;
}

function drawLabelled(
  canvas: Canvas,
  y: number,
  label: string,
  text: string,
  theme: Theme,
  role: Role,
): void {
  canvas.text(0, y, label, theme.attr('strong'));
  const shown = clip(text, canvas.columns - labelColumns, theme.glyphs.more);
  canvas.text(labelColumns, y, shown, theme.attr(role));
}

function drawRates(counts: RateCounts, canvas: Canvas, y: number, context: DrawContext): number {
  const { theme } = context;
  const now = context.now + context.skewMs;
  const known = knownSeconds(counts, now);
  const span = known < 60 ? `in ${known} s` : 'in 1 min';
  const numbers = rates.map((each) => ({
    ...each,
    sum: rateSeries(counts, each.rate, now, known).reduce((total, count) => total + count, 0),
  }));
  if (canvas.rows < sparkRows) {
    drawRateLine(canvas, y, span, numbers, theme);
    return y + 1;
  }
  const rows = canvas.rows >= chartRows ? Math.min(6, Math.floor((canvas.rows - y) / rates.length)) : 1;
  const format = (value: number): string => `${grouped(value)}/s`;
  for (const [at, each] of numbers.entries()) {
    const top = y + at * rows;
    canvas.text(0, top, each.text, theme.attr('strong'));
    canvas.text(
      labelColumns,
      top,
      `${grouped(each.sum)} ${span}`,
      theme.attr(each.sum > 0 ? each.role : 'dim'),
    );
    const x = labelColumns + 18;
    const columns = Math.min(secondsMax, canvas.columns - x);
    if (columns < 4) continue;
    const values = rateSeries(counts, each.rate, now, columns);
    if (rows === 1) canvas.text(x, top, sparkline(values, columns, theme), theme.attr(each.role));
    else drawArea(canvas.within({ x, y: top, columns, rows: rows - 1 }), { ...each, values, format }, theme);
  }
  return y + rows * rates.length;
}

/** Draws all rates on one line, to fit an 80x24 terminal. */
function drawRateLine(
  canvas: Canvas,
  y: number,
  span: string,
  numbers: readonly { readonly text: string; readonly sum: number; readonly role: Role }[],
  theme: Theme,
): void {
  let x = canvas.text(0, y, fit(span, labelColumns), theme.attr('strong'));
  for (const { text, sum, role } of numbers) {
    const part = `${grouped(sum)} ${text}`;
    if (x + widthOf(part) > canvas.columns) return;
    x = canvas.text(x, y, part, theme.attr(sum > 0 ? role : 'dim')) + 2;
  }
}

function drawEvents({ facts }: PulsesState, canvas: Canvas, context: DrawContext): void {
  const { theme, settings } = context;
  const now = context.now + context.skewMs;
  for (const [y, event] of eventsOf(facts).slice(-Math.max(1, canvas.rows)).reverse().entries()) {
    const { at, subject } = event;
    const when =
      settings.times === 'age' ? fit(roughSpan(now - at), 6, 'end') : formatTime(at, settings.times);
    const text = `${when}  ${subject} ${eventSentence(event)}`;
    const role = isProblem(event) ? 'warn' : 'dim';
    canvas.text(0, y, clip(text, canvas.columns, theme.glyphs.more), theme.attr(role));
  }
}
