/** Builds the `skep why --at` report from events, records and cell responses. */
import { logName } from '../../../api/logs/log-filter.ts';
import type { FoundLine, FoundLog, MissingLogs } from '../../../api/logs/log-search.ts';
import { minuteMs, type Series } from '../../../api/metrics/history-shapes.ts';
import { atText, sinceText } from '../../../api/moments.ts';
import { storyCommand, timeWord } from '../../../api/timeline/story-command.ts';
import type { Story } from '../../../api/timeline/story-shapes.ts';
import { clipped, someLines } from '../../../base/core/text.ts';
import { eventFacts } from '../../../model/event-facts.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { lastChange } from './change.ts';
import { beforeMs, gapIn, isBeforeEvents, isRestore, type StoryContext, storyMinutes } from './context.ts';
import { endOf, hostEvents, laterEvents, shownLaterEvents } from './later-events.ts';
import { conclusionOf, otherProblem, summaryOf } from './summary.ts';

export const storyLinesMax = 8;

export interface Evidence {
  readonly lines: readonly (Omit<FoundLine, 'log'> & { readonly log: FoundLog })[];
  readonly missingLines: readonly MissingLogs[];
  readonly usage?: Series | undefined;
  /** The host of the incident, or else that of `usage`. */
  readonly cellId?: string | undefined;
  readonly hostUsage?: Series | undefined;
  /** Usage of the instances and tasks on that host, highest first. */
  readonly byMemory: readonly Series[];
  readonly byCpu: readonly Series[];
  /** Explanations for missing metrics, as complete sentences. */
  readonly missingMetrics: readonly string[];
}

export function composeStory(
  state: ClusterState,
  context: StoryContext,
  evidence: Evidence,
  seesValues: boolean,
): Story {
  const { subject, kind, at, incident } = context;
  const { usage, cellId, hostUsage } = evidence;
  const { change, missing } = lastChange(state, context, seesValues);
  const sequel = laterEvents(context);
  const shown = shownLaterEvents(sequel);
  const neighbours = neighboursOf(evidence);
  const host =
    cellId === undefined
      ? undefined
      : { cellId, usage: hostUsage, neighbours, ...hostEvents(context, cellId, shown.events, neighbours) };
  return {
    subject,
    kind,
    at,
    verdict: conclusionOf(context),
    summary: summaryOf(state, context, change, sequel),
    states: context.states.slice(0, 100).map(({ event: _, ...standing }) => standing),
    incident,
    change,
    lines: evidence.lines.map(({ at, log, stream, text }) => ({
      at,
      name: logName(log),
      stream,
      text: clipped(text, 300),
    })),
    usage: kind === 'cell' ? hostUsage : usage,
    host,
    ...shown,
    missing: [
      ...missingEvents(context),
      ...missingLeader(context, evidence),
      ...missing,
      ...missingLines(context, evidence),
      ...missingUsage(context, evidence),
    ],
    next: nextCommands(context, host),
  };
}

/** Neighbours below these thresholds are too small to be relevant. */
export const busyPercent = 5;
export const largeBytes = 16 * 2 ** 20;

function neighboursOf({ byMemory, byCpu, usage }: Evidence): Series[] {
  const others = (all: readonly Series[]) => all.filter(({ name }) => name !== usage?.name);
  const busy = others(byCpu).filter(({ total }) => (total.cpuPeakPercent ?? 0) >= busyPercent);
  const large = others(byMemory).filter(({ total }) => (total.memoryBytes ?? 0) >= largeBytes);
  const heaviest = [...large.slice(0, 3), ...busy.slice(0, 2)];
  return [...new Map(heaviest.map((one) => [one.name, one])).values()];
}

function missingEvents(context: StoryContext): string[] {
  const { allEvents, own, states, at, focusAt, name } = context;
  const since = Math.min(at, focusAt) - beforeMs;
  const oldestAt = allEvents[0]?.at;
  const names = new Set(states.map((one) => one.name));
  // The event that set an instance's state may be much older than the requested time.
  const lacksState =
    names.size === 0 || own.some(({ subject }) => subject.includes('/') && !names.has(subject));
  const gap = gapIn(own, since, endOf(context)) ?? (lacksState ? gapIn(own, 0, at) : undefined);
  const hasBeginning = own[0]?.type === 'lrp.desired' || own[0]?.type === 'task.desired';
  const isCut =
    oldestAt !== undefined &&
    (isBeforeEvents(context) || (context.areEventsCut && lacksState && !hasBeginning));
  const why = context.areEventsCut ? ', because the oldest events are pruned' : '';
  return [
    ...(isCut ? [`earlier events: the cluster only has events ${sinceText(oldestAt)}${why}`] : []),
    ...(gap && isRestore(gap)
      ? [
          `events ${sinceText(eventFacts(gap).since ?? gap.at)}: a restore ${atText(gap.at)} reverted the cluster to that time`,
        ]
      : []),
    ...(gap === undefined || isRestore(gap)
      ? []
      : [
          `most repeated events for ${name} ${sinceText(eventFacts(gap).since ?? gap.at)}, the last one ${atText(gap.at)}: they were dropped to save space`,
        ]),
  ];
}

/** No event records a server outage, but an election as the next event suggests one. */
function missingLeader(context: StoryContext, { usage, hostUsage }: Evidence): string[] {
  const written = context.allEvents.filter((event) => eventFacts(event).noticedAt === undefined);
  const [last, next] = [
    written.findLast(({ at }) => at <= context.at),
    written.find(({ at }) => at > context.at),
  ];
  if (last === undefined || next === undefined) return [];
  const elected = written.find(
    ({ type, at }) => type === 'brain.elected' && at >= next.at && at < next.at + 15_000,
  );
  if (elected === undefined || (elected.at > endOf(context) && (usage ?? hostUsage) !== undefined)) return [];
  return [
    `events ${sinceText(last.at)} may not have been recorded: all servers may have been down until a leader was elected ${atText(elected.at)}, so the state shown may be wrong`,
  ];
}

function missingLines({ workload }: StoryContext, { lines, missingLines: missing }: Evidence): string[] {
  if (workload === undefined) return [];
  // If the log section is full, earlier gaps would not be shown anyway.
  const firstAt = lines.length < storyLinesMax ? -Infinity : (lines[0]?.at ?? 0);
  const texts = missing
    .filter(({ to = Infinity }) => to >= firstAt)
    .map(({ reason, cellId, text }) => `${reason === 'clock' ? 'log order' : 'logs'} on ${cellId}: ${text}`);
  if (texts.length > 0 || lines.length > 0) return [...someLines([...new Set(texts)], 3)];
  return [`logs for ${workload.name}: no host has any from before that time`];
}

function missingUsage({ kind, workload, incident, subject }: StoryContext, evidence: Evidence): string[] {
  const { missingMetrics } = evidence;
  const usage = kind === 'cell' ? evidence.hostUsage : evidence.usage;
  if (missingMetrics.length > 0) return [...someLines([...new Set(missingMetrics)], 3)];
  const { memoryBytes, memoryLimitBytes = 0 } = usage?.total ?? {};
  if (memoryBytes === undefined) {
    const name = kind === 'cell' ? subject : workload?.name;
    return name
      ? [`CPU and memory usage of ${name}: no host has samples from the preceding ${storyMinutes} minutes`]
      : [];
  }
  const isUnseen =
    kind !== 'cell' && incident?.cause?.code === 'out-of-memory' && memoryBytes < 0.9 * memoryLimitBytes;
  return isUnseen
    ? [
        'a sample showing memory at its limit: samples are at least 15 s apart, so shorter spikes can be missed',
      ]
    : [];
}

function nextCommands(context: StoryContext, host: Story['host']): string[] {
  const { kind, name, subject, workload, focusAt, incident } = context;
  const other = incident === undefined ? otherProblem(context) : undefined;
  const minute = (at: number): string => timeWord(at - (at % minuteMs)).replace(':00Z', 'Z');
  return [
    ...(other ? [storyCommand({ kind, name: subject, at: other.at })] : []),
    ...(workload ? [`skep logs ${workload.name} -n 100 --until ${timeWord(focusAt)}`] : []),
    `skep events ${kind === 'cell' ? '--host ' : ''}${name} --since ${minute(Math.max(0, focusAt - beforeMs))} --until ${minute(endOf(context))}`,
    ...(host?.moreEvents && kind !== 'cell'
      ? [`skep events --host ${host.cellId} --since ${minute(host.since)} --until ${minute(host.until)}`]
      : []),
    ...(host
      ? [`skep top --host ${host.cellId} --since ${minute(host.since)} --until ${minute(host.until)}`]
      : []),
  ];
}
