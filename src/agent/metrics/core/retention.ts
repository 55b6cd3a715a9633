/** Decides which files of the history go. */
import { historyDays } from '../../../api/metrics/history-shapes.ts';
import { dayMs, dayOf, startOf } from './rows.ts';

/** A file takes whole blocks of the disk. */
export const blockBytes = 4_096;

export interface DayUse {
  readonly day: string;
  readonly bytes: number;
  /** Of these, the files of one block that get no more rows: tasks, and LRPs that came and went. */
  readonly shortBytes: number;
  /** How many rows the host itself has. */
  readonly minutes: number;
}

/** 2 % of the disk, from 32 MiB to 1 GiB. */
export const budgetOf = (diskBytes: number): number => Math.min(2 ** 30, Math.max(2 ** 25, diskBytes / 50));

export interface Removals {
  readonly days: readonly string[];
  /** Only the short files of these days go. */
  readonly shortOf: readonly string[];
}

const historyMinutes = historyDays * 1_440;

/** @param uses the oldest day first */
export function removals(uses: readonly DayUse[], now: number, budget: number): Removals {
  const sum = (some: readonly DayUse[], of: 'bytes' | 'shortBytes' | 'minutes'): number =>
    some.reduce((all, use) => all + use[of], 0);
  // A clock may jump by years. So a day is only old when the later days also hold the rows of 30 days.
  const isOld = ({ day }: DayUse, place: number): boolean =>
    startOf(day) + (historyDays + 1) * dayMs <= now &&
    sum(uses.slice(place + 1), 'minutes') >= historyMinutes;
  const days = uses.filter(isOld).map(({ day }) => day);
  const kept = uses.filter(({ day }) => !days.includes(day));
  let [bytes, shortBytes] = [sum(kept, 'bytes'), sum(kept, 'shortBytes')];
  // Thousands of tasks push out only each other, as long as the rest needs at most three quarters of the room.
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
