/** Computes when a volume's next backup is due. */

import { nextRun } from '../../../api/schedules/calendar.ts';
import { isFuture, latestPast } from '../../../model/stored-time.ts';
import type { Volume } from '../../../model/volume.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { togetherWith } from '../../volumes/targets.ts';
import { backupPartners } from '../core/partners.ts';

const retryMs = 3_600_000;

/** Cached because the loop checks on every volume change, and a time zone calculation takes a millisecond. */
const known = new WeakMap<Volume, { readonly from: number; readonly at: number | undefined }>();

/** Missed runs result in one catch-up backup. A failed backup is retried after an hour. */
export function backupDueAt(volume: Volume, now: number): number | undefined {
  const { backup, ended } = volume;
  if (backup === undefined || volume.isNew === true) return undefined;
  const end = ended?.['backup'];
  if (backup.schedule !== 'never' && isFuture(end?.at ?? backup.since, now)) return now;
  if (wasInterruptedByFailover(volume, now)) return now;

  const from = latestPast(now, backup.since, end?.at);
  if (known.get(volume)?.from === from) return known.get(volume)?.at;
  const next = nextRun(backup, from);
  const at = next !== undefined && end?.outcome === 'failed' ? Math.min(next, end.at + retryMs) : next;
  known.set(volume, { from, at });
  return at;
}

/** Whether the last backup ended unfinished between the last sync and an automatic failover. */
function wasInterruptedByFailover({ ended, sets }: Volume, now: number): boolean {
  const end = ended?.['backup'];
  if (end === undefined || end.outcome === 'done') return false;
  return sets.some(
    ({ lostWrites: lost }) => lost && lost.from <= end.at && end.at <= lost.until && lost.until <= now,
  );
}

/** Returns the volume and any co-mounted volumes that have backups enabled. They share one pause. */
export function backupGroup(state: ClusterState, volume: Volume): Volume[] {
  if (volume.home === undefined || !state.cells.has(volume.home)) return [volume];
  return togetherWith(state, volume).filter(
    (member) => member === volume || (member.backup !== undefined && member.isNew !== true),
  );
}

/** A scheduled backup also includes the application's other volumes that are due by then. */
export function scheduledGroup(state: ClusterState, volume: Volume, now: number): Volume[] {
  const partners = backupPartners(state, volume, (other) => (backupDueAt(other, now) ?? Infinity) <= now);
  return [...backupGroup(state, volume), ...partners.filter(({ backup }) => backup !== undefined)];
}
