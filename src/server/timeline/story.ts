/** The `skep why --at` handler. Fetches the logs and metrics for that time from the cells. */
import { seesValues } from '../../api/access.ts';
import { type MetricHistory, minuteMs } from '../../api/metrics/history-shapes.ts';
import { withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { didYouMean } from '../../base/core/words.ts';
import type { ClusterEvent } from '../../model/event.ts';
import { eventFacts } from '../../model/event-facts.ts';
import type { CellId } from '../../model/ids.ts';
import { sidecarsMax } from '../../model/sidecar-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { currentState, type Handler } from '../context.ts';
import { type SearchContext, storedLines } from '../logs/search-logs.ts';
import { noSuchCell } from '../lookup.ts';
import { metricHistory } from '../metrics/history.ts';
import { composeStory, type Evidence, storyLinesMax } from './core/compose.ts';
import { kindOf, minutesOf, type StoryContext, storyContextOf } from './core/context.ts';

/** Allowed client clock skew. */
const aheadMaxMs = 5 * minuteMs;
/** The timeout for log lines, so that an unresponsive cell cannot use up the whole request's time. */
const linesDeadlineMs = 6_000;
/** Allows for a cell's clock being slightly ahead, which would cut off the last lines before a crash. */
const skewMs = 2_000;

const story: Handler<'story'> = async (context, { params: { name }, query }, { signal, caller }) => {
  const state = await currentState(context, signal);
  const now = context.clock.now();
  if (query.at > now + aheadMaxMs) {
    const hint = `specify an earlier time; the server time is ${new Date(now).toISOString()}`;
    throw new SkepError('InvalidRequest', 'that time is in the future', { field: 'at', hint });
  }
  const { index, kind: asked = index === undefined ? undefined : 'lrp' } = query;
  if (index !== undefined && asked !== 'lrp') {
    const hint = 'omit the index';
    throw new SkepError('InvalidRequest', 'only services have instances', {
      field: 'index',
      hint,
    });
  }
  const kind = kindOf(state, name, asked && [asked]);
  if (kind === undefined && asked === 'cell') throw noSuchCell(state, name);
  const storyContext = storyContextOf(state, {
    kind: kind ?? asked ?? 'lrp',
    name,
    index,
    at: Math.min(query.at, now),
    now,
  });
  const [lines, metrics] = await Promise.all([
    linesOf(context, storyContext, signal),
    metricsOf(context, state, storyContext, signal),
  ]);
  // Logs and metrics may outlast all of a removed LRP's events.
  if (kind === undefined && lines.lines.length === 0 && metrics.usage === undefined) {
    const names = [
      ...state.desired.keys(),
      ...state.tasks.keys(),
      ...state.schedules.keys(),
      ...state.cells.keys(),
    ];
    const hint = didYouMean(name, names) ?? 'to find the names of removed resources: skep events';
    const kind = asked === undefined ? 'service, task, schedule or host' : storyKindWord(asked);
    const message = `no record of ${kind} "${name}"`;
    throw new SkepError('ResourceNotFound', message, { field: 'name', hint });
  }
  return composeStory(state, storyContext, { ...lines, ...metrics }, seesValues(caller));
};

const sidecarOf = (incident: ClusterEvent | undefined): string | undefined =>
  incident && eventFacts(incident).sidecar;

async function linesOf(
  context: SearchContext,
  { workload, incident, cellId, focusAt, bornAt }: StoryContext,
  signal: AbortSignal,
): Promise<Pick<Evidence, 'lines' | 'missingLines'>> {
  if (workload === undefined) return { lines: [], missingLines: [] };
  // Filter by instance guid, since the old instance at this index also logs during an update.
  const { instanceGuid, isRestarted } = incident ? eventFacts(incident) : {};
  const hasEnded = workload.kind === 'task' || (instanceGuid !== undefined && !isRestarted);
  const query = {
    [workload.kind]: [workload.name],
    cell: incident?.cellId as CellId | undefined,
    instanceGuid,
    // A noisy sidecar must not crowd out the crashed container's lines.
    sidecar:
      incident?.cause && incident.type === 'instance.crashed' ? (sidecarOf(incident) ?? '') : undefined,
    since: bornAt > skewMs ? bornAt - skewMs : undefined,
    until: focusAt + (hasEnded ? skewMs : 0),
    tail: storyLinesMax,
  };
  const late = () => new SkepError('Timeout', `no response within ${linesDeadlineMs / 1_000} s`);
  try {
    const { lines, missing } = await withDeadline(context.clock, linesDeadlineMs, signal, late, (within) =>
      storedLines(context, query, within),
    );
    return { lines: lines.slice(-2 * storyLinesMax), missingLines: missing };
  } catch (error) {
    signal.throwIfAborted();
    return {
      lines: [],
      missingLines: [{ reason: 'failed', cellId: cellId ?? 'a host', text: messageOf(error) }],
    };
  }
}

async function metricsOf(
  context: SearchContext,
  state: ClusterState,
  storyContext: StoryContext,
  signal: AbortSignal,
): Promise<Omit<Evidence, 'lines' | 'missingLines'>> {
  const { workload, cellId: known, incident, states } = storyContext;
  const period = { ...minutesOf(storyContext), stepMinutes: 1 };
  const cells = new Set([known, ...states.map(({ cellId }) => cellId)].filter((one) => one !== undefined));
  // Ignore host outages from before the subject ran there.
  const wasLost = storyContext.own.some(
    ({ type, at }) => (type === 'instance.suspect' || type === 'cell.lost') && at >= period.since,
  );
  const missingMetrics: string[] = [];
  const ask = async (query: Parameters<typeof metricHistory>[2]): Promise<MetricHistory['series']> => {
    try {
      const { series, missing } = await metricHistory(context, state, { ...period, ...query }, signal);
      for (const { cell, code, text } of missing)
        if ((cells.size === 0 || cells.has(cell)) && (code !== 'lost' || wasLost)) missingMetrics.push(text);
      return series;
    } catch (error) {
      if (!(error instanceof SkepError) || error.code !== 'ResourceNotFound') throw error;
      missingMetrics.push(`metrics from ${query.cell}: the host is no longer in the cluster`);
      return [];
    }
  };
  const own =
    workload &&
    ask({
      kind: 'instance',
      name: workload.name,
      cell: known as CellId | undefined,
      sort: 'memory',
      limit: 2 * sidecarsMax,
    }).then((all) => all.find(({ name }) => name.split(':')[1] === sidecarOf(incident)));
  const cell = (known ?? (await own)?.cells[0]) as CellId | undefined;
  const ofHost = (kind: 'host' | 'instance', sort: 'cpu' | 'memory') =>
    cell ? ask({ kind, cell, sort, limit: 4 }) : [];
  const [usage, [hostUsage], byMemory, byCpu] = await Promise.all([
    own,
    ofHost('host', 'cpu'),
    ofHost('instance', 'memory'),
    ofHost('instance', 'cpu'),
  ]);
  return { usage, cellId: cell, hostUsage, byMemory, byCpu, missingMetrics };
}

export const storyHandlers = { story };

const storyKindWord = (kind: string): string => ({ lrp: 'service', cell: 'host' })[kind] ?? kind;
