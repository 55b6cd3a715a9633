/** Sets that cells have on their disks, and that the records do not explain. Mostly the store was restored. */
import type { CellId } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import { type FoundSet, latestEpoch } from '../../model/volume-disk.ts';
import { isSameVolume, type VolumeId } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';

export type Found = FoundSet & { readonly cellId: CellId; readonly folder: string };

/** Of the cells that are present, without what an operator has removed. || @param id absent: of all volumes */
export function foundSets({ cells, volumes }: ClusterState, id?: VolumeId): Found[] {
  const all: Found[] = [];
  for (const [cellId, { value }] of cells) {
    for (const set of value.volumeDisk?.found ?? []) {
      const discard = volumes.discards.get(cellId)?.get(set.id)?.value;
      const isRemoved = discard !== undefined && discard.isCopy !== true;
      if (!isRemoved && (id === undefined || isSameVolume(set, id)))
        all.push({ ...set, cellId, folder: `${value.volumeDisk?.folder}/${set.id}/data` });
    }
  }
  return all;
}

/** A set which shows that the record is not the latest state of this volume. */
export function laterSet(found: readonly Found[], volume: Volume): Found | undefined {
  const isLater = (set: Found): boolean =>
    volume.isNew === true
      ? set.hasCounted === true
      : set.volumeId === volume.id && latestEpoch(set) > volume.epoch;
  return found.find(isLater);
}
