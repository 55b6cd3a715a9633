/** Describes Skep's response to an incident, and the outage's duration. */
import { atText } from '../../../api/moments.ts';
import { clipped, someOf } from '../../../base/core/text.ts';
import { spanOf, times } from '../../../base/core/words.ts';
import { type ClusterEvent, isAbout } from '../../../model/event.ts';
import { eventFacts, sourceOf } from '../../../model/event-facts.ts';
import type { ProcessGuid } from '../../../model/ids.ts';
import { serves } from '../../../model/instance-problem.ts';
import { volumeText } from '../../../model/volume-use.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { volumesKept } from '../../../store/core/volumes.ts';
import type { StoryContext } from './context.ts';
import { firstOfLoop, isChange, originOf, recoveryTime } from './outage.ts';
import { isForcedOut, namesOf } from './states.ts';

export function responseText(
  context: StoryContext,
  incident: ClusterEvent,
  sequel: readonly ClusterEvent[],
): string | undefined {
  // Starts after a user's change are not part of Skep's response to the incident.
  const changedAt = sequel.find(isChange)?.at ?? Infinity;
  const unaided = [...new Set([context.first ?? incident, ...sequel.filter(({ at }) => at < changedAt)])];
  const back = unaided.find((event) => eventFacts(event).returnsTo !== undefined);
  const alert = sequel.find((event) => event.type === 'alert.sent' && !eventFacts(event).isResolved);
  // Starts after a rollback run the earlier definition, so they are not restarts.
  const before = unaided.filter(({ at }) => at < (back?.at ?? Infinity) || back === incident);
  const did = [
    incident.type === 'cell.lost' ? undefined : restartText(context, incident, before),
    back && `started a rollback to version ${eventFacts(back).returnsTo} ${atText(back.at)}`,
    alert && `sent an alert to ${alert.subject} ${atText(alert.at)}`,
  ].filter((text) => text !== undefined);
  if (did.length === 0) return undefined;
  return `Skep ${new Intl.ListFormat('en').format(did)}`;
}

function restartText(
  context: StoryContext,
  incident: ClusterEvent,
  events: readonly ClusterEvent[],
): string | undefined {
  if (eventFacts(incident).isFinal) return 'did not restart the instance, because of its restart policy';
  const own = events.filter((event) => isAbout(event, incident.subject));
  if (incident.type === 'instance.suspect') {
    const isGone = own.some((event) => event !== incident && originOf(context.own, event) === incident);
    const first = own.find(
      ({ type }) => type === 'instance.running' || (type === 'instance.recovered' && !isGone),
    );
    if (first === undefined) return undefined;
    if (first.type === 'instance.recovered') return 'kept the instance until its host came back online';
    if (first.cellId === incident.cellId) return 'restarted the instance when its host came back online';
    return `started a replacement on ${first.cellId}`;
  }
  if (incident.type !== 'instance.crashed') return undefined;
  const turns = own.filter(({ type }) =>
    ['instance.crashed', 'instance.placed', 'instance.running'].includes(type),
  );
  const restarts = turns.filter(
    (event, place) =>
      event.type === 'instance.crashed' && (eventFacts(event).isRestarted || place + 1 < turns.length),
  );
  return restarts.length === 0
    ? undefined
    : `restarted it${restarts.length > 1 ? ` ${times(restarts.length)}` : ''}`;
}

export function dataText(
  state: ClusterState,
  { name }: StoryContext,
  events: readonly ClusterEvent[],
): string | undefined {
  if (events.every((event) => eventFacts(event).returnsTo === undefined)) return undefined;
  const volumes = volumesKept(state, name as ProcessGuid).map(volumeText);
  return volumes.length === 0
    ? undefined
    : `The data in ${someOf(volumes, 3)} was not rolled back with the service`;
}

export function unplacedText(incident: ClusterEvent, sequel: readonly ClusterEvent[]): string | undefined {
  if (incident.type === 'instance.unplaced') return undefined;
  const changedAt = sequel.find(isChange)?.at ?? Infinity;
  const backAt =
    sequel.find(
      ({ type, at }) => type === 'instance.running' && at > incident.at && incident.type !== 'cell.lost',
    )?.at ?? Infinity;
  // The event has a `cellId` if the instance was evicted, and none if scheduling failed.
  const event = sequel.find(
    ({ type, at, cellId, cause }) =>
      type === 'instance.unplaced' &&
      at < Math.min(changedAt, backAt) &&
      cellId === undefined &&
      !cause?.code.endsWith('start-limit'),
  );
  return event && `Scheduling failed ${atText(event.at)}: ${event.subject} ${clipped(event.message, 300)}`;
}

/** Formats a duration in its two largest units, such as `1 min 33 s`. */
function lengthText(ms: number): string {
  const [unitMs, nextMs = Infinity] = [86_400_000, 3_600_000, 60_000, 1_000].filter((one) => one <= ms);
  if (unitMs === undefined) return 'less than 1 s';
  return ms % unitMs < nextMs ? spanOf(ms) : `${spanOf(ms)} ${spanOf(ms % unitMs)}`;
}

const backText = (name: string, since: number, at: number): string =>
  `${name} recovered after ${lengthText(at - since)}, ${atText(at)}`;

const outages = ['instance.crashed', 'instance.suspect', 'instance.unready'];

/** Describes recovery times. For a lost host, covers the host and its instances, longest outage first. */
export function outageTexts(
  state: ClusterState,
  context: StoryContext,
  incident: ClusterEvent,
  sequel: readonly ClusterEvent[],
): string[] {
  const { allEvents, own, first = incident } = context;
  const isHost = incident.type === 'cell.lost';
  const { isOld, isRestarted } = eventFacts(incident);
  // A brief run between two crashes of a loop is not a recovery.
  const isLoop =
    first !== incident ||
    sequel.some(
      (one) =>
        one.type === 'instance.crashed' && incident.type === one.type && firstOfLoop(own, one) === incident,
    );
  if (
    !isHost &&
    ((!outages.includes(incident.type) && !isForcedOut(incident)) ||
      context.old ||
      (isOld && !isForcedOut(incident)) ||
      isRestarted ||
      isLoop)
  )
    return [];
  const starts = isHost ? sequel.filter(({ type }) => type === 'instance.suspect') : [incident];
  const later = Map.groupBy(
    allEvents.filter(({ at }) => at >= incident.at - 10_000),
    sourceOf,
  );
  const ends = starts.flatMap((start) => {
    const events = later.get(sourceOf(start)) ?? [];
    const after = events.slice(events.indexOf(start) + 1);
    return (namesOf(start) ?? []).flatMap((name) => {
      const end = recoveryTime(after, name);
      if (typeof end === 'number') return { end, text: backText(name, start.at, end) };
      if (end === 'removed')
        return { end: Number.MAX_VALUE, text: `${name} stayed down until it was removed` };
      return end === 'never' && isDown(state, name)
        ? { end: Number.MAX_VALUE, text: `${name} has not recovered since` }
        : [];
    });
  });
  const joined = isHost ? own.find(({ type, at }) => type === 'cell.joined' && at > incident.at) : undefined;
  const texts = [...new Set(ends.sort((a, b) => b.end - a.end).map(({ text }) => text))];
  return [
    ...(joined ? [backText(incident.subject, incident.at, joined.at)] : []),
    ...(texts.length > 0 ? [someOf(texts, 3, ';')] : []),
  ];
}

/** Checks the current record, since events may be dropped during a burst of starts. */
function isDown({ actual }: ClusterState, name: string): boolean {
  const [guid, index] = name.split('/');
  const slots = actual.get(guid as ProcessGuid)?.get(Number(index));
  return !serves({ ordinary: slots?.ordinary?.value, evacuating: slots?.evacuating?.value });
}
