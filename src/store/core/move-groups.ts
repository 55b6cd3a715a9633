/** Decides which volumes move together. */

import type { CellId, ProcessGuid } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import { groupCandidates, isReplicaVolume, mountSetOf } from './recovery-groups.ts';
import type { ClusterState } from './state.ts';
import { volumesOn } from './volumes.ts';

export type MoveGroup = readonly [Volume, ...Volume[]];

/** The volume, followed by the rest of its recovery group. With `isAlone`, only those that it is mounted with. */
export function movingWith(state: ClusterState, volume: Volume, isAlone = false): MoveGroup {
  const others = isAlone ? [] : groupCandidates(state, volume).slice(1).flat();
  return [...mountSetOf(state, volume), ...others];
}

/**
 * The groups for a drain. An application's volumes form one, so that they stop once and still recover from the same instant. Per-instance
 * volumes, and volumes outside applications, move only with those that they are mounted with.
 */
export function moveGroupsOn(state: ClusterState, host: CellId): MoveGroup[] {
  const movable = volumesOn(state, host)
    .filter((volume) => volume.home === host && volume.isNew !== true && !isPerHostVolume(state, volume))
    .sort((a, b) => a.domain.localeCompare(b.domain) || a.name.localeCompare(b.name));

  const groupKeyOf = (volume: Volume): string => {
    const mounted = mountSetOf(state, volume);
    const isSpread = mounted.every((member) => isReplicaVolume(state, member));
    if (state.applications.has(volume.domain) && !isSpread) return volume.domain;
    return `${volume.domain}/${mounted.map(({ name }) => name).sort()[0]}`;
  };
  return [...Map.groupBy(movable, groupKeyOf).values()] as unknown as MoveGroup[];
}

/** Whether the volume belongs to a global service's instance, which makes it useless on another host. */
function isPerHostVolume(state: ClusterState, { domain, name, home }: Volume): boolean {
  if (!name.endsWith(`.${home}`)) return false;
  const isGlobal = (guid: ProcessGuid) =>
    state.everyCellLrps.has(guid) && state.desired.get(guid)?.value.domain === domain;
  return state.volumes.lrpsNaming(name).some(isGlobal);
}
