/**
 * Backup scheduling and retention for a server. Each server derives an offset from its name, so that they do not all
 * read the store at once.
 */
import { shareOf } from '../../base/core/share.ts';

export interface BackupPolicy {
  /** Backup interval, or 0 to disable automatic backups. */
  readonly everyMs: number;
  /** How many of the newest backups are kept. */
  readonly newest: number;
  /** For how many days (UTC) the last backup of the day is kept too. Days without a backup do not count. */
  readonly days: number;
}

export interface KeptBackup {
  readonly name: string;
  /** When the backup was created. */
  readonly at: number;
}

const dayMs = 24 * 60 * 60_000;
/**
 * Backups older than `days` times this are removed, because days without a backup do not count. The newest always
 * stays.
 */
const maxAgeDays = 4;

/** The names of the backups to remove. */
export function outdatedBackups(
  backups: readonly KeptBackup[],
  { newest, days }: BackupPolicy,
  now: number,
): string[] {
  const sorted = [...backups].sort((a, b) => b.at - a.at);
  const kept = new Set<string>();
  const seenDays = new Set<number>();
  const oldestAt = now - days * maxAgeDays * dayMs;
  for (const [place, { name, at }] of sorted.entries()) {
    const day = Math.floor(at / dayMs);
    const lastOfDay = !seenDays.has(day) && seenDays.size < days;
    if (lastOfDay) seenDays.add(day);
    if (place === 0 || ((place < newest || lastOfDay) && at >= oldestAt)) kept.add(name);
  }
  return sorted.filter(({ name }) => !kept.has(name)).map(({ name }) => name);
}

/**
 * Returns when the next backup is due, which is in the past if one was missed.
 * @param lastAt the time of the latest backup, if any
 */
export function nextBackupAt(
  lastAt: number | undefined,
  { everyMs }: Pick<BackupPolicy, 'everyMs'>,
  server: string,
): number {
  if (lastAt === undefined) return 0;
  const offset = shareOf(server) * everyMs;
  return (Math.floor((lastAt - offset) / everyMs) + 1) * everyMs + offset;
}

const nameShape = /^(\d{4})-(\d\d)-(\d\d)T(\d\d)(\d\d)(\d\d)Z-r(\d+)\.skep-backup$/;

/** Builds a file name such as `2026-11-21T224000Z-r1234.skep-backup`. */
export function backupName(at: number, revision: number): string {
  const text = new Date(at).toISOString().slice(0, 19).replaceAll(':', '');
  return `${text}Z-r${revision}.skep-backup`;
}

/** Whether a file name is that of a backup. Other files are never listed, opened or removed. */
export function isBackupName(name: string): boolean {
  return nameShape.test(name);
}
