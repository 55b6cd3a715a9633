/**
 * Data sets on cell disks that the records do not account for, because the store was restored or the cluster is new.
 */
import type { CellId } from '../../model/ids.ts';
import { type DataSet, isAsRestored, type Volume } from '../../model/volume.ts';
import { type FoundSet, latestEpoch } from '../../model/volume-disk.ts';
import { isSameVolume, type VolumeId, volumeText } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumeOf } from '../../store/core/volumes.ts';

export type Found = FoundSet & {
  readonly cellId: CellId;
  readonly folder: string;
  /** The name of the volume in its label. */
  readonly labelled: string;
};

/**
 * Lists the sets found by online cells, excluding those that an operator has removed.
 * @param id omit to list the sets of all volumes
 */
export function foundSets(state: ClusterState, id?: VolumeId): Found[] {
  const { cells, volumes } = state;
  const all: Found[] = [];
  for (const [cellId, { value }] of cells) {
    const { found = [], moreFound = [], folder } = value.volumeDisk ?? {};
    if (found.length === 0) continue;
    const volumeId = id && volumeOf(state, id)?.id;
    for (const set of [...found, ...moreFound]) {
      if (id !== undefined && !isSameVolume(set, id) && set.volumeId !== volumeId) continue;
      const discard = volumes.discards.get(cellId)?.get(set.id)?.value;
      if (discard === undefined || discard.isCopy === true)
        all.push({ ...set, cellId, labelled: volumeText(set), folder: `${folder}/${set.id}/data` });
    }
  }
  if (all.length === 0) return all;

  // A label may have missed a rename, so the record gives the name.
  const records = new Map([...volumes.all.values()].map(({ value }) => [value.id, value]));
  return all.flatMap((set) => {
    const { domain, name } = records.get(set.volumeId) ?? set;
    return id === undefined || isSameVolume({ domain, name }, id) ? { ...set, domain, name } : [];
  });
}

export const foundLabel = ({ hasCounted, replacedIn }: Found): string =>
  hasCounted !== true ? 'a copy' : replacedIn === undefined ? 'data' : 'older data';

/** Why Skep has kept a former mirror. Undefined for any other copy. */
export function formerMirrorText({ isSealed, isAltered, hasCounted }: Found): string | undefined {
  if (isSealed !== true || hasCounted === true) return undefined;
  return isAltered
    ? 'a former mirror whose directory was changed outside Skep'
    : 'a former mirror that may have commits that the database lacks';
}

/** Returns the active copy if the name in its label differs from the name in the restored store. */
export const renamedSet = (found: readonly Found[], volume: Volume): Found | undefined =>
  found.find(
    ({ id, labelled }) => isAsRestored(volume) && id === volume.data && labelled !== volumeText(volume),
  );

/** Finds a set which shows that a restored store does not have the latest state of this volume. */
export function laterSet(state: ClusterState, volume: Volume): Found | undefined {
  if (state.restored === undefined) return undefined;
  const found = foundSets(state, volume);
  return renamedSet(found, volume) ?? found.find((set) => isAhead(set, volume) || isRival(set, volume));
}

/** Whether a set of this volume has a later epoch, or has been active although the record marks the volume as new. */
function isAhead(set: Found, volume: Volume): boolean {
  if (set.volumeId !== volume.id) return false;
  return volume.isNew === true ? set.hasCounted === true : latestEpoch(set) > volume.epoch;
}

/** Whether another set is labelled as the active copy while the record is unchanged since the restore. */
function isRival(set: Found, volume: Volume): boolean {
  const claimsToBeActive = set.hasCounted === true && set.replacedIn === undefined;
  if (!isAsRestored(volume) || set.id === volume.data || !claimsToBeActive) return false;

  // Either another restore activated a different copy in this epoch, or a later volume used this name.
  return set.volumeId === volume.id ? set.epoch === volume.epoch : (set.at ?? 0) > volume.createdAt;
}

/**
 * Updates a record's sets from their labels. A set that has been active since the backup becomes an old copy with later
 * writes.
 */
export function withFoundSets(volume: Volume, found: readonly Found[], now: number): Volume {
  const sets = volume.sets.map((set): DataSet => {
    const label = found.find(({ id, hasCounted }) => id === set.id && hasCounted === true);
    if (label === undefined) return set;
    const at = label.replacedIn === undefined ? now : (label.at ?? now);
    return { id: set.id, cellId: set.cellId, kind: 'aside', epoch: label.epoch, at };
  });
  return { ...volume, sets };
}

/** Returns the newest set of the most recently used volume. */
export function latestSet(found: readonly Found[]): Found | undefined {
  const counted = (set: Found): number => Number(set.hasCounted === true);
  const byTime = found.toSorted((a, b) => counted(b) - counted(a) || (b.at ?? 0) - (a.at ?? 0));
  return byTime
    .filter(({ volumeId }) => volumeId === byTime[0]?.volumeId)
    .sort((a, b) => b.epoch - a.epoch)[0];
}

/** Returns existing data that a new volume would leave behind, unless an operator has chosen to start empty. */
export function earlierData(found: readonly Found[], volume: Volume): Found | undefined {
  if (volume.isNew !== true || volume.startsEmpty === true) return undefined;
  return latestSet(found.filter(({ volumeId }) => volumeId !== volume.id));
}
