/** Decides how much the logs of a cell may take, and which of them lose lines. */
import type { LogSource } from './stored-log.ts';

export const dayMs = 86_400_000;
const mib = 2 ** 20;
/** Twice of what the cell reports as a full disk. The store and images need that room more. */
export const reserveBytes = 512 * mib;
export const leastBytes = 16 * mib;

export interface Budget {
  readonly bytes: number;
  /** The disk is nearly full, so the logs do not grow. */
  readonly isFrozen: boolean;
}

/** On a disk that something else fills, the logs keep what they have. They may tell what that was. */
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

/** Tasks have names of their own, so those of one application count together. */
const ownerOf = ({ source }: Owned): string =>
  source.kind === 'lrp' ? source.guid : `tasks of ${source.application}`;

const sumOf = <T>(all: readonly T[], weight: (one: T) => number): number =>
  all.reduce((sum, one) => sum + weight(one), 0);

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
  /** Absent: all its lines are deleted. It stays for a while, and tells readers what is missing. */
  readonly oldest?: object | undefined;
}

/** The log that loses its oldest file: the largest of the LRP that takes most. Of small ones, the oldest. */
export function largestLog<T extends Sized>(logs: readonly T[]): T | undefined {
  const bytesOf = (all: readonly T[]): number => sumOf(all, ({ bytes }) => bytes);
  const ofOwner = most(Map.groupBy(logs, ownerOf).values(), bytesOf) ?? [];
  const withLines = ofOwner.filter(({ oldest }) => oldest !== undefined);
  const largest = most(withLines, ({ bytes }) => bytes);
  if (largest !== undefined && largest.bytes > mib) return largest;
  return most(2 * bytesOf(withLines) > bytesOf(ofOwner) ? withLines : ofOwner, ({ lastAt }) => -lastAt);
}

/** The log that goes when there are too many: the oldest of the LRP that has most. */
export function surplusLog<T extends Owned>(logs: readonly T[]): T | undefined {
  return most(
    most(Map.groupBy(logs, ownerOf).values(), ({ length }) => length) ?? [],
    ({ lastAt }) => -lastAt,
  );
}

/** How far the time of day was ahead of the monotonic clock, and until when that counts. */
export interface TrustedClock {
  readonly offset: number;
  readonly until: number;
}

/** A clock that jumps ahead would make all logs too old. So a jump counts only when it has lasted for a day. */
export function trustClock(before: TrustedClock | undefined, now: number, monotonic: number): TrustedClock {
  const offset = now - monotonic;
  const isJump = before !== undefined && offset > before.offset + 60_000 && monotonic < before.until;
  return isJump ? before : { offset, until: monotonic + dayMs };
}
