/** Which backups a retention policy deletes. The rules are restic's, but the order is Skep's and not the clock's. */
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

/** Partial backups never push out the latest complete one. */
export function expiredBackups(keep: Retention, newestFirst: readonly Dated[]): string[] {
  const kept = new Set([newestFirst.find(({ isPartial }) => !isPartial)?.id]);
  for (const [unit, periodOf] of Object.entries(periods)) {
    const groups = [...Map.groupBy(newestFirst, ({ at }, place) => periodOf(at, place)).values()];
    for (const [latest] of groups.slice(0, keep[unit as keyof Retention] ?? 0)) kept.add(latest?.id);
  }
  return newestFirst.flatMap(({ id }) => (kept.has(id) ? [] : id));
}

/** What a backup made now would push out. */
export const expiredByNextBackup = (keep: Retention, newestFirst: readonly Dated[], now: number): string[] =>
  expiredBackups(keep, [{ id: 'next', at: now }, ...newestFirst]);

/** How long retention keeps the backups that a cluster restore skipped. */
export const skippedKeptDays = 90;
