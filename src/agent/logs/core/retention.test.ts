import { expect, test } from 'vitest';
import { logSource } from '../../../../test/kit/logs/fake-log-store.ts';
import { budgetOf, dayMs, largestLog, surplusLog, trustClock } from './retention.ts';

const mib = 2 ** 20;
const log = (guid: string, lastAt: number, bytes: number, hasLines = true) => ({
  source: logSource({ guid }),
  lastAt,
  bytes,
  oldest: hasLines ? {} : undefined,
});

test('freezes the log budget when other data fills the disk', () => {
  const disk = (freeMib: number) => ({ totalBytes: 20_000 * mib, freeBytes: freeMib * mib });
  const frozen = budgetOf(disk(400), 5, 300 * mib, budgetOf(disk(600), 5, 290 * mib, undefined));
  expect(budgetOf(disk(0), 5, 298 * mib, frozen).bytes).toBe(300 * mib);
  expect(budgetOf(disk(600), 5, 298 * mib, frozen).bytes).toBe(1_000 * mib);
});

test('trims the LRP that uses the most space, even if another has the largest log', () => {
  const logs = [log('db', 1, 5 * mib), log('web', 2, 3 * mib), log('web', 3, 4 * mib)];
  expect(largestLog(logs)).toBe(logs[2]);
});

test('trims the oldest of several small logs, and keeps an emptied log as a record', () => {
  const logs = [log('web', 1, 8_192, false), log('web', 3, 90_000), log('web', 2, 20_000)];
  expect(largestLog(logs)).toBe(logs[2]);
});

test('a crash-looping LRP evicts only its own logs', () => {
  const logs = [log('db', 1, 1), log('web', 3, 1), log('web', 2, 1)];
  expect(surplusLog(logs)).toBe(logs[2]);
});

test('trusts a forward clock jump after a day, and a backward jump immediately', () => {
  const start = trustClock(undefined, 1_000, 0);
  expect(trustClock(start, 99 * dayMs, dayMs - 1).offset).toBe(1_000);
  expect(trustClock(start, 99 * dayMs, dayMs).offset).toBe(98 * dayMs);
  expect(trustClock(start, 500, 100).offset).toBe(400);
});
