/** Uses the auction to check whether a cell could run the instances that mount some volumes, if those moved there. */
import type { LrpWork } from '../../../model/auction.ts';
import { isWanted } from '../../../model/desired-lrp.ts';
import { type CellId, instanceName, type ProcessGuid } from '../../../model/ids.ts';
import { isSameVolume, type VolumeId, volumesOf, volumeText } from '../../../model/volume-use.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { usersOf } from '../../../store/core/volumes.ts';
import { auction } from '../auction/auction.ts';
import { cellWithoutDrills } from '../auction/usage.ts';
import { settledOptions, withoutPreemption } from '../plan/plan-cells.ts';
import { lrpToPlace } from './storage.ts';

/** Returns undefined if there is no obstacle. */
export function obstacleOn(
  state: ClusterState,
  volumes: readonly VolumeId[],
  cellId: CellId,
): string | undefined {
  const presence = state.cells.get(cellId)?.value;
  if (presence === undefined) return `host ${cellId} is down`;

  const cell = withoutPreemption(cellWithoutDrills(state, presence));
  if (cell.unusable !== undefined) return `host ${cellId} is unschedulable: ${cell.unusable}`;
  const users = volumes.flatMap((id) => usersOf(state, id).filter(({ kind }) => kind === 'lrp'));
  const work = [...new Set(users.map(({ guid }) => guid as ProcessGuid))].flatMap((guid) =>
    workOf(state, guid, volumes, cellId),
  );
  const [refused] = auction([cell], work, settledOptions(state)).unplaced;
  if (refused === undefined) return undefined;

  const { work: unplacedWork, refusal } = refused;
  const why = refusal.nearest === undefined ? refusal.message : `it lacks ${refusal.nearest.lacks}`;
  return `host ${cellId} cannot run ${unplacedWork.kind === 'lrp' ? instanceName(unplacedWork.guid, unplacedWork.index) : unplacedWork.guid}: ${why}`;
}

function workOf(
  state: ClusterState,
  guid: ProcessGuid,
  volumes: readonly VolumeId[],
  cellId: CellId,
): LrpWork[] {
  const lrp = state.desired.get(guid)?.value;
  if (lrp === undefined) return [];
  return [...(state.actual.get(guid)?.keys() ?? [])].flatMap((index) => {
    const use = volumesOf(lrp, { index }).find((use) => volumes.some((id) => isSameVolume(id, use)));
    if (use === undefined || !isWanted(lrp, index)) return [];
    // A sticky instance does not follow its volume.
    const pinnedTo = state.actual.get(guid)?.get(index)?.ordinary?.value.home;
    const { storage, ...work } = lrpToPlace(state, lrp, index, pinnedTo);
    const home = { cellId, volume: volumeText(use), remedy: '' };
    return [{ ...work, storage: storage && { ...storage, home, wait: undefined } }];
  });
}
