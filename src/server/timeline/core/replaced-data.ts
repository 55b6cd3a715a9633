/** Reports who replaced a service's data, so that a takeover is not mistaken for a lossless failover. */
import { atText } from '../../../api/moments.ts';
import type { ClusterEvent, EventType } from '../../../model/event.ts';
import { eventFacts, sourceOf } from '../../../model/event-facts.ts';
import type { Millis, ProcessGuid } from '../../../model/ids.ts';
import { volumeText } from '../../../model/volume-use.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { volumesKept } from '../../../store/core/volumes.ts';
import { personOf } from '../../../wording/status/event-text.ts';
import { beforeMs, type StoryContext } from './context.ts';
import { endOf } from './later-events.ts';
import { recoveryTime } from './outage.ts';
import { namesOf } from './states.ts';

const replacing: readonly EventType[] = ['volume.takeover', 'volume.restored', 'volume.switched'];

export function replacedDataTexts(
  state: ClusterState,
  context: StoryContext,
  sequel: readonly ClusterEvent[],
): string[] {
  const { kind, name, allEvents, incident, focusAt } = context;
  const volumesOf = (guid: string): string[] => volumesKept(state, guid as ProcessGuid).map(volumeText);
  const own = kind === 'lrp' ? volumesOf(name) : [];
  const losses = [incident ?? [], sequel].flat().filter(({ type }) => type === 'instance.suspect');
  // A manual takeover may come hours later, so search the whole outage.
  const isInOutage = ({ subject, at }: ClusterEvent): boolean =>
    losses.some(
      (loss) =>
        [eventFacts(loss).volume, ...volumesOf(sourceOf(loss))].includes(subject) &&
        at >= loss.at &&
        at <= outageEnd(context, loss),
    );
  return allEvents
    .filter(({ type, at }) => replacing.includes(type) && at >= focusAt - beforeMs)
    .filter((one) => (own.includes(one.subject) && one.at <= endOf(context)) || isInOutage(one))
    .map(
      ({ actor = 'Someone', subject, at, message }) =>
        `${personOf(actor)} replaced the data in volume ${subject} ${atText(at)}: ${message}`,
    );
}

function outageEnd({ allEvents }: StoryContext, loss: ClusterEvent): Millis {
  const later = allEvents.filter((one) => one.at > loss.at && sourceOf(one) === sourceOf(loss));
  const ends = (namesOf(loss) ?? [loss.subject]).map((name) => recoveryTime(later, name));
  return Math.max(...ends.map((end) => (typeof end === 'number' ? end : Infinity)));
}
