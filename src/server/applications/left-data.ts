/** Compares where each service has its data before and after an apply. */

import type { Revision } from '../../model/application-record.ts';
import { placeText } from '../../model/data-places.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { lrpOf } from '../../store/core/definitions.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { mountedDataLeft, placesOnCells } from '../mounts/data-places.ts';
import { type ServiceChange, startsAnew } from './compare-services.ts';

/**
 * Says which data a change leaves behind, in one sentence for each place.
 * @param current the last revision. After `skep down` nothing runs, but its data is still there
 */
export function leftDataOf(
  state: ClusterState,
  current: Revision | undefined,
  change: ServiceChange,
): string[] {
  const { guid, before, next } = change;
  const ran = before ?? current?.services.find(({ lrp }) => lrp.guid === guid)?.lrp;
  if (ran === undefined || next === undefined) return [];
  if (!startsAnew(change)) return leftByScaling(state, next);

  // In a paused update, instances still run the definition before.
  const running = [...(state.actual.get(guid)?.values() ?? [])].flatMap(
    ({ ordinary }) => (before && ordinary && lrpOf(state, ordinary.value)) ?? [],
  );
  return [...new Set([...new Set([ran, ...running])].flatMap((one) => mountedDataLeft(state, one, next)))];
}

/**
 * Says which `VOLUME`s lose their instance when it scales down. The cell deletes those after some days, while mounted
 * data waits for its instance to return.
 */
function leftByScaling(state: ClusterState, next: DesiredLrp): string[] {
  if (next.everyCell === true) return [];
  const sentences = placesOnCells(state, next)
    .filter(({ kind, index }) => kind === 'image' && index >= next.instances)
    .map((place) => `${next.guid} will stop an instance that has data in ${placeText(place)}`);
  return [...new Set(sentences)];
}
