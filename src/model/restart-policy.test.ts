import { describe, expect, it } from 'vitest';
import { crashBackoffMs, nextCrashCount, nextStartOf } from './restart-policy.ts';

const minute = 60_000;

describe('the crash policy', () => {
  it.each([
    [1, 0],
    [2, 0],
    [3, 30_000],
    [4, 60_000],
    [5, 2 * minute],
    [6, 4 * minute],
    [7, 8 * minute],
    [8, 16 * minute],
    [9, 16 * minute],
    [199, 16 * minute],
    [200, undefined],
    [201, undefined],
  ])('[diego 144] after crash %d waits %s ms', (count, expected) => {
    expect(crashBackoffMs(count)).toBe(expected);
  });

  it.each([
    [{ delayMs: 5_000 }, 1, 5_000],
    [{ delayMs: 5_000 }, 1_000, 5_000],
    [{ delayMs: 5_000, maxAttempts: 3 }, 3, 5_000],
    [{ delayMs: 5_000, maxAttempts: 3 }, 4, undefined],
    [{ maxAttempts: 1 }, 1, 0],
    [{ maxAttempts: 1 }, 2, undefined],
    [{ maxAttempts: 500 }, 300, 16 * minute],
  ])('with %o, after crash %d waits %s ms', (policy, count, expected) => {
    expect(crashBackoffMs(count, policy)).toBe(expected);
  });

  it("resets the crash count after the policy's window", () => {
    expect([9_000, 11_000].map((age) => nextCrashCount(2, true, 0, age, { windowMs: 10_000 }))).toEqual([
      3, 1,
    ]);
  });

  it.each([
    ['[diego 140] more than five minutes of running resets the count', 7, true, 5 * minute + 1, 1],
    ['exactly five minutes of running does not reset the count', 7, true, 5 * minute, 8],
    ['a crash after a short run increments the count', 2, true, 1_000, 3],
    ['a crash while CLAIMED never resets', 7, false, 60 * minute, 8],
  ])('%s', (_name, count, wasRunning, age, expected) => {
    expect(nextCrashCount(count, wasRunning, 1_000, 1_000 + age)).toBe(expected);
  });

  it('returns the next start time, or undefined once retries are exhausted', () => {
    expect(nextStartOf({ crashCount: 3, since: 500 })).toBe(30_500);
    expect(nextStartOf({ crashCount: 200, since: 500 })).toBeUndefined();
  });
});
