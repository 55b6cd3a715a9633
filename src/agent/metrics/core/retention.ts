/** Selects the metrics history files to delete. */
import { historyDays } from '../../../api/metrics/history-shapes.ts';
import { dayMs, dayOf, startOf } from './rows.ts';

/** Files occupy whole disk blocks. */
export const blockBytes = 4_096;

export interface DayUse {
  readonly day: string;
  readonly bytes: number;
  /** The part of `bytes` used by finished single-block files, from tasks and short-lived LRPs. */
  readonly shortBytes: number;
  /** Number of rows in the host's own series. */
  readonly minutes: number;
}

/** The disk budget for metrics: 2% of the disk, clamped between 32 MiB and 1 GiB. */
export const budgetOf = (diskBytes: number): number => Math.min(2 ** 30, Math.max(2 ** 25, diskBytes / 50));

export interface Removals {
  readonly days: readonly string[];
  /** Days from which only the short files are deleted. */
  readonly shortOf: readonly string[];
}

const historyMinutes = historyDays * 1_440;

/** @param uses the oldest day first */
export function removals(uses: readonly DayUse[], now: number, budget: number): Removals {
  const sum = (some: readonly DayUse[], of: 'bytes' | 'shortBytes' | 'minutes'): number =>
    some.reduce((all, use) => all + use[of], 0);
  // The clock can jump by years, so a day only expires once later days hold 30 days' worth of rows.
  const isOld = ({ day }: DayUse, place: number): boolean =>
    startOf(day) + (historyDays + 1) * dayMs <= now &&
    sum(uses.slice(place + 1), 'minutes') >= historyMinutes;
  const days = uses.filter(isOld).map(({ day }) => day);
  const kept = uses.filter(({ day }) => !days.includes(day));
  let [bytes, shortBytes] = [sum(kept, 'bytes'), sum(kept, 'shortBytes')];
  // Large numbers of tasks evict only other tasks, as long as everything else fits in three quarters of the budget.
  const shortOf: string[] = [];
  for (const use of kept) {
    if (bytes <= budget || shortBytes <= budget / 4) break;
    if (use.shortBytes > 0) shortOf.push(use.day);
    bytes -= use.shortBytes;
    shortBytes -= use.shortBytes;
  }
  for (const use of kept) {
    if (bytes <= budget) break;
    if (use.day === dayOf(now)) continue;
    days.push(use.day);
    bytes -= use.bytes - (shortOf.includes(use.day) ? use.shortBytes : 0);
  }
  return { days, shortOf: shortOf.filter((day) => !days.includes(day)) };
}
