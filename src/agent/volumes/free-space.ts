/** Checks that a new copy of a volume fits on the disk. */
import { sizeText } from '../../api/volumes/volume-text.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { VolumeDirectories } from './directories.ts';

/** The space to keep free, so that a copy cannot fill a disk that other volumes use. */
const reserveOf = (totalBytes: number): number => Math.min(2 ** 30, totalBytes / 20);

export async function requireFreeSpace(folders: VolumeDirectories, needed: number): Promise<void> {
  const { freeBytes, totalBytes } = await folders.disk();
  if (needed > 0 && needed + reserveOf(totalBytes) > freeBytes) {
    const message = `only ${sizeText(freeBytes)} is free, but the copy requires ${sizeText(needed)}, and another ${sizeText(reserveOf(totalBytes))} must remain free`;
    throw new SkepError('InsufficientResources', message, {
      hint: 'free up disk space, or choose another host',
    });
  }
}
