/** Gathers the context for `skep why --at`: the subject's events, its state at the time and the nearest incident. */

import { type StoryKind, storyKinds } from '../../../api/timeline/story-command.ts';
import { defaults } from '../../../model/defaults.ts';
import type { ClusterEvent } from '../../../model/event.ts';
import { eventFacts, isFailedTask, sourceOf } from '../../../model/event-facts.ts';
import type { Millis } from '../../../model/ids.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { firstOfLoop, originOf, taskOfRun, withLateCrashes } from './outage.ts';
import { recordedEvents } from './recorded.ts';
import { instanceStates, isForcedOut, knownBy, namesOf, type StateWithEvent } from './states.ts';

/** The search window. Users give approximate times and notice problems after they start. */
export const beforeMs = 15 * 60_000;
export const afterMs = 5 * 60_000;
/** Minutes of metrics to show, chosen to fit an 80-column terminal. */
export const storyMinutes = 9;

export interface Question {
  readonly kind: StoryKind;
  readonly name: string;
  readonly index?: number | undefined;
  readonly at: Millis;
  readonly now: Millis;
}

export interface StoryContext extends Question {
  /** `web` or `web/2`. */
  readonly subject: string;
  /** All cluster events, oldest first. `own` has those about the subject. */
  readonly allEvents: readonly ClusterEvent[];
  readonly own: readonly ClusterEvent[];
  /** The event log has been full, or nearly so. */
  readonly areEventsCut: boolean;
  readonly states: readonly StateWithEvent[];
  readonly troubles: readonly ClusterEvent[];
  readonly incident: ClusterEvent | undefined;
  /** The first crash of the incident's crash loop, or the incident itself. */
  readonly first: ClusterEvent | undefined;
  /** The instance that still ran when its replacement crashed. */
  readonly old: StateWithEvent | undefined;
  /** When the LRP that existed at the time was created, or 0 if unknown. */
  readonly bornAt: Millis;
  /** The time of the incident, or else `at`. */
  readonly focusAt: Millis;
  readonly cellId: string | undefined;
  /** The workload whose logs are shown. */
  readonly workload: { readonly kind: 'lrp' | 'task'; readonly name: string } | undefined;
}

function isOf(event: ClusterEvent, kind: StoryKind, name: string): boolean {
  const [topic] = event.type.split('.');
  if (kind === 'cell') return topic === 'cell' && event.subject === name;
  if (kind === 'task') return topic === 'task' && event.subject === name;
  if (!event.subject.startsWith(name) || sourceOf(event) !== name) return false;
  if (kind === 'lrp') return topic === 'lrp' || topic === 'instance';
  return topic === 'schedule' || (topic === 'task' && event.subject !== name);
}

/** Returns undefined if no record or event has this name. */
export function kindOf(
  state: ClusterState,
  name: string,
  kinds: readonly StoryKind[] = storyKinds,
): StoryKind | undefined {
  const records: Record<StoryKind, ReadonlyMap<string, unknown>> = {
    lrp: state.desired,
    task: state.tasks,
    schedule: state.schedules,
    cell: state.cells,
  };
  const events = [...state.events.values()];
  return (
    kinds.find((kind) => records[kind].has(name)) ??
    kinds.find(
      (kind) =>
        events.some((event) => isOf(event, kind, name)) || recordedEvents(state, kind, name).length > 0,
    )
  );
}

/** `web` for an alert about `web` or `web:2`. */
export const alertSubject = (event: ClusterEvent): string | undefined =>
  event.type === 'alert.sent' ? eventFacts(event).subject?.split(':')[0] : undefined;

/** An event's significance, or 0 if it is not a problem. Crashes and host losses outrank their consequences. */
function weightOf(event: ClusterEvent): number {
  const { type, cellId } = event;
  if (
    ['cell.lost', 'instance.crashed', 'instance.suspect', 'schedule.failed'].includes(type) ||
    isFailedTask(event) ||
    isForcedOut(event)
  )
    return 2;
  const isRefused = type === 'task.rejected' || (type === 'instance.unplaced' && cellId === undefined);
  return isRefused ||
    type === 'instance.stuck' ||
    type === 'instance.unready' ||
    eventFacts(event).returnsTo !== undefined
    ? 1
    : 0;
}

export function storyContextOf(state: ClusterState, question: Question): StoryContext {
  const { kind, name, index, at } = question;
  const subject = index === undefined ? name : `${name}/${index}`;
  const isMeant = (one: string): boolean => index === undefined || one === subject;
  const allEvents = withLateCrashes([...state.events.values()]);
  const recorded = recordedEvents(state, kind, name).filter((event) => isMeant(event.subject));
  const told = allEvents.flatMap((event) => {
    // A restore leaves a gap in every subject's events.
    if (event.type === 'backup.restored' && event.cause) return { ...event, type: 'events.dropped' as const };
    const isOwn = isOf(event, kind, name) && (namesOf(event)?.some(isMeant) ?? true);
    return isOwn || (event.type === 'events.dropped' && event.subject === name) ? event : [];
  });
  const own = kind === 'task' || kind === 'schedule' ? withRecorded(told, recorded) : oneLife(told, at + 999);
  const bornAt = own[0]?.type === 'lrp.desired' ? own[0].at : 0;
  const statesOf = (time: Millis): StateWithEvent[] =>
    statesAt(kind, time, own, recorded).filter((one) => isMeant(one.name));
  // Times are shown in whole seconds, so include everything within that second.
  const until = at % 1_000 === 0 ? at + 999 : at;
  const states = statesOf(until).map((one) => (kind === 'lrp' ? one : withItsHost(allEvents, one, until)));
  const onCell =
    kind === 'cell'
      ? allEvents.filter(
          (one) => one.cellId === name && (one.type === 'instance.crashed' || isForcedOut(one)),
        )
      : [];
  // A full disk or a failing readiness check leaves no other event.
  const alerts = allEvents.filter(
    (event) => alertSubject(event) === name && event.at >= bornAt && !eventFacts(event).isResolved,
  );
  const troubles = [...own.filter((event) => weightOf(event) > 0), ...onCell, ...alerts].sort(
    (a, b) => a.at - b.at,
  );
  const nearest = isRestore(gapIn(own, at, at)) ? undefined : incidentOf(at, troubles, states);
  const incident = nearest && originOf(own, nearest);
  const run = incident?.type === 'schedule.failed' ? taskOfRun(own, incident) : undefined;
  // Use the host and run at the time of the incident, not at the requested time.
  const then =
    incident === undefined ? states : kind === 'schedule' ? [run && knownBy(run)] : statesOf(incident.at);
  const only = then.length === 1 ? then[0] : undefined;
  const cellId = kind === 'cell' ? name : (incident?.cellId ?? only?.cellId);
  // For a finished run, show the logs and metrics from when it ended.
  const endedAt = kind !== 'lrp' && only?.state === 'completed' ? only.since : undefined;
  const focusAt = incident?.at ?? endedAt ?? at;
  const workload = workloadOf(kind, subject, incident, only);
  const areEventsCut = allEvents.length >= defaults.eventsThinned;
  return {
    ...question,
    subject,
    areEventsCut,
    allEvents,
    own,
    states,
    troubles,
    incident,
    first: incident && firstOfLoop(own, incident),
    old:
      incident?.type === 'instance.crashed'
        ? then.find(
            (one) => one?.name === incident.subject && one.state === 'running' && one.event !== incident,
          )
        : undefined,
    bornAt,
    focusAt,
    cellId,
    workload,
  };
}

/** A task gets no event when its host is lost. It fails only a minute later. */
function withItsHost(allEvents: readonly ClusterEvent[], task: StateWithEvent, at: Millis): StateWithEvent {
  if (task.state !== 'running') return task;
  const last = allEvents.findLast(
    (one) =>
      one.subject === task.cellId && one.at <= at && (one.type === 'cell.lost' || one.type === 'cell.joined'),
  );
  return (last?.type === 'cell.lost' && last.at > task.since && knownBy(last, task.name)) || task;
}

/** A name can be reused after a removal, so keep only the events of the LRP that existed at the time. */
function oneLife(events: readonly ClusterEvent[], at: Millis): ClusterEvent[] {
  const from = Math.max(
    0,
    events.findLastIndex((one) => one.type === 'lrp.desired' && one.at <= at),
  );
  const next = events.findIndex((one, place) => place > from && one.type === 'lrp.desired');
  return events.slice(from, next < 0 ? undefined : next);
}

/** Picks the incident that best matches the requested time. */
function incidentOf(
  at: Millis,
  problems: readonly ClusterEvent[],
  states: readonly StateWithEvent[],
): ClusterEvent | undefined {
  // Anything still down at the time is explained by an earlier event, not by a later one or an alert.
  const down = states.filter((one) => one.state !== 'running' && weightOf(one.event) > 0);
  const isTooLate = (event: ClusterEvent): boolean =>
    down.some(({ name }) => event.type === 'alert.sent' || (event.at > at && name === event.subject));
  const near = problems.filter(
    (event) => event.at >= at - beforeMs && event.at <= at + afterMs && !isTooLate(event),
  );
  // Each weight level is worth two minutes of distance. A host loss outranks the crashes around it.
  const distance = (event: ClusterEvent): number =>
    Math.abs(event.at - at) - 120_000 * (event.type === 'cell.lost' ? 3 : weightOf(event));
  return [...near, ...down.map(({ event }) => event)].sort((a, b) => distance(a) - distance(b))[0];
}

/** The minutes whose metrics the page shows. */
export function minutesOf({ focusAt }: StoryContext): { since: Millis; until: Millis } {
  const until = focusAt - (focusAt % 60_000) + 60_000;
  return { since: Math.max(0, until - storyMinutes * 60_000), until };
}

/** A record and its event are written a moment apart. */
function withRecorded(told: readonly ClusterEvent[], recorded: readonly ClusterEvent[]): ClusterEvent[] {
  const isTold = ({ type, subject, at }: ClusterEvent): boolean =>
    told.some(
      (one) =>
        one.subject === subject &&
        (one.type === type || (one.type === 'task.cancelled' && type === 'task.completed')) &&
        Math.abs(one.at - at) < 10_000,
    );
  return [...told, ...recorded.filter((event) => !isTold(event))].sort((a, b) => a.at - b.at);
}

/** Whether the time predates the event log. The preceding window matters only if events were pruned. */
export const isBeforeEvents = ({ allEvents, areEventsCut, at }: StoryContext): boolean =>
  at - (areEventsCut ? beforeMs : 0) < (allEvents[0]?.at ?? Infinity);

/** Finds the last `events.dropped` gap that overlaps this period. */
export const gapIn = (own: readonly ClusterEvent[], since: Millis, until: Millis): ClusterEvent | undefined =>
  own.findLast(
    (one) => one.type === 'events.dropped' && one.at >= since && (eventFacts(one).since ?? one.at) <= until,
  );

export const isRestore = (gap: ClusterEvent | undefined): boolean => gap?.cause?.code === 'restored';

function statesAt(
  kind: StoryKind,
  at: Millis,
  own: readonly ClusterEvent[],
  recorded: readonly ClusterEvent[],
): StateWithEvent[] {
  const past = gapIn(own, at, at) ? [] : own.filter((event) => event.at <= at);
  const known =
    kind === 'lrp' ? instanceStates(past) : past.flatMap((event) => knownBy(event) ?? []).slice(-1);
  if (kind === 'task' || kind === 'schedule') return known;
  const names = new Set(known.map(({ name }) => name));
  const lasting = recorded.filter((event) => event.at <= at && !names.has(event.subject));
  return [...known, ...lasting.flatMap((event) => knownBy(event) ?? [])];
}

function workloadOf(
  kind: StoryKind,
  subject: string,
  incident?: ClusterEvent,
  only?: StateWithEvent,
): StoryContext['workload'] {
  if (incident?.type.startsWith('task.')) return { kind: 'task', name: incident.subject };
  if (incident?.type.startsWith('instance.') && incident.subject.includes('/'))
    return { kind: 'lrp', name: incident.subject };
  if (kind === 'lrp' || kind === 'task') return { kind, name: subject };
  return kind === 'schedule' && only ? { kind: 'task', name: only.name } : undefined;
}
