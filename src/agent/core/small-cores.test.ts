/** The cell's small pure parts: capacity, ports, environment, exit reasons. */
import { expect, test } from 'vitest';
import { seededRng } from '../../base/core/rng.ts';
import { pickPorts } from '../workloads/host-ports.ts';
import { capacityOf } from './capacity.ts';
import { lrpEnvironment } from './container-spec.ts';
import { exitReason, withLastLines } from './exit-reason.ts';

test('[diego 205] capacity reserves 10% of the host, and at least 256 MiB of memory', () => {
  expect(capacityOf({ memoryMb: 16_000, diskMb: 1_000 }, {})).toEqual({
    memoryMb: 14_400,
    diskMb: 900,
    containers: 250,
  });
  expect(capacityOf({ memoryMb: 1_000, diskMb: 1_000 }, {}).memoryMb).toBe(744);
  expect(capacityOf({ memoryMb: 100, diskMb: 1_000 }, {}).memoryMb).toBe(0);
});

test('uses capacity overrides unchanged', () => {
  const settings = { memoryMb: 99_999, diskMb: 5, containers: 3 };
  expect(capacityOf({ memoryMb: 16_000, diskMb: 1_000 }, settings)).toEqual(settings);
  expect(capacityOf({ memoryMb: 16_000, diskMb: 1_000 }, { reserveMemoryMb: 1_000 }).memoryMb).toBe(15_000);
});

test('picks free ports within the range from any starting point', () => {
  const range = { from: 100, to: 104 };
  for (let seed = 0; seed < 50; seed++) {
    const ports = pickPorts(range, 3, new Set([101, 103]), seededRng(seed));
    expect(ports?.toSorted()).toEqual([100, 102, 104]);
  }
  expect(pickPorts(range, 4, new Set([101, 103]), seededRng(1))).toBeUndefined();
  expect(pickPorts(range, 0, new Set(), seededRng(1))).toEqual([]);
});

test("[diego 8] later variables win, and Skep's override the workload's", () => {
  const env = [
    { name: 'A', value: '1' },
    { name: 'A', value: '2' },
    { name: 'INSTANCE_INDEX', value: 'mine' },
  ];
  const facts = { index: 3, instanceGuid: 'g', address: '1.2.3.4', ports: [] };
  const names = Object.fromEntries(lrpEnvironment(env, facts).map(({ name, value }) => [name, value]));
  expect(names).toMatchObject({ A: '2', INSTANCE_INDEX: '3', CF_INSTANCE_ADDR: '', CF_INSTANCE_PORTS: '[]' });
});

test('[diego 210] the exit reason includes the status', () => {
  expect(exitReason({ exitCode: 1, oomKilled: false })).toBe('Exited with status 1');
  expect(exitReason({ exitCode: 137, oomKilled: true })).toBe('Exited with status 137 (out of memory)');
});

test('limits the number and length of the last output lines', () => {
  expect(withLastLines('why', [])).toBe('why');
  expect(withLastLines('why', ['', 'a ', ' '])).toBe('why; last output: a');
  expect(withLastLines('why', ['1', '2', '3', '4', '5', '6'])).toBe('why; last output: 2 | 3 | 4 | 5 | 6');
  const long = withLastLines('why', ['x'.repeat(5_000), 'the end']);
  expect(long.length).toBeLessThan(640);
  expect(long.endsWith('the end')).toBe(true);
});
