/** Compares where each service stores its data before and after a deployment. */

import type { Revision } from '../../model/application-record.ts';
import { placeText } from '../../model/data-places.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { lrpOf } from '../../store/core/definitions.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { mountedDataLeft, placesOnCells } from '../mounts/data-places.ts';
import { type ServiceChange, startsAnew } from './compare-services.ts';

/**
 * Describes the data that a change leaves behind, in one sentence per location.
 * @param current the last revision. After `skep down` nothing is running, but its data still exists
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

  // During a paused update, some instances still run the previous definition.
  const running = [...(state.actual.get(guid)?.values() ?? [])].flatMap(
    ({ ordinary }) => (before && ordinary && lrpOf(state, ordinary.value)) ?? [],
  );
  return [...new Set([...new Set([ran, ...running])].flatMap((one) => mountedDataLeft(state, one, next)))];
}

/**
 * Describes the `VOLUME`s that lose their instance in a scale-down. The cell deletes them after a few days, whereas
 * mounted data is kept until the instance returns.
 */
function leftByScaling(state: ClusterState, next: DesiredLrp): string[] {
  if (next.everyCell === true) return [];
  const sentences = placesOnCells(state, next)
    .filter(({ kind, index }) => kind === 'image' && index >= next.instances)
    .map((place) => `${next.guid} will stop an instance that has data in ${placeText(place)}`);
  return [...new Set(sentences)];
}
