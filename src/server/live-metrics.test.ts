/** Tests the CPU and memory metrics that a server collects from its cells. */
import { beforeEach, expect, test } from 'vitest';
import { buildActual, buildCell, buildDesired, buildState } from '../../test/kit/builders.ts';
import { type VirtualClock, virtualClock } from '../../test/kit/virtual-clock.ts';
import type { MeasureOrder } from '../api/cells/cell-protocol.ts';
import type { NamedMetrics } from '../api/cells/metrics-message.ts';
import type { ActualLrp } from '../model/actual-lrp.ts';
import type { CellId, ProcessGuid } from '../model/ids.ts';
import { LiveMetrics } from './live-metrics.ts';

const [a, b] = ['a', 'b'] as [CellId, CellId];
const web = 'web' as ProcessGuid;
let clock: VirtualClock;
let metrics: LiveMetrics;
let orders: [cell: CellId, order: MeasureOrder][];

beforeEach(() => {
  clock = virtualClock();
  metrics = new LiveMetrics(clock);
  orders = [];
});

type Row = [guid: string, cpu: number, memoryMb: number, memoryPercent: number];

function report(cellId: CellId, rows: readonly Row[], change: Partial<NamedMetrics> = {}): void {
  const column = (place: 1 | 2 | 3): number[] => rows.map((row) => row[place]);
  const of = rows.map(([guid]) => guid);
  const [cpu, memoryMb, memoryPercent] = [column(1), column(2), column(3)];
  const message = { type: 'figures', isAll: true, of, cpu, memoryMb, memoryPercent, ...change } as const;
  metrics.take(cellId, message, (order) => orders.push([cellId, order]));
}

test("returns a container's metrics from the last report, treating -1 as unknown", () => {
  report(a, [
    ['x', 413, 3_721, 727],
    ['y', -1, 5, -1],
  ]);
  expect(metrics.of(a, 'x')).toEqual({ cpuPercent: 41.3, memoryMb: 372.1, memoryLimitPercent: 72.7 });
  expect(metrics.of(a, 'y')).toEqual({ cpuPercent: null, memoryMb: 0.5, memoryLimitPercent: null });
  expect(metrics.of(b, 'x')).toBeUndefined();
  report(a, [['x', 10, 1, 1]]);
  expect(metrics.of(a, 'x')?.cpuPercent).toBe(1);
  expect(metrics.of(a, 'y')).toBeUndefined();
});

test('a partial report applies until the next full report', () => {
  const host = { cpuPercent: 5, memoryPercent: 6, diskPercent: 7 };
  report(a, [['x', 10, 10, 10]], { host });
  report(a, [['x', 990, 10, 10]], { isAll: false });
  expect(metrics.of(a, 'x')?.cpuPercent).toBe(99);
  expect(metrics.ofHost(a)).toEqual(host);
  report(a, [['x', 20, 10, 10]]);
  expect(metrics.of(a, 'x')?.cpuPercent).toBe(2);
});

test('metrics expire after 45 s without a report', async () => {
  report(a, [['x', 10, 10, 10]], { host: { cpuPercent: 5, memoryPercent: 6, diskPercent: 7 } });
  await clock.advance(45_000);
  expect(metrics.of(a, 'x')).toBeDefined();
  await clock.advance(1);
  expect(metrics.of(a, 'x')).toBeUndefined();
  expect(metrics.ofHost(a)).toBeUndefined();
});

function running(index: number, cellId: CellId): ActualLrp {
  return buildActual({ index, cellId, state: 'RUNNING', instanceGuid: `i${index}` });
}

test.each([3, 2_000])(
  'sums the metrics of an LRP with %i instances and reports the highest limit usage',
  (count) => {
    const actual = Array.from({ length: count }, (_, index) => running(index, index % 2 === 0 ? a : b));
    const state = buildState({ desired: [buildDesired()], actual, cells: [buildCell('a'), buildCell('b')] });
    expect(metrics.ofLrp(state, web)).toBeUndefined();
    const rowsOf = (cellId: CellId) =>
      actual
        .filter((lrp) => lrp.cellId === cellId)
        .map(({ index }): Row => [`i${index}`, 100, 20, index === 1 ? 940 : 500]);
    report(a, rowsOf(a));
    report(b, rowsOf(b));
    expect(metrics.ofLrp(state, web)).toEqual({
      cpuPercent: 10 * count,
      memoryMb: 2 * count,
      memoryLimitPercent: 94,
    });
    report(b, []);
    const left = Math.ceil(count / 2);
    expect(metrics.ofLrp(state, web)).toMatchObject({ cpuPercent: 10 * left, memoryLimitPercent: 50 });
    expect(metrics.ofLrp(state, 'nosuch' as ProcessGuid)).toBeUndefined();
  },
);

test("each report replaces its cell's share of a large LRP, and unresponsive cells drop out", async () => {
  const actual = Array.from({ length: 200 }, (_, index) => running(index, index % 2 === 0 ? a : b));
  const state = buildState({ desired: [buildDesired()], actual, cells: [buildCell('a'), buildCell('b')] });
  const say = (cellId: CellId, cpu: number): void => {
    const held = actual.filter((lrp) => lrp.cellId === cellId);
    report(
      cellId,
      held.map(({ index }): Row => [`i${index}`, cpu, 10, 500]),
    );
  };
  const cpu = (): number | null | undefined => metrics.ofLrp(state, web)?.cpuPercent;
  say(a, 10);
  say(b, 10);
  expect(cpu()).toBe(200);
  say(a, 30);
  expect(cpu()).toBe(400);
  await clock.advance(40_000);
  say(a, 30);
  expect(cpu()).toBe(400);
  await clock.advance(5_001);
  expect(cpu()).toBe(300);
  // No reads for a while.
  await clock.advance(60_000);
  say(a, 20);
  say(b, 20);
  expect(cpu()).toBe(400);
});

test('sends one measure request to each reporting cell and none to the others', () => {
  report(a, []);
  metrics.lookCloser([{ cellId: a, instanceGuid: 'x' }, { cellId: b, instanceGuid: 'y' }, { cellId: a }]);
  expect(orders).toEqual([[a, { of: ['x'], host: true, forMs: 10_000 }]]);
});

test('asks at most 200 cells at a time for more frequent metrics', async () => {
  const cells = Array.from({ length: 300 }, (_, cell) => `c${cell}` as CellId);
  for (const cell of cells) report(cell, []);
  const all = cells.map((cellId) => ({ cellId }));
  metrics.lookCloser(all);
  metrics.lookCloser(all);
  expect(new Set(orders.map(([cell]) => cell)).size).toBe(200);
  await clock.advance(10_001);
  orders = [];
  metrics.lookCloser(all.slice(200));
  expect(orders).toHaveLength(100);
});
