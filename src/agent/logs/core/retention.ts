/** Computes the disk budget for a cell's logs, and selects which logs to trim. */

import { sumBy } from '../../../base/core/collections.ts';
import type { LogSource } from './stored-log.ts';

export const dayMs = 86_400_000;
const mib = 2 ** 20;
/** Twice the threshold at which the cell reports a full disk. The store and images have priority for this space. */
export const reserveBytes = 512 * mib;
export const leastBytes = 16 * mib;

export interface Budget {
  readonly bytes: number;
  /** The disk is nearly full, so the logs do not grow. */
  readonly isFrozen: boolean;
}

/** If other data fills the disk, logs keep their current size, since they may reveal the cause. */
export function budgetOf(
  disk: { readonly totalBytes: number; readonly freeBytes: number },
  percent: number,
  usedBytes: number,
  before: Budget | undefined,
): Budget {
  const share = (disk.totalBytes * percent) / 100;
  if (disk.freeBytes >= Math.min(reserveBytes, disk.totalBytes / 10))
    return { bytes: share, isFrozen: false };
  const kept = before?.isFrozen === true ? before.bytes : Math.max(usedBytes, leastBytes);
  return { bytes: Math.min(share, kept), isFrozen: true };
}

interface Owned {
  readonly source: LogSource;
  readonly lastAt: number;
}

/** Each task has a unique name, so tasks are grouped by application. */
const ownerOf = ({ source }: Owned): string =>
  source.kind === 'lrp' ? source.guid : `tasks of ${source.application}`;

function most<T>(all: Iterable<T>, weight: (one: T) => number): T | undefined {
  let [found, highest]: [T | undefined, number] = [undefined, -Infinity];
  for (const one of all) {
    const figure = weight(one);
    if (figure > highest) [found, highest] = [one, figure];
  }
  return found;
}

interface Sized extends Owned {
  readonly bytes: number;
  /** Undefined if all lines were deleted. The empty log is kept for a while to show readers what is missing. */
  readonly oldest?: object | undefined;
}

/** Selects the log to trim from the LRP that uses the most space: its largest, or its oldest if all are small. */
export function largestLog<T extends Sized>(logs: readonly T[]): T | undefined {
  const bytesOf = (all: readonly T[]): number => sumBy(all, ({ bytes }) => bytes);
  const ofOwner = most(Map.groupBy(logs, ownerOf).values(), bytesOf) ?? [];
  const withLines = ofOwner.filter(({ oldest }) => oldest !== undefined);
  const largest = most(withLines, ({ bytes }) => bytes);
  if (largest !== undefined && largest.bytes > mib) return largest;
  return most(2 * bytesOf(withLines) > bytesOf(ofOwner) ? withLines : ofOwner, ({ lastAt }) => -lastAt);
}

/** Selects the log to delete when there are too many: the oldest of the LRP with the most logs. */
export function surplusLog<T extends Owned>(logs: readonly T[]): T | undefined {
  return most(
    most(Map.groupBy(logs, ownerOf).values(), ({ length }) => length) ?? [],
    ({ lastAt }) => -lastAt,
  );
}

/** The wall clock's offset from the monotonic clock, and when that offset expires. */
export interface TrustedClock {
  readonly offset: number;
  readonly until: number;
}

/** A forward clock jump would expire all logs, so it is only trusted after it has lasted a day. */
export function trustClock(before: TrustedClock | undefined, now: number, monotonic: number): TrustedClock {
  const offset = now - monotonic;
  const isJump = before !== undefined && offset > before.offset + 60_000 && monotonic < before.until;
  return isJump ? before : { offset, until: monotonic + dayMs };
}
