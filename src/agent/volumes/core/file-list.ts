/** Shared helpers for listing directories in backups and volume copies. */

import type { FileList, VolumeFile } from '../../../api/volumes/restore-points.ts';
import { filesMax } from '../../../api/volumes/restore-points.ts';
import { SkepError } from '../../../base/core/errors.ts';

/** The limit on reported skipped files, which is more than a client prints warnings for. */
export const skippedMax = 100;

/** Collects a bounded number of entries. */
export class FileCollector {
  readonly #rows: VolumeFile[] = [];
  #isTruncated = false;

  add(file: VolumeFile): void {
    if (this.#rows.length < filesMax) this.#rows.push(file);
    else this.#isTruncated = true;
  }

  get list(): FileList {
    return {
      rows: this.#rows.toSorted((a, b) => (a.name < b.name ? -1 : 1)),
      isTruncated: this.#isTruncated,
    };
  }
}

export const pathNotFound = (path: string): SkepError =>
  new SkepError('ResourceNotFound', `${path} not found in this restore point`, {
    field: 'path',
    hint: 'paths start at the root of the volume, and symbolic links are not followed. To look further back, use --at TIME',
  });

export function requireDownloadable(path: string, { type }: VolumeFile): void {
  if (type === 'file' || type === 'directory') return;
  throw new SkepError('InvalidRequest', `${path} is not a regular file or directory`, {
    field: 'path',
    hint: 'symbolic links are not followed. To copy a link, download its parent directory',
  });
}
