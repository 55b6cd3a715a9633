import { expect, test } from 'vitest';
import type { HostReading } from '../../core/stats-rates.ts';
import type { Measured, UsageReading } from '../../core/usage-history.ts';
import { hostValues, instanceValues, keyOf, Minute } from './minute.ts';

const measured = (instanceGuid: string, reading: Partial<UsageReading>, startedAt = -1e6): Measured => ({
  name: 'web/0',
  instanceGuid,
  startedAt,
  reading: { at: 10_000, cpuMs: 0, memoryBytes: 1, memoryLimitBytes: undefined, ...reading },
});

const valuesOf = (now: Measured[], before: Measured[]) =>
  instanceValues(now, new Map(before.map((one) => [keyOf(one), one.reading]))).get('web/0');

test('a minute has the mean CPU, the highest memory with its limit, and the sum of requests', () => {
  const minute = new Minute(60_000);
  minute.add('instance', 'web/0', { cpuPercent: 10, memoryBytes: 63, memoryLimitBytes: 64 });
  minute.add('instance', 'web/0', { restarts: 1 });
  minute.add('instance', 'web/0', { cpuPercent: 30, memoryBytes: 5, memoryLimitBytes: 512 });
  minute.add('route', 'web/0', { requests: 9, errors: 1, latencyMs: 10 });
  minute.add('route', 'web/0', { requests: 1, errors: 1, latencyMs: 110 });
  expect(minute.rows().map(({ point }) => point)).toEqual([
    { at: 60_000, minutes: 1, cpuPercent: 20, memoryBytes: 63, memoryLimitBytes: 64, restarts: 1 },
    { at: 60_000, minutes: 1, requests: 10, errors: 2, latencyMs: 20 },
  ]);
});

test('the old and the new container of an update share one series', () => {
  const before = [measured('old', { at: 0, cpuMs: 500, rxBytes: 0 })];
  const old = measured('old', { cpuMs: 1_500, rxBytes: 70, memoryBytes: 60, memoryLimitBytes: 64 });
  const fresh = measured('new', { cpuMs: 2_500, rxBytes: 9, memoryBytes: 9, memoryLimitBytes: 512 }, 5_000);
  expect(valuesOf([old, fresh], before)).toMatchObject({
    cpuPercent: 60,
    rxBytesPerS: 7,
    memoryBytes: 60,
    memoryLimitBytes: 64,
  });
});

test('a counter reset produces neither a negative rate nor a spike', () => {
  const before = [measured('a', { at: 0, cpuMs: 9e6, rxBytes: 9e9 })];
  const again = { cpuMs: 1_000, rxBytes: 50 };
  expect(valuesOf([measured('a', again, 8_000)], before)).toMatchObject({
    cpuPercent: 50,
    rxBytesPerS: undefined,
  });
  expect(valuesOf([measured('a', again)], before)?.cpuPercent).toBeUndefined();
  // An agent's first reading may include weeks of accumulated usage.
  expect(valuesOf(before, [])).toMatchObject({
    cpuPercent: undefined,
    rxBytesPerS: undefined,
    memoryBytes: 1,
  });
  const host = (at: number, rxBytes: number) =>
    ({
      at,
      rxBytes,
      txBytes: 0,
      load: [0, 0, 0],
      cpu: { busy: at, total: 2 * at, cores: 1 },
    }) as unknown as HostReading;
  expect(hostValues(host(0, 9e9), host(1_000, 5))).toEqual({ cpuPercent: 50, restarts: 0 });
});

test("a host's disk I/O is its reads plus its writes, and is unknown after a disk is removed", () => {
  const host = (at: number, bytes: number) =>
    ({ at, readBytes: bytes, writtenBytes: 2 * bytes, load: [0, 0, 0], cpu: {} }) as unknown as HostReading;
  expect(hostValues(host(0, 100), host(1_000, 200)).ioBytesPerS).toBe(300);
  expect(hostValues(host(0, 200), host(1_000, 100)).ioBytesPerS).toBeUndefined();
});
