/** Queries cells for a period's metrics and merges them by series. */
import {
  type CellHistory,
  type HistoryAsk,
  type HistoryQuery,
  type MetricHistory,
  type Missing,
  minuteMs,
  pointsMax,
  type Series,
} from '../../api/metrics/history-shapes.ts';
import { inOrder, type Period, Steps, totalOf } from '../../api/metrics/points.ts';
import { atText, sinceText } from '../../api/moments.ts';
import { SkepError } from '../../base/core/errors.ts';
import { didYouMean, spanOf } from '../../base/core/words.ts';
import type { CellId, Millis } from '../../model/ids.ts';
import { routeName } from '../../model/route.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { type Asking, askCells, toEach } from '../ask-cell.ts';
import { awayCells } from '../away-cells.ts';
import { currentState, type Handler } from '../context.ts';
import { noSuchCell } from '../lookup.ts';
import { parseRouteName } from '../routes/name.ts';
import { kindOf } from '../timeline/core/context.ts';
import { marksOf } from './marks.ts';

/** Total point budget across all cells. Each cell may still send at least one series. */
const pointsOfAll = 100_000;
/** Less clock skew than this shifts a row by at most a minute. */
const skewMaxMs = minuteMs;

type Query = Pick<HistoryQuery, 'kind'> & Partial<HistoryQuery>;

/** Throws `ResourceNotFound` for an unknown cell, and `InvalidRequest` for a period that ends before it begins. */
export async function metricHistory(
  asking: Asking,
  state: ClusterState,
  query: Query,
  signal: AbortSignal,
): Promise<MetricHistory> {
  const { kind, name, sort = 'cpu', limit = 100 } = query;
  const period = periodOf(query, asking.clock.now());
  const { present, away } = cellsOf(state, query);
  const points = Math.ceil((period.until - period.since) / period.stepMs);
  if (points > pointsMax) {
    throw new SkepError(
      'InvalidRequest',
      `the query would return ${points} data points, but the maximum is ${pointsMax}`,
      {
        field: 'stepMinutes',
        hint: 'use a longer interval or a shorter time range',
      },
    );
  }
  const share = Math.ceil(pointsOfAll / points / Math.max(1, present.length));
  const ask: HistoryAsk = { of: kind, name, ...period, sort, limit: Math.min(limit, share) };
  const { answers, silent } = await askCells(
    asking,
    'metrics',
    toEach(present, ask),
    signal,
    deadlineOf(ask),
  );
  const missing = [
    ...away,
    ...silent.map(({ cellId: cell, why }) => ({
      cell,
      code: 'silent',
      text: `metrics from ${cell} are missing: ${why}`,
    })),
    ...answers.flatMap(({ cellId, answer, at }) => missingOn(cellId, answer, at)),
  ];
  const known = answers.map(({ cellId, answer }) => ({ cellId, ...answer }));
  const all = joined(known, period).sort(inOrder(sort));
  const series = all.slice(0, limit);
  const more = known.reduce((sum, one) => sum + one.more, all.length - series.length);
  if (series.length === 0 && query.cell === undefined) missing.push(...forgottenSince(state, period));
  // A chart has marks for lost hosts.
  if (name === undefined || (series.length === 0 && (kind === 'host' || query.cell !== undefined)))
    missing.push(...lossesIn(state, present, period));
  return { ...period, series, more, missing, marks: marksOf(state, query, period, series) };
}

/** Rounds to whole minutes. Without `since`, steps are aligned so that a refreshing chart does not flicker. */
function periodOf({ since, until, minutes = 60, points = 60, stepMinutes }: Query, now: Millis): Period {
  const up = (at: number, stepMs: number): number => Math.ceil(at / stepMs) * stepMs;
  const stepOf = (spanMs: number): number =>
    stepMinutes === undefined ? up(spanMs / points, minuteMs) : stepMinutes * minuteMs;
  if (since === undefined) {
    const stepMs = stepOf(minutes * minuteMs);
    const end = until === undefined ? up(now + 1, stepMs) : up(until, minuteMs);
    return { since: Math.max(0, end - up(minutes * minuteMs, stepMs)), until: end, stepMs };
  }
  if (since > (until ?? now + skewMaxMs)) {
    throw new SkepError(
      'InvalidRequest',
      `since is ${until === undefined ? 'in the future' : 'after until'}`,
      {
        field: 'since',
        hint: 'specify an earlier time',
      },
    );
  }
  const start = since - (since % minuteMs);
  const end = Math.max(start + minuteMs, up(until ?? now + 1, minuteMs));
  return { since: start, until: end, stepMs: stepOf(end - start) };
}

/** Long queries for all instances get more time, since a month of one cell's data is hundreds of megabytes. */
const deadlineOf = ({ since, until, name }: HistoryAsk): number =>
  name === undefined && until - since > 1_440 * minuteMs ? 25_000 : 4_000;

/** Queries all cells, because no record tracks where an instance or volume has been, or which hosts were edge hosts. */
function cellsOf(state: ClusterState, { kind, name, cell }: Query): { present: CellId[]; away: Missing[] } {
  const only = cell ?? (kind === 'host' ? name : undefined);
  const isMeant = (cellId: CellId): boolean => only === undefined || cellId === only;
  const present = [...state.cells.keys()].filter(isMeant).sort();
  const away = awayCells(state)
    .filter(({ cellId }) => isMeant(cellId))
    .map(({ cellId, lostAt }) => ({
      cell: cellId,
      code: 'away',
      text: `${cellId} has been down ${sinceText(lostAt)}, so its metrics are unavailable`,
    }));
  if (only !== undefined && present.length + away.length === 0) throw noSuchCell(state, only);
  return { present, away };
}

/** Returns the most recent outages of these cells. A power cut also loses the preceding minute of metrics. */
function lossesIn({ events }: ClusterState, cells: readonly CellId[], { since, until }: Period): Missing[] {
  const lostAt = new Map<string, Millis>();
  const losses: Missing[] = [];
  for (const { type, subject: cell, at } of events.values()) {
    if (type === 'cell.lost' && cells.includes(cell as CellId)) lostAt.set(cell, at);
    const from = type === 'cell.joined' ? lostAt.get(cell) : undefined;
    if (from === undefined) continue;
    lostAt.delete(cell);
    const text = `${cell} went down ${atText(from)} and came back ${atText(at)}: metrics for that period may be missing`;
    if (from - minuteMs < until && at > since) losses.push({ cell, code: 'lost', text });
  }
  return losses.slice(-5);
}

const forgottenSince = ({ events, cells }: ClusterState, { since }: Period): Missing[] =>
  [...events.values()]
    .filter(
      ({ type, at, subject }) => type === 'cell.forgotten' && at > since && !cells.has(subject as CellId),
    )
    .slice(-5)
    .map(({ subject: cell, at }) => ({
      cell,
      code: 'lost',
      text: `${cell} was removed from the host list ${atText(at)}, so its metrics are unavailable`,
    }));

function missingOn(cell: CellId, { gaps, now }: CellHistory, answeredAt: Millis): Missing[] {
  const skew = `${spanOf(Math.abs(now - answeredAt))} ${now > answeredAt ? 'ahead' : 'behind'}`;
  const clock = {
    cell,
    code: 'clock',
    text: `the clock on ${cell} is ${skew}, which skews the timestamps of its metrics`,
  };
  return [
    ...(Math.abs(now - answeredAt) > skewMaxMs ? [clock] : []),
    ...gaps.map((gap) => ({ cell, code: 'gap', text: `${cell}: ${gap}` })),
  ];
}

function joined(answers: readonly (CellHistory & { readonly cellId: CellId })[], period: Period): Series[] {
  const parts = answers.flatMap(({ cellId, series }) => series.map((one) => ({ cellId, ...one })));
  return Array.from(
    Map.groupBy(parts, ({ name }) => name),
    ([name, some]) => {
      const steps = new Steps(period);
      if (some.length > 1) for (const point of some.flatMap((part) => part.points)) steps.add(point);
      const points = some.length > 1 ? steps.points() : (some[0]?.points ?? []);
      return { name, cells: some.map(({ cellId }) => cellId), total: totalOf(points), points };
    },
  );
}

const getMetricHistory: Handler<'getMetricHistory'> = async (context, { query }, { signal }) => {
  const name = query.kind === 'route' && query.name ? routeName(parseRouteName(query.name)) : query.name;
  const state = await currentState(context, signal);
  const ask = (change: Partial<Query>) => metricHistory(context, state, { ...query, ...change }, signal);
  const found = await ask({ name });
  if (query.kind !== 'instance' || name === undefined || found.series.length > 0) return found;
  // Accept the same names as `skep why --at`.
  const kind = kindOf(state, name.replace(/[/:].*|-\*$/, ''));
  if (kind === 'cell') return { ...(await ask({ kind: 'host' })), isHost: true };
  if (kind === 'schedule') return await ask({ name: name.replace(/(-\*)?$/, '-*') });
  if (kind !== undefined || found.missing.length > 0) return found;
  const message = `service, task, schedule or host "${name}" not found, and no metrics match that name in this period`;
  const hint =
    didYouMean(name, [...state.desired.keys(), ...state.cells.keys()]) ??
    'to list the names that have metrics: skep top --all --since 24h';
  throw new SkepError('ResourceNotFound', message, { field: 'name', hint });
};

export const metricHandlers = { getMetricHistory };
