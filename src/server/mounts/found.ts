/** Sets that cells have on their disks, and that the records do not explain: the store is restored, or of a new cluster. */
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
 * Lists the sets that present cells have found, without those that an operator has removed.
 * @param id absent: of all volumes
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

/** The active copy, if its label has another name than the restored store knows. */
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

/** Whether a set of this volume has seen a later epoch, or was active although the record says that it is new. */
function isAhead(set: Found, volume: Volume): boolean {
  if (set.volumeId !== volume.id) return false;
  return volume.isNew === true ? set.hasCounted === true : latestEpoch(set) > volume.epoch;
}

/** Whether the label of another set says that it is the active copy, while the record is still as it was restored. */
function isRival(set: Found, volume: Volume): boolean {
  const claimsToBeActive = set.hasCounted === true && set.replacedIn === undefined;
  if (!isAsRestored(volume) || set.id === volume.data || !claimsToBeActive) return false;

  // Another restore has led to another copy in this epoch, or a later volume had this name.
  return set.volumeId === volume.id ? set.epoch === volume.epoch : (set.at ?? 0) > volume.createdAt;
}

/**
 * Corrects the sets of a record by their labels. One that was active since the backup is an old copy with later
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

/** The set with the latest writes, of the volume that was used last. */
export function latestSet(found: readonly Found[]): Found | undefined {
  const counted = (set: Found): number => Number(set.hasCounted === true);
  const byTime = found.toSorted((a, b) => counted(b) - counted(a) || (b.at ?? 0) - (a.at ?? 0));
  return byTime
    .filter(({ volumeId }) => volumeId === byTime[0]?.volumeId)
    .sort((a, b) => b.epoch - a.epoch)[0];
}

/** The data that a new volume would leave behind. Undefined: there is none, or an operator has chosen to. */
export function earlierData(found: readonly Found[], volume: Volume): Found | undefined {
  if (volume.isNew !== true || volume.startsEmpty === true) return undefined;
  return latestSet(found.filter(({ volumeId }) => volumeId !== volume.id));
}
