/** Checks that a new copy of a volume fits on the disk. */

import { SkepError } from '../../base/core/errors.ts';
import { isBelow, poolThresholds } from '../../model/volume-disk.ts';
import { spaceOf } from '../../wording/volumes/storage-pool.ts';
import { sizeText } from '../../wording/volumes/volume-text.ts';
import type { VolumeDirectories } from './directories.ts';
import type { PointStore } from './points/store.ts';

interface Storage {
  readonly folders: VolumeDirectories;
  readonly points?: PointStore | undefined;
}

/** The space to keep free, so that a copy cannot fill a disk that other volumes use. */
const reserveOf = (totalBytes: number): number => Math.min(2 ** 30, totalBytes / 20);

export async function requireFreeSpace(storage: Storage, needed: number): Promise<void> {
  await requirePoolSpace(storage, needed);

  const { freeBytes, totalBytes } = await storage.folders.disk();
  if (needed > 0 && needed + reserveOf(totalBytes) > freeBytes) {
    const message = `only ${sizeText(freeBytes)} is free, but the copy requires ${sizeText(needed)}, and another ${sizeText(reserveOf(totalBytes))} must remain free`;
    throw new SkepError('InsufficientResources', message, {
      hint: 'free up disk space, or choose another host',
    });
  }
}

/**
 * Keeps the last part of a storage pool for its volumes. Even a clone needs space once its original is overwritten.
 * Every space check starts here, so this is where restore points give way, on any file system.
 */
export async function requirePoolSpace({ folders, points }: Storage, needed = 0): Promise<void> {
  await points?.makeRoom(needed);
  if ((await folders.pool())?.state !== 'mounted') return;

  const { freeBytes, totalBytes } = await folders.disk();
  const { refuseCopies } = poolThresholds;
  if (!isBelow(spaceOf({ freeBytes: freeBytes - needed, totalBytes }), refuseCopies)) return;

  const copy = needed > 0 ? `, the copy requires ${sizeText(needed)}` : '';
  const message = `the storage pool has only ${sizeText(freeBytes)} free${copy}, and ${refuseCopies}% is reserved for its volumes`;
  throw new SkepError('InsufficientResources', message, {
    hint: "grow the pool with 'skep host storage', or free up space in it",
  });
}
