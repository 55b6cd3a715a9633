/** The doctor checks for the volume directory and its storage pool. */
import { type Check, check, type Found } from '../../api/status/doctor-shapes.ts';
import { advice, wayText } from '../../base/core/advice.ts';
import { formatMb } from '../../base/core/text.ts';
import { type PoolStatus } from '../../model/volume-disk.ts';
import { createPoolFix, poolFindings, poolSummary, spaceOf } from '../../wording/volumes/storage-pool.ts';

export const readOnlyPlaces = 'Under systemd, the agent cannot write to /home, /root, /usr or /etc';

export interface VolumeDirectoryFacts {
  readonly host: string;
  readonly path: string;
  readonly isReadOnly: boolean;
  readonly freeBytes: number;
  readonly totalBytes: number;
  readonly canSnapshot: boolean;
  readonly pool?: PoolStatus | undefined;
}

/** Missing snapshot support is not an error, since most hosts use ext4. */
export function volumeDirectoryCheck(folder: Found<VolumeDirectoryFacts>): Check {
  const id = 'volumes.folder';
  if ('missing' in folder)
    return check(id, 'bad', folder.missing, 'mount the disk that contains cell.volumeDir');

  const { host, path, isReadOnly, freeBytes, canSnapshot } = folder.found;
  if (isReadOnly) {
    const remedy =
      'mount the file system read-write. Under systemd, cell.volumeDir must be outside /home, /root, /usr and /etc';
    return check(id, 'bad', `${path} is read-only for the agent`, remedy);
  }

  const snapshots = canSnapshot
    ? 'snapshots are taken before updates'
    : `snapshots and data rollback are unavailable. To ${wayText(createPoolFix(host, spaceOf(folder.found)))}`;
  return check(id, 'ok', `${path}, ${formatMb(freeBytes / 2 ** 20)} free; ${snapshots}`);
}

/** An unmounted pool already fails the check of the directory. */
export function poolChecks(folder: Found<VolumeDirectoryFacts>): Check[] {
  if ('missing' in folder) return [];

  const { host, path, canSnapshot, pool } = folder.found;
  const disk = { folder: path, canSnapshot, pool, ...spaceOf(folder.found) };
  const [summary, findings] = [poolSummary(host, disk), poolFindings(host, disk)];
  if (summary !== undefined && findings.length === 0) return [check('volumes.pool', 'ok', summary)];

  return findings.map(({ severity, text, ways }) =>
    check('volumes.pool', severity === 'error' ? 'bad' : 'warn', text, advice(...ways).hint),
  );
}
