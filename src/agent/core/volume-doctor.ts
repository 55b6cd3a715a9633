/** The doctor check for the volume directory. */
import { type Check, check, type Found } from '../../api/status/doctor-shapes.ts';
import { formatMb } from '../../base/core/text.ts';

export const readOnlyPlaces = 'Under systemd, the agent cannot write to /home, /root, /usr or /etc';

export interface VolumeDirectoryFacts {
  readonly path: string;
  readonly isReadOnly: boolean;
  readonly freeBytes: number;
  readonly canSnapshot: boolean;
}

/** Missing snapshot support is not an error, since most hosts use ext4. */
export function volumeDirectoryCheck(folder: Found<VolumeDirectoryFacts>): Check {
  const id = 'volumes.folder';
  if ('missing' in folder)
    return check(id, 'bad', folder.missing, 'mount the disk that contains cell.volumeDir');

  const { path, isReadOnly, freeBytes, canSnapshot } = folder.found;
  if (isReadOnly) {
    const remedy =
      'mount the file system read-write. Under systemd, cell.volumeDir must be outside /home, /root, /usr and /etc';
    return check(id, 'bad', `${path} is read-only for the agent`, remedy);
  }

  const snapshots = canSnapshot
    ? 'snapshots are taken before updates'
    : 'snapshots and data rollback are unavailable (they require cell.volumeDir on XFS or btrfs)';
  return check(id, 'ok', `${path}, ${formatMb(freeBytes / 2 ** 20)} free; ${snapshots}`);
}
