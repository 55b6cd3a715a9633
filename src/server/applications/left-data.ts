/** Compares where each service stores its data before and after a deployment. */

import { placeText } from '../../model/data-places.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { volumesOf } from '../../model/volume-use.ts';
import { lrpOf } from '../../store/core/definitions.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { mountedDataLeft, placesOnCells } from '../mounts/data-places.ts';
import { type ServiceChange, startsAnew } from './compare-services.ts';
import type { Prepared } from './prepare.ts';

/** Describes the data that a change leaves behind, in one sentence per location. */
export function leftDataOf(
  { state, current, upgrades, dataRollbacks }: Prepared,
  change: ServiceChange,
): string[] {
  const { guid, before, next } = change;
  // After `skep down` nothing is running, but the last revision's data still exists.
  const ran = before ?? current?.services.find(({ lrp }) => lrp.guid === guid)?.lrp;
  if (ran === undefined || next === undefined) return [];
  if (!startsAnew(change)) return leftByScaling(state, next);

  // During a paused update, some instances still run the previous definition.
  const running = [...(state.actual.get(guid)?.values() ?? [])].flatMap(
    ({ ordinary }) => (before && ordinary && lrpOf(state, ordinary.value)) ?? [],
  );
  const upgraded = upgrades.get(guid)?.volume;
  const replaced = dataRollbacks?.includes(guid) ? volumesOf(next, { index: 0 }) : upgraded && [upgraded];
  const left = [...new Set([ran, ...running])].flatMap((one) => mountedDataLeft(state, one, next, replaced));
  return [...new Set(left)];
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
