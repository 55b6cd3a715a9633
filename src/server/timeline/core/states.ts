/** Reconstructs the past state of instances, tasks and cells from their events. */
import type { PastState } from '../../../api/timeline/story-shapes.ts';
import type { ClusterEvent, EventType } from '../../../model/event.ts';
import { eventFacts, isFailedTask } from '../../../model/event-facts.ts';

/** A past state and the event that caused it. */
export interface StateWithEvent extends PastState {
  readonly event: ClusterEvent;
}

const states: Partial<Record<EventType, string>> = {
  'instance.placed': 'starting',
  'instance.running': 'running',
  'instance.recovered': 'running',
  'instance.ready': 'running',
  'instance.unready': 'unready',
  'instance.crashed': 'crashed',
  'instance.completed': 'completed',
  'instance.suspect': 'lost',
  'instance.unplaced': 'waiting',
  'task.desired': 'waiting',
  'task.rejected': 'waiting',
  'task.started': 'running',
  'task.completed': 'completed',
  'task.cancelled': 'cancelled',
  'cell.joined': 'present',
  'cell.lost': 'lost',
};

/** Whether Skep stopped a desired instance before a replacement was running. */
export function isForcedOut(event: ClusterEvent): boolean {
  if (event.type !== 'instance.retired' && event.type !== 'instance.unplaced') return false;
  const code = event.cause?.code ?? '';
  if (code === 'drained-by-force' || code === 'drain-deadline') return true;
  return ['drained', 'preempted'].includes(code) && !eventFacts(event).isOld;
}

export function knownBy(event: ClusterEvent, name = event.subject): StateWithEvent | undefined {
  const state = isFailedTask(event)
    ? 'failed'
    : eventFacts(event).isRestarted
      ? 'running'
      : event.cause?.code === 'unready'
        ? 'unready'
        : states[event.type];
  return state === undefined ? undefined : { name, state, since: event.at, cellId: event.cellId, event };
}

/** An index has an old instance beside its replacement during an update, a drain or the loss of a cell. */
interface Slots {
  current?: StateWithEvent | undefined;
  old?: StateWithEvent | undefined;
}

/** @param events one LRP's events, up to the requested time */
export function instanceStates(events: readonly ClusterEvent[]): StateWithEvent[] {
  const all = new Map<string, Slots>();
  for (const event of events) {
    // Earlier state is unreliable after a gap.
    if (['events.dropped', 'lrp.desired', 'lrp.removed'].includes(event.type)) all.clear();
    if (!event.type.startsWith('instance.')) continue;
    const names = namesOf(event);
    for (const name of names ?? []) all.set(name, after(all.get(name) ?? {}, event, name));
    if (names !== undefined || event.type === 'instance.placed') continue;
    for (const [name, { current, old }] of all)
      if ([current?.cellId, old?.cellId].includes(event.cellId ?? '')) all.delete(name);
  }
  return [...all.values()].flatMap(({ current, old }) =>
    // Show a crashed replacement even while the old instance is serving.
    [old, current].flatMap((one) =>
      one === undefined || (one === old && current?.state === 'running') ? [] : one,
    ),
  );
}

/** Returns undefined if the event covers several instances without listing them. */
export function namesOf(event: ClusterEvent): string[] | undefined {
  if (event.subject.includes('/')) return [event.subject];
  return eventFacts(event).indexes?.map((index) => `${event.subject}/${index}`);
}

function after({ current, old }: Slots, event: ClusterEvent, name: string): Slots {
  const code = event.cause?.code;
  const { isOld = false } = eventFacts(event);
  const next = knownBy(event, name);
  if (event.type === 'instance.evacuating') return { old: current };
  if (event.type === 'instance.suspect') return isOld ? { current, old: next } : { old: next };
  if (event.type === 'instance.recovered') return { current: old?.state === 'running' ? old : next };
  if (event.type === 'instance.retired') {
    if (code === 'killed') return { current, old };
    // An every-cell instance is not replaced when its cell is drained.
    if (isForcedOut(event) && code !== 'drained' && !isOld)
      return { old, current: { name, state: 'stopped', since: event.at, cellId: event.cellId, event } };
    // A cell gives no cause when its instance takes over from a suspect one.
    const isReplaced = code === 'replaced' || (code === undefined && event.actor === undefined);
    return isOld || isReplaced ? { current } : { old };
  }
  if (next === undefined) return { current, old };
  return isOld ? { current } : { current: next, old };
}
