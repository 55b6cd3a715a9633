/** Tests the usage history that a cell keeps for its containers. */
import { expect, test } from 'vitest';
import { usageEveryMs, usageRowsMax, usageValuesMax } from '../../api/cells/usage-shapes.ts';
import { type Measured, UsageHistory } from './usage-history.ts';

const mb = 1_048_576;

/** A reading for a container that has used `cpuMs` of CPU time so far. */
function container(instanceGuid: string, at: number, cpuMs: number, memoryMb = 10): Measured {
  const reading = { at, cpuMs, memoryBytes: memoryMb * mb, memoryLimitBytes: 64 * mb };
  return { name: instanceGuid.replace(/-.*/, ''), instanceGuid, startedAt: undefined, reading };
}

const rounds = (count: number): number[] =>
  Array.from({ length: count }, (_, round) => 1_000 + round * usageEveryMs);

test('reports memory from the first reading, and CPU from the second', () => {
  const history = new UsageHistory();
  history.add(0, [container('a', 0, 500_000)]);
  history.add(usageEveryMs, [container('a', usageEveryMs, 500_000 + usageEveryMs / 2, 20.26)]);
  expect(history.kept(undefined, usageEveryMs + 400)).toEqual({
    everyMs: usageEveryMs,
    ageMs: 400,
    kept: [{ name: 'a', instanceGuid: 'a', cpuPercent: [null, 50], memoryMb: [10, 20.3], memoryLimitMb: 64 }],
  });
});

test("reports a new container's CPU usage since its start", () => {
  const history = new UsageHistory();
  const begun = { ...container('a', 5_000, 2_000), startedAt: 1_000 };
  history.add(5_000, [begun]);
  expect(history.kept(['a'], 5_000).kept[0]?.cpuPercent).toEqual([50]);
});

test('retains only the last 15 minutes', () => {
  const history = new UsageHistory();
  for (const [round, at] of rounds(usageValuesMax + 7).entries()) {
    history.add(at, [container('a', at, 0, round)]);
  }
  const [row] = history.kept(undefined, 0).kept;
  expect(row?.memoryMb).toEqual(Array.from({ length: usageValuesMax }, (_, place) => place + 7));
  expect(row?.cpuPercent).toHaveLength(usageValuesMax);
});

test('leaves missed rounds empty', () => {
  const history = new UsageHistory();
  history.add(0, [container('a', 0, 0)]);
  history.add(4 * usageEveryMs, [container('a', 4 * usageEveryMs, usageEveryMs)]);
  const [row] = history.kept(undefined, 0).kept;
  expect(row?.memoryMb).toEqual([10, null, null, null, 10]);
  expect(row?.cpuPercent.at(-1)).toBe(25);
  history.add(500 * usageEveryMs, [container('a', 500 * usageEveryMs, usageEveryMs)]);
  expect(history.kept(undefined, 0).kept[0]?.memoryMb).toEqual([10]);
});

test("after a crash, the new container inherits the old one's history", () => {
  const history = new UsageHistory();
  const [first = 0, second = 0, third = 0] = rounds(3);
  history.add(first, [container('web/0-old', first, 9_000, 60)]);
  history.add(second, [container('web/0-new', second, 10, 5)]);
  history.add(third, [container('web/0-new', third, 10, 6)]);
  const { kept } = history.kept(undefined, third);
  expect(kept.map((row) => [row.instanceGuid, row.memoryMb])).toEqual([['web/0-new', [60, 5, 6]]]);
  expect(kept[0]?.cpuPercent).toEqual([null, null, 0]);
});

test('tracks concurrent containers with the same name separately', () => {
  const history = new UsageHistory();
  for (const at of rounds(2)) {
    history.add(at, [container('web/0-old', at, 0, 60), container('web/0-new', at, 0, 5)]);
  }
  const memory = history.kept(undefined, 0).kept.map((row) => row.memoryMb);
  expect(memory).toEqual([
    [60, 60],
    [5, 5],
  ]);
});

test('returns an exited container on request until its last value expires', () => {
  const history = new UsageHistory();
  const [first = 0, ...later] = rounds(usageValuesMax + 1);
  history.add(first, [container('backup', first, 0)]);
  for (const at of later.slice(0, -1)) history.add(at, []);
  expect(history.kept(undefined, 0).kept).toEqual([]);
  expect(history.kept(['backup', 'nosuch'], 0).kept.map(({ name }) => name)).toEqual(['backup']);
  history.add(later.at(-1) ?? 0, []);
  expect(history.kept(['backup'], 0).kept).toEqual([]);
});

test('caps the number of exited containers that it retains', () => {
  const history = new UsageHistory();
  const tasks = (round: number, at: number): Measured[] =>
    Array.from({ length: 100 }, (_, task) => container(`t${round}x${task}`, at, 0));
  for (const [round, at] of rounds(20).entries()) history.add(at, tasks(round, at));
  const all = Array.from({ length: 20 }, (_, round) => tasks(round, 0)).flat();
  const left = all.filter(({ instanceGuid }) => history.kept([instanceGuid], 0).kept.length > 0);
  expect(left).toHaveLength(100 + 256);
  expect(history.kept(undefined, 0).kept).toHaveLength(usageRowsMax);
});

test('sorts by CPU and then by memory, highest first', () => {
  const history = new UsageHistory();
  for (const [round, at] of rounds(2).entries()) {
    history.add(at, [
      container('idle', at, 0, 1),
      container('fat', at, 0, 50),
      container('busy', at, round * usageEveryMs, 1),
    ]);
  }
  expect(history.kept(undefined, 0).kept.map(({ name }) => name)).toEqual(['busy', 'fat', 'idle']);
});

test('reports null for metrics that the host does not provide', () => {
  const history = new UsageHistory();
  const reading = { at: 0, cpuMs: undefined, memoryBytes: 5 * mb, memoryLimitBytes: undefined };
  for (const at of rounds(2)) {
    history.add(at, [{ name: 'a', instanceGuid: 'a', startedAt: undefined, reading: { ...reading, at } }]);
  }
  expect(history.kept(undefined, 0).kept).toEqual([
    { name: 'a', instanceGuid: 'a', cpuPercent: [null, null], memoryMb: [5, 5] },
  ]);
});
