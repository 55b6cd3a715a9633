/** Predicts when a disk will be full from its usage history. */
import type { Millis } from '../../../model/ids.ts';

export const diskSampleMs = 5 * 60_000;
const hourMs = 3_600_000;
/** Two days, so that the peak before a nightly clean-up is still known on the next day. */
export const diskSamplesMax = (48 * hourMs) / diskSampleMs;
export const longestViewMs = 24 * hourMs;

/** A short window detects fast growth, and a long one slow growth. Each looks ahead only a few times its own length. */
const views = [
  { spanMs: hourMs, aheadMs: 4 * hourMs },
  { spanMs: 6 * hourMs, aheadMs: 24 * hourMs },
  { spanMs: longestViewMs, aheadMs: 7 * 24 * hourMs },
] as const;
const parts = 4;
/** Below this disk usage, there is still time to see whether the growth continues. */
const leastPercent = 70;
/** A drop of this size after a peak is treated as a cleanup. */
const cleanedPercent = 2;

/**
 * Returns the time until the disk is full, or undefined if that is not soon.
 * @param samples usage in percent, oldest first, with NaN where the host did not report
 * @param wasFilling the last call returned a time. Slower growth is then enough, to avoid flapping
 */
export function fullIn(samples: readonly number[], wasFilling: boolean): Millis | undefined {
  const now = samples.at(-1) ?? Number.NaN;
  if (!(now >= leastPercent) || (!wasFilling && wasCleanedAt(samples, now))) return undefined;
  for (const { spanMs, aheadMs } of views) {
    const rises = risesIn(samples, spanMs / diskSampleMs);
    if (rises === undefined) continue;
    const msAt = (rise: number) => (rise > 0 ? ((100 - now) / rise) * (spanMs / parts) : Infinity);
    const mean = rises.reduce((sum, rise) => sum + rise, 0) / rises.length;
    // Use the smallest increase, so that one or two large files do not look like a trend.
    const isFilling = wasFilling ? msAt(mean) <= 2 * aheadMs : msAt(Math.min(...rises)) <= aheadMs;
    if (isFilling) return msAt(mean);
  }
  return undefined;
}

/** The increase in minimum usage between consecutive parts of the window. Temporary files do not affect the minimum. */
function risesIn(samples: readonly number[], count: number): number[] | undefined {
  if (samples.length < count) return undefined;
  const [view, size] = [samples.slice(-count), count / parts];
  const floors = Array.from({ length: parts }, (_, part) =>
    Math.min(...view.slice(part * size, (part + 1) * size).filter((one) => !Number.isNaN(one))),
  );
  if (floors.includes(Infinity)) return undefined;
  return floors.slice(1).map((floor, before) => floor - (floors[before] ?? floor));
}

/** Whether the disk was about this full before and was then cleaned up. */
function wasCleanedAt(samples: readonly number[], percent: number): boolean {
  const peak = samples.findIndex((one) => one >= percent - 1);
  return samples.slice(peak).some((one) => one <= percent - 1 - cleanedPercent);
}
