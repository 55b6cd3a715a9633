/**
 * A full event log drops its oldest events, so a crash loop or frequent job could evict a whole night's history. Their
 * repeated events are dropped first, and replaced with a marker for the incomplete period.
 */
import { defaults } from '../../model/defaults.ts';
import type { ClusterEvent, EventType } from '../../model/event.ts';
import { eventFacts, isFailedTask, sourceOf } from '../../model/event-facts.ts';
import type { Millis } from '../../model/ids.ts';

const repeating: ReadonlySet<EventType> = new Set([
  'instance.placed',
  'instance.running',
  'instance.ready',
  'instance.unready',
  'instance.crashed',
  'instance.completed',
  'instance.retired',
  'instance.evacuating',
  'instance.unplaced',
  'task.started',
  'task.completed',
  'task.rejected',
  'schedule.started',
]);

const hourMs = 3_600_000;
/** For each kind of event in an hour, keep this many of the first, plus the last. */
const firstKept = 3;
/** Recent events are never dropped, because alerts and `skep status` read them. */
const freshMs = 300_000;
/** Dropping fewer events is not worth a gap marker. */
const droppedMin = 10;

type Entry = readonly [id: string, event: ClusterEvent];

export interface Thinning {
  /** The gap marker. Write it before deleting the events. */
  readonly note: ClusterEvent;
  /** IDs of the events to delete, including earlier markers that `note` replaces. */
  readonly dropped: readonly string[];
}

/** The busiest hour of the busiest LRP or schedule loses its events first. */
export function thinEvents(events: ReadonlyMap<string, ClusterEvent>, now: Millis): Thinning[] {
  if (events.size < defaults.eventsCrowded) return [];
  const hours = Map.groupBy(
    [...events].filter(([, event]) => event.at < now - freshMs && mayGo(event)),
    ([, event]) => `${sourceOf(event)} ${Math.floor(event.at / hourMs)}`,
  );
  const busiest = Array.from(hours.values(), (entries) => ({ entries, spare: spareOf(entries) }))
    .filter(({ spare }) => spare.length >= droppedMin)
    .sort((a, b) => b.spare.length - a.spare.length);
  const thinnings: Thinning[] = [];
  let surplus = events.size - defaults.eventsThinned;
  for (const { entries, spare } of busiest) {
    if (surplus < droppedMin) break;
    const thinning = thinningOf([...spare.slice(0, surplus), ...entries.filter(isNote)]);
    thinnings.push(thinning);
    surplus -= thinning.dropped.length - 1;
  }
  return thinnings;
}

/** Events with an actor are part of the audit trail, and are kept. */
const mayGo = ({ type, actor }: ClusterEvent): boolean =>
  type === 'events.dropped' || (repeating.has(type) && actor === undefined);

const isNote = ([, { type }]: Entry): boolean => type === 'events.dropped';

/** Returns the droppable events, oldest first. */
function spareOf(entries: readonly Entry[]): Entry[] {
  const kinds = Map.groupBy(
    entries.filter((entry) => !isNote(entry)),
    ([, event]) => [event.type, event.cellId, event.cause?.code, isFailedTask(event)].join(),
  );
  return [...kinds.values()]
    .flatMap((alike) => alike.slice(firstKept, -1))
    .sort(([a], [b]) => (a < b ? -1 : 1));
}

function thinningOf(entries: readonly Entry[]): Thinning {
  const events = entries.map(([, event]) => event);
  const since = Math.min(
    ...events.map((event) => (isNote(['', event]) && eventFacts(event).since) || event.at),
  );
  const note: ClusterEvent = {
    v: 1,
    type: 'events.dropped',
    at: Math.max(...events.map(({ at }) => at)),
    subject: sourceOf(events[0] as ClusterEvent),
    message: `most repeated events for this resource since ${new Date(since).toISOString()} were dropped from the event log to save space`,
    cause: { code: 'repeated', since },
  };
  return { note, dropped: entries.map(([id]) => id) };
}
