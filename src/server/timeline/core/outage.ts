/** Finds the start and end of an outage. */
import { defaults } from '../../../model/defaults.ts';
import type { ClusterEvent } from '../../../model/event.ts';
import { eventFacts, isFailedTask } from '../../../model/event-facts.ts';
import type { Millis } from '../../../model/ids.ts';
import { knownBy, namesOf } from './states.ts';

/** Maximum gap between two events that describe the same occurrence. */
const echoMs = 60_000;
/** Crashes further apart than this are not a loop. The maximum restart backoff is 16 minutes. */
const loopGapMs = 20 * 60_000;

const shareInstance = (a: ClusterEvent, b: ClusterEvent): boolean =>
  namesOf(a)?.some((name) => namesOf(b)?.includes(name)) === true;

/** Whether the event is a user's change to the LRP. */
export const isChange = ({ type, actor }: ClusterEvent): boolean =>
  type.startsWith('lrp.') && actor !== undefined;

/**
 * Backdates crashes that were reported late because the agent or all servers were down. Requires a matching reconnect
 * or election event, so a wrong cell clock moves nothing.
 */
export function withLateCrashes(allEvents: readonly ClusterEvent[]): ClusterEvent[] {
  const returns = allEvents.filter(({ type }) =>
    ['brain.elected', 'cell.joined', 'cell.changed'].includes(type),
  );
  const all = allEvents.map((event): ClusterEvent => {
    if (event.type !== 'instance.crashed' || event.cause === undefined) return event;
    const { endedAt = event.at } = eventFacts(event);
    const isLate =
      event.at - endedAt > 10_000 &&
      returns.some(
        ({ at, cellId = event.cellId }) =>
          cellId === event.cellId && at > endedAt && Math.abs(at - event.at) < echoMs,
      );
    return isLate ? { ...event, at: endedAt, cause: { ...event.cause, noticedAt: event.at } } : event;
  });
  return all.sort((a, b) => a.at - b.at);
}

/** Returns the final task event of a failed run, or undefined if the run had no task. */
export function taskOfRun(own: readonly ClusterEvent[], failed: ClusterEvent): ClusterEvent | undefined {
  const before = own.findLast(
    (one) =>
      one !== failed &&
      one.at <= failed.at &&
      (one.type === 'schedule.failed' || one.type === 'task.cancelled' || isFailedTask(one)),
  );
  return before?.type.startsWith('task.') && failed.at - before.at < echoMs ? before : undefined;
}

/**
 * Traces an event to its origin: a schedule failure to its task, and a crash reported after a power cut to the host
 * loss.
 */
export function originOf(own: readonly ClusterEvent[], event: ClusterEvent): ClusterEvent {
  if (event.type === 'schedule.failed') {
    const task = taskOfRun(own, event);
    return task && isFailedTask(task) ? task : event;
  }
  if (event.type !== 'instance.crashed' || !mayBeShutdown(event)) return event;
  const past = own.slice(0, Math.max(0, own.indexOf(event)));
  const [earlier, last] = [undefined, undefined, ...past.filter(isThere(event))].slice(-2);
  const loss = last?.type === 'instance.recovered' && event.at - last.at < echoMs ? earlier : last;
  return loss?.type === 'instance.suspect' ? loss : event;
}

/** Whether the exit is consistent with a host shutdown. */
const mayBeShutdown = ({ cause }: ClusterEvent): boolean =>
  cause?.code === 'vanished' ||
  (cause?.code === 'exited' && [0, 137, 143, 255].includes(Number(cause['status'])));

const isThere =
  (event: ClusterEvent) =>
  (other: ClusterEvent): boolean =>
    other.cellId === event.cellId && shareInstance(other, event);

/** Returns the first crash of the incident's crash loop. A change to the LRP starts a new loop. */
export function firstOfLoop(own: readonly ClusterEvent[], incident: ClusterEvent): ClusterEvent {
  let first = incident;
  if (incident.type !== 'instance.crashed') return first;
  for (const event of own.slice(0, Math.max(0, own.indexOf(incident))).reverse()) {
    const isHealed =
      event.type === 'instance.running' &&
      event.subject === incident.subject &&
      first.at - event.at > defaults.crashResetAfterMs;
    if (isChange(event) || isHealed || first.at - event.at > loopGapMs) break;
    if (event.type === 'instance.crashed' && event.subject === incident.subject) first = event;
  }
  return first;
}

/**
 * Returns when the instance was ready again, `never` if no later event shows it, or `unknown` if it was stopped or
 * events are missing.
 *
 * @param later the LRP's events since the outage began
 */
export function recoveryTime(
  later: readonly ClusterEvent[],
  name: string,
): Millis | 'never' | 'removed' | 'unknown' {
  const isOwn = (event: ClusterEvent): boolean => namesOf(event)?.includes(name) === true;
  for (const [place, event] of later.entries()) {
    if (event.type === 'lrp.removed') return 'removed';
    if (event.type === 'events.dropped') return 'unknown';
    if (!isOwn(event)) continue;
    if (event.type === 'instance.completed' || event.cause?.code === 'scaled') return 'unknown';
    if (knownBy(event)?.state !== 'running' || eventFacts(event).isRestarted) continue;
    // A start that crashes within a minute does not end the outage, nor does a host that returns without its
    // containers.
    const crash = later.find(
      (one, at) => at > place && one.type === 'instance.crashed' && isOwn(one) && !eventFacts(one).isOld,
    );
    if (crash === undefined || crash.at - event.at >= echoMs) return event.at;
  }
  return 'never';
}
