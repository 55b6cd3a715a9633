/** Decides what the removal of a volume, or of one of its sets, deletes. */

import { withoutJob } from '../../api/volumes/volume-jobs.ts';
import { inUse, setName } from '../../api/volumes/volume-text.ts';
import { SkepError } from '../../base/core/errors.ts';
import { type DataSet, type Discard, isAsRestored, type Volume } from '../../model/volume.ts';
import { type VolumeId, volumeText } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { mountersOf, usersOf } from '../../store/core/volumes.ts';
import { foundSets } from './found.ts';
import { refuseLaterState } from './later-state.ts';
import { isOutOfReach } from './problems.ts';

export interface Removal {
  /** The record afterwards. Undefined: there is none. */
  readonly next: Volume | undefined;
  /** The sets that cells are to delete. */
  readonly sets: readonly Omit<Discard, 'v' | 'at'>[];
  readonly message: string;
}

type Named = Pick<DataSet, 'id' | 'cellId'> & Partial<Pick<DataSet, 'kind'>>;

/** The operator was not asked about later writes, or about a later name. A cell that is away has not reported them. */
const discardOf = (volume: Volume, { id, cellId, kind }: Named) => ({
  id,
  cellId,
  volumeId: volume.id,
  ...(kind === 'aside' ? { ifEpoch: volume.epoch } : { isCopy: true }),
  ...(id === volume.data && isAsRestored(volume) && { ifNamed: volumeText(volume) }),
});

/** @param isLost the operator gives the data up, and its users begin on an empty volume */
export function volumeRemoval(state: ClusterState, volume: Volume, isLost: boolean): Removal {
  const text = volumeText(volume);
  const isAway = isOutOfReach(state, volume);
  if (isLost && !isAway) {
    throw new SkepError(
      'InvalidStateTransition',
      `volume ${text} is not lost${volume.home ? `: it is on ${volume.home}` : ''}`,
      {
        hint: 'leave --lost out',
      },
    );
  }
  if (!isLost) refuseLaterState(state, volume);
  const mountedBy = mountersOf(state, volume).map(({ guid }) => guid);
  const refusal = isLost ? undefined : inUse({ text, users: usersOf(state, volume), mountedBy }, isAway);
  if (refusal !== undefined) throw refusal;
  const { home, data, sets, spares = [] } = withoutJob(volume);
  const all = [
    ...(home === undefined ? [] : [{ id: data, cellId: home, kind: 'aside' } as const]),
    ...sets,
    ...spares,
  ];
  const how = isLost
    ? `given up with its data on ${home}`
    : home && volume.adopted?.set !== data
      ? `removed with its data on ${home}`
      : 'removed';
  return { next: undefined, sets: all.map((set) => discardOf(volume, set)), message: how };
}

/** @param volume undefined: only a cell knows of it */
export function setRemoval(
  state: ClusterState,
  id: VolumeId,
  volume: Volume | undefined,
  setId: string,
): Removal {
  const text = volumeText(id);
  if (volume !== undefined) refuseLaterState(state, volume);
  const set = volume?.sets.find((one) => one.id === setId);
  if (setId === volume?.data || set?.kind === 'standby' || volume?.spares?.some((one) => one.id === setId)) {
    const what = setId === volume?.data ? 'the active copy' : 'a part of the standby copy';
    throw new SkepError('InvalidRequest', `${text}@${setId} is ${what}`, { hint: 'see skep volume --help' });
  }
  // A job may be reading the set, or about to make it count. A standby copy does neither, so it continues.
  if (volume !== undefined) withoutJob(volume);
  if (volume !== undefined && set !== undefined) {
    return {
      next: { ...volume, sets: volume.sets.filter((one) => one !== set) },
      sets: [discardOf(volume, set)],
      message: `${setName(volume, set)} was removed from ${set.cellId}`,
    };
  }
  const found = foundSets(state, id).find((one) => one.id === setId);
  if (found !== undefined) {
    const { cellId, volumeId } = found;
    return {
      next: volume,
      sets: [{ id: setId, cellId, volumeId }],
      message: `${text}@${setId} was removed from ${cellId}`,
    };
  }
  throw new SkepError('ResourceNotFound', `volume ${text} has no older data ${text}@${setId}`, {
    hint: `to see what it has: skep volume show ${text}`,
  });
}
