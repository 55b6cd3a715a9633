/** The capacity that a standby host keeps free, so that other workloads cannot block a failover. */

import type { AuctionCell } from '../../../model/auction.ts';
import { isWanted } from '../../../model/desired-lrp.ts';
import type { CellId } from '../../../model/ids.ts';
import { addResources, noResources, type Resources, withOverhead } from '../../../model/resources.ts';
import type { Volume } from '../../../model/volume.ts';
import { standbyHostOf } from '../../../model/volume.ts';
import { isAutomatic, protectionOf } from '../../../model/volume-protection.ts';
import { isSameVolume, volumesOf } from '../../../model/volume-use.ts';
import { claimant } from '../../../store/core/claims.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { lrpsMounting, volumesOn } from '../../../store/core/volumes.ts';
import { resourcesOf } from '../auction/work.ts';

type Reserves = Pick<AuctionCell, 'reserved' | 'softReserved'>;

/** The capacity that a cell reserves for failover, or undefined if none. */
export function failoverReserve(state: ClusterState, cellId: CellId, overheadMb = 0): Reserves | undefined {
  if (!state.volumes.byCell.has(cellId)) return undefined;

  const all = volumesOn(state, cellId).filter((volume) => isExpectedOn(volume, cellId));
  const automatic = all.filter(({ failover }) => failover !== undefined);
  const reserved = largestNeed(state, automatic, cellId, overheadMb);
  const softReserved =
    all.length > automatic.length ? largestNeed(state, all, cellId, overheadMb) : undefined;
  return (reserved ?? softReserved) && { reserved, softReserved };
}

/** The resources needed to take over from any single failed host. */
function largestNeed(
  state: ClusterState,
  expected: readonly Volume[],
  cellId: CellId,
  overheadMb: number,
): Resources | undefined {
  const needs = [...Map.groupBy(expected, ({ home }) => home).values()]
    .map((volumes) => withOverhead(unplacedNeeds(state, volumes, cellId), overheadMb))
    .filter(({ containers }) => containers > 0);
  if (needs.length === 0) return undefined;

  const largest = (name: keyof Resources): number => Math.max(...needs.map((need) => need[name]));
  return { memoryMb: largest('memoryMb'), diskMb: largest('diskMb'), containers: largest('containers') };
}

/** A volume has no pair right after a failover, when its instances still have to be scheduled on the new home. */
function isExpectedOn(volume: Volume, cellId: CellId): boolean {
  const { standby, home } = volume;
  if (!standby || standby.obstacle !== undefined) return false;

  const protection = protectionOf(volume);
  if (!isAutomatic(protection)) return standbyHostOf(volume) === cellId;
  return ((protection.kind === 'mirror' ? standbyHostOf(volume) : protection.pairedHost) ?? home) === cellId;
}

function unplacedNeeds(state: ClusterState, volumes: readonly Volume[], cellId: CellId): Resources {
  let total = noResources;
  for (const lrp of lrpsMounting(state, volumes)) {
    for (const [index, { ordinary }] of state.actual.get(lrp.guid) ?? []) {
      const mounts = volumesOf(lrp, { index }).some((use) =>
        volumes.some((volume) => isSameVolume(volume, use)),
      );
      const isPlaced = ordinary !== undefined && claimant(ordinary.value) === cellId;
      if (mounts && !isPlaced && isWanted(lrp, index)) total = addResources(total, resourcesOf(lrp));
    }
  }
  return total;
}
