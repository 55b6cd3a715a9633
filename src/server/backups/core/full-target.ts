/** Decides which backups of bind mounts to delete when the target has no room for the volumes. */

import { orderOf, type Tagged, tagValue } from '../../../model/backup-manifest.ts';
import type { ClusterBackup } from '../../../model/cluster-backup.ts';

/** How long the status reports the deletions. */
export const fullTargetReportedMs = 7 * 86_400_000;

export const recentlyFull = ({ full }: ClusterBackup, now: number): ClusterBackup['full'] =>
  full !== undefined && now - full.at < fullTargetReportedMs ? full : undefined;

export interface StoredDirectory {
  readonly part: string;
  readonly name: string;
  readonly backups: readonly Tagged[];
  /** Whether the host has just confirmed that the directory has files. */
  readonly hasFiles: boolean;
}

const bytesOf = (backup: Tagged | undefined): number => Number(backup && tagValue(backup, 'bytes')) || 0;

/** Unfinished and empty backups do not count. */
const latestOf = ({ backups }: StoredDirectory) =>
  backups.filter((backup) => bytesOf(backup) > 0).sort((a, b) => orderOf(b) - orderOf(a))[0];

/**
 * Returns the least valuable backups: the older half of all earlier ones, or else the largest directory's latest. The
 * space needed is unknown, so the caller retries after each step. Never returns what may be a directory's only copy.
 */
export function nextToDelete(
  directories: readonly StoredDirectory[],
): { directory: StoredDirectory; ids: string[] }[] {
  const earlier = directories
    .flatMap((directory) => {
      const latest = latestOf(directory);
      return directory.backups
        .filter((backup) => bytesOf(backup) > 0 && backup !== latest)
        .map((backup) => ({ directory, backup }));
    })
    .sort((a, b) => orderOf(a.backup) - orderOf(b.backup));
  const oldest = earlier.slice(0, Math.ceil(earlier.length / 2));
  if (oldest.length > 0)
    return [...Map.groupBy(oldest, ({ directory }) => directory)].map(([directory, own]) => ({
      directory,
      ids: own.map(({ backup }) => backup.id),
    }));

  return directories
    .filter(({ hasFiles, backups }) => hasFiles && backups.length > 0)
    .sort((a, b) => bytesOf(latestOf(b)) - bytesOf(latestOf(a)))
    .slice(0, 1)
    .map((directory) => ({ directory, ids: directory.backups.map(({ id }) => id) }));
}
