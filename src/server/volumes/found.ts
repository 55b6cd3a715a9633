/** Sets that cells have on their disks, and that the records do not explain: the store is restored, or of a new cluster. */
import type { CellId } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import { type FoundSet, latestEpoch } from '../../model/volume-disk.ts';
import { isSameVolume, type VolumeId } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumeOf } from '../../store/core/volumes.ts';

export type Found = FoundSet & { readonly cellId: CellId; readonly folder: string };

/**
 * Of the cells that are present, without what an operator has removed.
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
        all.push({ ...set, cellId, folder: `${folder}/${set.id}/data` });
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

/** A set which shows that the record is not the latest state of this volume. */
export function laterSet(found: readonly Found[], volume: Volume): Found | undefined {
  const isLater = (set: Found): boolean =>
    set.volumeId === volume.id &&
    (volume.isNew === true ? set.hasCounted === true : latestEpoch(set) > volume.epoch);
  return found.find(isLater);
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
