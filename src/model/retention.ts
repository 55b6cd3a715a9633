/** Which backups a retention policy deletes. The rules are restic's, but the order is Skep's and not the clock's. */
import type { Manifest } from './backup-manifest.ts';
import type { Backup, Retention } from './volume-backup.ts';

const dayMs = 86_400_000;

/** A policy keeps the latest backup of each period, in UTC. */
const periods: Record<keyof Retention, (at: number, place: number) => number | string> = {
  last: (_at, place) => place,
  hourly: (at) => Math.floor(at / 3_600_000),
  daily: (at) => Math.floor(at / dayMs),
  // Weeks start on Monday, and 1970 started on a Thursday.
  weekly: (at) => Math.floor((at / dayMs + 3) / 7),
  monthly: (at) => new Date(at).toISOString().slice(0, 7),
  yearly: (at) => new Date(at).getUTCFullYear(),
};

type Dated = Pick<Backup, 'id' | 'at' | 'isPartial'>;

function keptBy(keep: Retention, newestFirst: readonly Dated[]): Dated[] {
  return Object.entries(periods).flatMap(([unit, periodOf]) => {
    const groups = [...Map.groupBy(newestFirst, ({ at }, place) => periodOf(at, place)).values()];
    return groups.slice(0, keep[unit as keyof Retention] ?? 0).flatMap(([latest]) => latest ?? []);
  });
}

/** Complete backups are also counted on their own, so a partial backup never expires one. */
export function expiredBackups(keep: Retention, newestFirst: readonly Dated[]): string[] {
  const complete = newestFirst.filter(({ isPartial }) => !isPartial);
  const kept = new Set([complete[0], ...keptBy(keep, complete), ...keptBy(keep, newestFirst)]);
  return newestFirst.flatMap((backup) => (kept.has(backup) ? [] : backup.id));
}

/** The default policy deletes nothing younger than this. */
export const recentKeptHours = 48;
/** How long the default policy keeps the last backup from before a volume was emptied or deleted. */
export const beforeLossKeptDays = 30;

/** A volume's backup, or a cluster backup with the size of each volume and bind mount. */
type Sized = Pick<Backup, 'id' | 'at'> & (Pick<Backup, 'bytes'> | Pick<Manifest, 'volumes' | 'directories'>);

function sizesIn(sized: Sized): Map<string, number> {
  if ('bytes' in sized) return new Map([['', sized.bytes]]);
  return new Map([
    ...sized.volumes.map(({ id, backup }) => [id, backup.bytes] as const),
    ...(sized.directories ?? []).map(({ repository, backup }) => [repository.path, backup.bytes] as const),
  ]);
}

/** Applications soon refill an emptied volume with their initial files, so losing half of the data counts. */
function hasLostData(before: Sized, after: Sized): boolean {
  const sizes = sizesIn(after);
  return [...sizesIn(before)].some(([volumeId, bytes]) => (sizes.get(volumeId) ?? -1) < bytes / 2);
}

/** The last backup from before the volume was emptied, if `backup` still lacks that data. */
export const backupBeforeLoss = (backup: Backup, newestFirst: readonly Backup[]): Backup | undefined =>
  newestFirst
    .slice(newestFirst.findIndex(({ id }) => id === backup.id) + 1)
    .find(
      (earlier) =>
        earlier.volume === backup.volume &&
        backup.at - earlier.at < beforeLossKeptDays * dayMs &&
        hasLostData(earlier, backup),
    );

/** The backups that the default policy keeps in addition to those that its rules select. */
export const safeguardedBackups = (newestFirst: readonly Sized[], now: number): string[] =>
  newestFirst.flatMap((backup, place) => {
    const next = newestFirst[place - 1];
    const isRecent = now - backup.at < recentKeptHours * 3_600_000;
    const precedesLoss = next && now - next.at < beforeLossKeptDays * dayMs && hasLostData(backup, next);
    return isRecent || precedesLoss ? backup.id : [];
  });

/** The backups that would expire if a new one were made now. */
export const expiredByNextBackup = (keep: Retention, newestFirst: readonly Dated[], now: number): string[] =>
  expiredBackups(keep, [{ id: 'next', at: now }, ...newestFirst]);

/** How long retention keeps the backups that a cluster restore skipped. */
export const skippedKeptDays = 90;
