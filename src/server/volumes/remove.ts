/** Decides what to delete when removing a volume or one of its sets. */

import { SkepError } from '../../base/core/errors.ts';
import {
  type DataSet,
  type Discard,
  isAsRestored,
  unfinishedCopies,
  type Volume,
} from '../../model/volume.ts';
import { type VolumeId, volumeText } from '../../model/volume-use.ts';
import { withoutJob } from '../../rules/volume-jobs.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { mountersOf, usersOf } from '../../store/core/volumes.ts';
import { setName, volumeInUseError } from '../../wording/volumes/volume-text.ts';
import { foundSets } from '../mounts/found.ts';
import { refuseLaterState } from './later-state.ts';
import { isOutOfReach } from './problems.ts';

export interface Removal {
  /** The updated record, or undefined if none remains. */
  readonly next: Volume | undefined;
  /** The sets that cells should delete. */
  readonly sets: readonly Omit<Discard, 'v' | 'at'>[];
  readonly message: string;
}

type Named = Pick<DataSet, 'id' | 'cellId'> & Partial<Pick<DataSet, 'kind'>>;

/**
 * Builds a deletion request. Its conditions let the cell keep a set with newer writes or a newer name: an offline cell
 * could not report those, so the operator has not confirmed losing them.
 */
const discardOf = (volume: Volume, { id, cellId, kind }: Named) => ({
  id,
  cellId,
  volumeId: volume.id,
  ...(kind === 'aside' ? { ifEpoch: volume.epoch } : { isCopy: true }),
  ...(id === volume.data && isAsRestored(volume) && { ifNamed: volumeText(volume) }),
});

/**
 * Plans the removal of a volume and all its sets. Throws if it cannot be removed.
 * @param isLost the operator abandons the data, and workloads start on an empty volume
 */
export function volumeRemoval(state: ClusterState, volume: Volume, isLost: boolean): Removal {
  if (isLost) refuseUnlessLost(state, volume);
  else {
    refuseLaterState(state, volume);
    refuseInUse(state, volume);
  }

  const { home, data, sets } = withoutJob(volume);
  const active = home === undefined ? [] : [{ id: data, cellId: home, kind: 'aside' } as const];
  return {
    next: undefined,
    sets: [...active, ...sets, ...unfinishedCopies(volume)].map((set) => discardOf(volume, set)),
    message: removalText(volume, isLost),
  };
}

function refuseUnlessLost(state: ClusterState, volume: Volume): void {
  if (isOutOfReach(state, volume)) return;
  const message = `volume ${volumeText(volume)} is not lost${volume.home ? `: it is on ${volume.home}` : ''}`;
  throw new SkepError('InvalidStateTransition', message, { hint: 'remove --lost' });
}

function refuseInUse(state: ClusterState, volume: Volume): void {
  const mountedBy = mountersOf(state, volume).map(({ guid }) => guid);
  const use = { text: volumeText(volume), users: usersOf(state, volume), mountedBy };
  const refusal = volumeInUseError(use, isOutOfReach(state, volume));
  if (refusal !== undefined) throw refusal;
}

function removalText({ home, data, adopted }: Volume, isLost: boolean): string {
  if (isLost) return `removed because it was declared lost; its data on ${home} was abandoned`;
  // An adopted Docker volume stays on its cell.
  return home && adopted?.set !== data ? `removed with its data on ${home}` : 'removed';
}

/**
 * Plans the removal of a snapshot, an old copy or a set found on a cell. Throws if it cannot be removed.
 * @param volume undefined if the volume exists only on a cell's disk
 */
export function setRemoval(
  state: ClusterState,
  id: VolumeId,
  volume: Volume | undefined,
  setId: string,
): Removal {
  const text = volumeText(id);
  if (volume !== undefined) {
    refuseLaterState(state, volume);
    refuseNeededSet(volume, setId);
    // Throws while a job may read or activate the set. A standby sync does neither.
    withoutJob(volume);
  }

  const set = volume?.sets.find((set) => set.id === setId);
  if (volume !== undefined && set !== undefined) {
    return {
      next: { ...volume, sets: volume.sets.filter((candidate) => candidate !== set) },
      sets: [discardOf(volume, set)],
      message: `${setName(volume, set)} was removed from ${set.cellId}`,
    };
  }

  const found = foundSets(state, id).find((set) => set.id === setId);
  if (found !== undefined) {
    const { cellId, volumeId } = found;
    return {
      next: volume,
      sets: [{ id: setId, cellId, volumeId }],
      message: `${text}@${setId} was removed from ${cellId}`,
    };
  }

  throw new SkepError('ResourceNotFound', `volume ${text} has no old copy ${text}@${setId}`, {
    hint: `to list its copies: skep volume show ${text}`,
  });
}

/** Throws for the active copy, the standby copy and its spares. */
function refuseNeededSet(volume: Volume, setId: string): void {
  const isActive = setId === volume.data;
  const isStandby = volume.sets.find(({ id }) => id === setId)?.kind === 'standby';
  const isSpare = unfinishedCopies(volume).some(({ id }) => id === setId);
  if (!isActive && !isStandby && !isSpare) return;

  const what = isActive ? 'the active copy' : 'part of the standby copy';
  throw new SkepError('InvalidRequest', `${volumeText(volume)}@${setId} is ${what}`, {
    hint: 'see skep volume --help',
  });
}
