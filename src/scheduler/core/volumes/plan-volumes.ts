/** The volumes that would have to move so that drained cells become empty, and where they could go. */
import type { AuctionCell, LrpWork } from '../../../model/auction.ts';
import { type CellId, instanceName } from '../../../model/ids.ts';
import { isPreparingDrain } from '../../../model/pending-drain.ts';
import { standbyHostOf } from '../../../model/volume.ts';
import { isSameVolume, type VolumeId, volumeText } from '../../../model/volume-use.ts';
import { type MoveGroup, moveGroupsOn } from '../../../store/core/move-groups.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { auction } from '../auction/auction.ts';
import { cellsById, settledOptions, withoutPreemption, withWork } from '../plan/plan-cells.ts';
import type { PlannedVolume } from '../plan/plan-text.ts';
import { leavesWithDrain } from './storage.ts';

/**
 * Each group of volumes gets one destination, or none if no host can run all of its services.
 * @param cells with the drained ones unusable
 * @param work the instances of the drained cells
 */
export function* volumeMoves(
  state: ClusterState,
  drained: ReadonlySet<CellId>,
  cells: readonly AuctionCell[],
  work: readonly LrpWork[],
): Generator<void, PlannedVolume[]> {
  const groups = [...drained]
    .flatMap((cellId) => moveGroupsOn(state, cellId))
    .filter((group) => !group.every((volume) => leavesWithDrain(state, volume, drained)));
  const open = cellsById(
    cells
      .filter((cell) => acceptsVolumes(state, cell))
      .map((cell) => ({ ...withoutPreemption(cell), reserved: undefined, softReserved: undefined })),
  );

  const planned: PlannedVolume[] = [];
  for (const group of groups) {
    const users = usersOf(work, group).map(withoutHome);
    const target = chooseTarget(state, [...open.values()], group, users);
    if (target !== undefined) open.set(target.cellId, withWork(target, users, 0));

    for (const volume of group)
      planned.push({
        volume: volumeText(volume),
        from: volume.home as CellId,
        ...(target && { to: target.cellId }),
        ...(volume.bytes !== undefined && { bytes: volume.bytes }),
        instances: usersOf(users, [volume]).map(({ guid, index }) => instanceName(guid, index)),
      });
    yield;
  }
  return planned;
}

function acceptsVolumes({ cellSpecs }: ClusterState, { cellId, unusable, storage }: AuctionCell): boolean {
  const isLeaving = isPreparingDrain(cellSpecs.get(cellId)?.value);
  return !isLeaving && unusable === undefined && storage !== undefined && storage.noNewVolume === undefined;
}

const usersOf = (work: readonly LrpWork[], volumes: readonly VolumeId[]): LrpWork[] =>
  work.filter(({ storage }) =>
    storage?.volumes.some((id) => volumes.some((volume) => isSameVolume(id, volume))),
  );

/** Prefers a standby host, which already has most of the data. */
function chooseTarget(
  state: ClusterState,
  cells: readonly AuctionCell[],
  group: MoveGroup,
  users: readonly LrpWork[],
): AuctionCell | undefined {
  const options = settledOptions(state);
  const fitting = cellsById(cells.filter((cell) => auction([cell], users, options).unplaced.length === 0));

  const largestFirst = group.toSorted((a, b) => (b.bytes ?? 0) - (a.bytes ?? 0));
  const standby = largestFirst.map(standbyHostOf).find((host) => host !== undefined && fitting.has(host));
  const chosen = standby ?? auction([...fitting.values()], users.slice(0, 1), options).placements[0]?.cellId;
  if (chosen !== undefined) return fitting.get(chosen);

  const freeMbOf = ({ cellId }: AuctionCell) => state.cells.get(cellId)?.value.volumeDisk?.freeMb ?? 0;
  return [...fitting.values()].sort((a, b) => freeMbOf(b) - freeMbOf(a) || (a.cellId < b.cellId ? -1 : 1))[0];
}

/** The work as if its volumes were new. */
function withoutHome(work: LrpWork): LrpWork {
  const { storage } = work;
  if (storage?.home === undefined) return work;
  return { ...work, storage: { ...storage, home: undefined, wait: undefined, fresh: storage.volumes } };
}
