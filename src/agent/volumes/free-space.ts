/** Checks that a new copy of a volume fits on the disk. */

import { SkepError } from '../../base/core/errors.ts';
import { isBelow, poolThresholds } from '../../model/volume-disk.ts';
import { spaceOf } from '../../wording/volumes/storage-pool.ts';
import { sizeText } from '../../wording/volumes/volume-text.ts';
import type { VolumeDirectories } from './directories.ts';

/** The space to keep free, so that a copy cannot fill a disk that other volumes use. */
const reserveOf = (totalBytes: number): number => Math.min(2 ** 30, totalBytes / 20);

export async function requireFreeSpace(folders: VolumeDirectories, needed: number): Promise<void> {
  await requirePoolSpace(folders, needed);

  const { freeBytes, totalBytes } = await folders.disk();
  if (needed > 0 && needed + reserveOf(totalBytes) > freeBytes) {
    const message = `only ${sizeText(freeBytes)} is free, but the copy requires ${sizeText(needed)}, and another ${sizeText(reserveOf(totalBytes))} must remain free`;
    throw new SkepError('InsufficientResources', message, {
      hint: 'free up disk space, or choose another host',
    });
  }
}

/** Keeps the last part of a storage pool for its volumes. Even a clone needs space once its original is overwritten. */
export async function requirePoolSpace(folders: VolumeDirectories, needed = 0): Promise<void> {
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
