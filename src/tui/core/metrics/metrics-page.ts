/** The charts of the last hour, day or month of an LRP, an instance, a task, a cell, a volume or a route. */
import { type MetricHistory, minuteMs } from '../../../api/metrics/history-shapes.ts';
import type { ErrorBody } from '../../../base/core/errors.ts';
import { shellWord, someLines } from '../../../base/core/text.ts';
import { spanOf } from '../../../base/core/words.ts';
import type { ActionId } from '../actions/actions.ts';
import { type MetricSubject, problemText } from '../actions/subject.ts';
import { withLocalTimes } from '../answer-lines.ts';
import { type DrawContext, type Page, type PageContext, type PageEvent, poll, type Turn } from '../page.ts';
import type { Canvas } from '../screen/frame.ts';
import { clip } from '../screen/text.ts';
import type { TextLine } from '../text-line.ts';
import { waitingText } from '../waiting.ts';
import { chartsOfHistory, type MetricChart, stepsOf } from './metric-charts.ts';
import { drawMetrics, labelColumns, markLine, minuteText, stepOf, valueText } from './metrics-draw.ts';

const spans = [
  { name: 'hour', minutes: 60, typed: '1h', everyMs: 15_000 },
  { name: 'day', minutes: 1_440, typed: '24h', everyMs: 60_000 },
  { name: 'month', minutes: 43_200, typed: '720h', everyMs: 300_000 },
] as const;

/** Round step sizes, in minutes. */
const roundSteps = [1, 2, 5, 10, 15, 20, 30, 60, 120, 180, 240, 360, 480, 720, 1_440];

interface State {
  readonly subject: MetricSubject;
  readonly span: number;
  /** The past time being viewed, if the user has selected one. */
  readonly moment: number | undefined;
  /** The width of the page at its last event. */
  readonly columns: number;
  readonly history?: MetricHistory | undefined;
  readonly charts: readonly MetricChart[];
  readonly error?: ErrorBody | undefined;
  /** The cursor's time. Defaults to the newest step with a value. */
  readonly at?: number | undefined;
}

export const metricsPage = (subject: MetricSubject, moment?: number): Page =>
  pageOf({ subject, moment, at: moment, span: 0, columns: 80, charts: [] });

/** A chart of a past moment also shows a little of what followed. */
const afterMs = 5 * minuteMs;

export const historyQuery = (
  { kind, name }: MetricSubject,
  span: { readonly minutes: number; readonly stepMinutes: number },
  moment: number | undefined,
) => ({
  kind: kind === 'task' ? ('instance' as const) : kind,
  name,
  ...span,
  ...(moment !== undefined && { until: moment + afterMs }),
});

const spanIn = ({ span }: State) => spans[span] ?? spans[0];

function stepMinutesOf(state: State): number {
  const room = state.columns - 1 - labelColumns;
  return roundSteps.find((step) => spanIn(state).minutes / step <= room) ?? 1_440;
}

function pageOf(state: State): Page {
  const { name } = state.subject;
  const { name: id, minutes, everyMs } = spanIn(state);
  const query = historyQuery(state.subject, { minutes, stepMinutes: stepMinutesOf(state) }, state.moment);
  return {
    kind: 'metrics',
    crumb: `metrics(${name})`,
    title: `metrics of ${name}`,
    filter: '',
    noFilter: 'press Tab to change the time range',
    typing: false,
    wants: [poll(id, 'getMetricHistory', { query }, everyMs)],
    actions: () => ['metricSpan', 'left', 'right', 'pageUp', 'pageDown', 'top', 'bottom', 'escape'],
    ownKeys: [['Left/Right', 'select a time']],
    on: (event, context) => turnOf({ ...state, columns: context.size.columns }, event),
    draw: (canvas, context) => draw(state, canvas, context),
    command: () => commandOf(state),
    lines: (context) => linesOf(state, context),
  };
}

function commandOf(state: State): string {
  const { kind, name } = state.subject;
  const list = { instance: '', task: '', host: 'cells --host ', volume: '--volumes ', route: '--routes ' }[
    kind
  ];
  const { minutes, typed } = spanIn(state);
  const before = (ms: number): string => new Date((state.moment ?? 0) + afterMs - ms).toISOString();
  const period = state.moment === undefined ? typed : `${before(minutes * minuteMs)} --until ${before(0)}`;
  return `skep top ${list}${shellWord(name)} --since ${period} --every ${stepMinutesOf(state)}m`;
}

function turnOf(state: State, event: PageEvent): Turn {
  if (event.kind === 'action') {
    if (event.action === 'escape') return { page: pageOf(state), effects: [{ do: 'back' }] };
    return { page: pageOf(after(state, event.action)) };
  }
  const span = event.kind === 'mouse' ? spans.findIndex(({ name }) => name === event.control) : -1;
  if (span >= 0 && span !== state.span) return { page: pageOf(withSpan(state, span)) };
  if (event.kind !== 'data' || event.want !== spanIn(state).name) return { page: pageOf(state) };
  const { data } = event;
  if (data.kind === 'broken') return { page: pageOf({ ...state, error: data.error }) };
  if (data.kind !== 'answer') return { page: pageOf(state) };
  const history = data.value as MetricHistory;
  const subject: MetricSubject = history.isHost ? { ...state.subject, kind: 'host' } : state.subject;
  return {
    page: pageOf({ ...state, subject, history, charts: chartsOfHistory(history, subject), error: undefined }),
  };
}

const withSpan = ({ subject, columns, moment }: State, span: number): State => ({
  subject,
  columns,
  moment,
  at: moment,
  span,
  charts: [],
});

function after(state: State, action: ActionId): State {
  const { span, history, moment } = state;
  if (action === 'metricSpan') return withSpan(state, (span + 1) % spans.length);
  if (action === 'bottom' || history === undefined) return { ...state, at: moment };
  const moves: Partial<Record<ActionId, number>> = {
    left: -1,
    right: 1,
    pageUp: -10,
    pageDown: 10,
    top: -Infinity,
  };
  const step = within(history, cursorOf(state, history) + (moves[action] ?? 0));
  return { ...state, at: history.since + step * history.stepMs };
}

const within = (history: MetricHistory, step: number): number =>
  Math.max(0, Math.min(stepsOf(history) - 1, step));

export function cursorOf({ at, charts }: Pick<State, 'at' | 'charts'>, history: MetricHistory): number {
  if (at !== undefined) return within(history, stepOf(history, at));
  return Math.max(0, ...charts.map(({ values }) => values.findLastIndex((value) => value !== undefined)));
}

function notesOf({ history, error }: State, context: PageContext): TextLine[] {
  const problem = error && problemText(error);
  const more = history?.more ? [`the ${history.more} instances using the least CPU are not included`] : [];
  const missing = history?.missing.map(({ text }) => withLocalTimes(text, context)) ?? [];
  return [
    ...(problem ? [{ text: history ? `may be stale: ${problem}` : problem, role: 'bad' as const }] : []),
    ...[...more, ...missing].map((text) => ({ text, role: 'warn' as const })),
  ];
}

/** Explains why there are no charts. */
function emptyLines(state: State, context: PageContext): TextLine[] {
  const { history, subject, error } = state;
  const notes = notesOf(state, context);
  if (history === undefined)
    return error ? notes : [{ text: waitingText(context, 'the metrics'), role: 'dim' }];
  const what = subject.kind === 'route' ? 'requests' : 'metrics';
  const none = `No ${what} found for ${subject.name} in ${state.moment === undefined ? 'the last' : 'that'} ${spanIn(state).name}.`;
  return [
    { text: none, role: 'dim' },
    ...notes,
    ...history.marks.slice(-5).map((mark) => ({ text: markLine(mark, context) })),
  ];
}

function draw(state: State, canvas: Canvas, context: DrawContext): void {
  const { theme } = context;
  const { history, charts } = state;
  let x = 1;
  for (const [span, { name }] of spans.entries()) {
    const isShown = span === state.span;
    canvas.link(x, x + name.length + 2, 0, { control: name });
    x = canvas.text(x, 0, isShown ? `[${name}]` : ` ${name} `, theme.attr(isShown ? 'tab' : 'dim'));
  }
  const body = canvas.within({ x: 1, y: 1, columns: canvas.columns - 1, rows: canvas.rows - 1 });
  if (history === undefined || charts.length === 0) {
    for (const [y, { text, role = 'text' }] of emptyLines(state, context).entries())
      body.text(0, y + 1, clip(text, body.columns, theme.glyphs.more), theme.attr(role));
    return;
  }
  const step = cursorOf(state, history);
  const start = minuteText(history.since + step * history.stepMs, context);
  const when = history.stepMs === minuteMs ? `at ${start}` : `in the ${spanOf(history.stepMs)} from ${start}`;
  canvas.text(x + 2, 0, `values ${when}`, theme.attr('text'));
  const all = notesOf(state, context);
  const notes = someLines(
    all.map(({ text }) => text),
    2,
  ).map((text, line) => ({ text, role: all[line]?.role }));
  drawMetrics(body, { history, charts, step, notes }, context);
}

function linesOf(state: State, context: PageContext): readonly string[] {
  const { history, charts } = state;
  if (history === undefined || charts.length === 0) return emptyLines(state, context).map(({ text }) => text);
  const rows = Array.from({ length: stepsOf(history) }, (_, step) => [
    minuteText(history.since + step * history.stepMs, context),
    ...charts.map((chart) => valueText(chart, step)),
  ]);
  return [
    ...[['time', ...charts.map(({ title }) => title)], ...rows].map((row) => row.join('  ')),
    ...history.marks.map((mark) => markLine(mark, context)),
    ...notesOf(state, context).map(({ text }) => text),
  ];
}
