/** The volumes that would have to move so that drained cells become empty, and where they could go. */
import type { AuctionCell, LrpWork } from '../../../model/auction.ts';
import { type CellId, instanceName, type ProcessGuid } from '../../../model/ids.ts';
import { isSameVolume, type VolumeId, volumeText } from '../../../model/volume-use.ts';
import { volumeKey } from '../../../store/core/keys.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { linkedVolumes, volumeOf, volumesOn } from '../../../store/core/volumes.ts';
import { auctionSteps } from '../auction/auction.ts';
import { settledOptions, withoutPreemption } from '../plan/plan-cells.ts';
import type { PlannedVolume } from '../plan/plan-text.ts';
import { leavesWithDrain } from './storage.ts';

/**
 * @param cells with the drained ones unusable
 * @param work the instances of the drained cells
 */
export function* volumeMoves(
  state: ClusterState,
  drained: ReadonlySet<CellId>,
  cells: readonly AuctionCell[],
  work: readonly LrpWork[],
): Generator<void, PlannedVolume[]> {
  const volumes = [...drained]
    .flatMap((cellId) => volumesOn(state, cellId).filter(({ home }) => home === cellId))
    .filter((volume) => !isOfItsCell(state, volume) && !leavesWithDrain(state, volume, drained));
  if (volumes.length === 0) return [];

  const freed = work.map((item) => withoutHome(state, item));
  const open = cells.map((cell) => ({
    ...withoutPreemption(cell),
    reserved: undefined,
    softReserved: undefined,
  }));
  const { placements } = yield* auctionSteps(open, freed, settledOptions(state));
  const targets = new Map(
    placements.flatMap(
      ({ work: item, cellId }) => item.storage?.kin.map((key) => [key, cellId] as const) ?? [],
    ),
  );
  const roomiest = cells
    .filter(
      ({ unusable, storage }) =>
        unusable === undefined && storage !== undefined && storage.noNewVolume === undefined,
    )
    .map(({ cellId }) => ({ cellId, freeMb: state.cells.get(cellId)?.value.volumeDisk?.freeMb ?? 0 }))
    .sort((a, b) => b.freeMb - a.freeMb || (a.cellId < b.cellId ? -1 : 1))[0]?.cellId;

  return volumes.map((volume) => {
    const users = work.filter(({ storage }) => storage?.volumes.some((id) => isSameVolume(id, volume)));
    const to = targets.get(volumeKey(volume)) ?? (users.length === 0 ? roomiest : undefined);
    return {
      volume: volumeText(volume),
      from: volume.home as CellId,
      ...(to && { to }),
      ...(volume.bytes !== undefined && { bytes: volume.bytes }),
      instances: users.map(({ guid, index }) => instanceName(guid, index)),
    };
  });
}

/** Whether this is an `everyCell` instance's per-host volume, which is useless elsewhere. */
function isOfItsCell(state: ClusterState, id: VolumeId): boolean {
  if (!id.name.endsWith(`.${volumeOf(state, id)?.home}`)) return false;
  const isOnEveryCell = (guid: ProcessGuid) =>
    state.everyCellLrps.has(guid) && state.desired.get(guid)?.value.domain === id.domain;
  return state.volumes.lrpsNaming(id.name).some(isOnEveryCell);
}

/** The work as if its volumes were new. */
function withoutHome(state: ClusterState, work: LrpWork): LrpWork {
  const { storage } = work;
  if (storage?.home === undefined) return work;
  const kin = linkedVolumes(state, storage.volumes).map(volumeKey);
  return { ...work, storage: { ...storage, home: undefined, wait: undefined, fresh: storage.volumes, kin } };
}
