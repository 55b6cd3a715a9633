/** When the next backup of a volume is due. */

import { nextRun } from '../../../api/schedules/calendar.ts';
import type { Volume } from '../../../model/volume.ts';

const retryMs = 3_600_000;

/** The loop asks at every change of any volume, and a time zone takes a millisecond. */
const known = new WeakMap<Volume, number | undefined>();

/** A time that was missed is made up for once. A backup that failed is tried again after an hour. */
export function backupDueAt(volume: Volume): number | undefined {
  const { backup, ended } = volume;
  if (backup === undefined || volume.isNew === true) return undefined;
  if (known.has(volume)) return known.get(volume);
  const end = ended?.['backup'];
  const next = nextRun(backup, Math.max(backup.since, end?.at ?? 0));
  const at = next !== undefined && end?.outcome === 'failed' ? Math.min(next, end.at + retryMs) : next;
  known.set(volume, at);
  return at;
}
