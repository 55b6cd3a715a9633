import { afterEach, beforeEach, expect, test } from 'vitest';
import { buildActual, builtAt } from '../../../test/kit/builders.ts';
import { socketPair } from '../../../test/kit/socket-pair.ts';
import { type StateReplica, stateReplica } from '../../../test/kit/store/state-replica.ts';
import { type VirtualClock, virtualClock } from '../../../test/kit/virtual-clock.ts';
import type { MeasureOrder } from '../../api/cells/cell-protocol.ts';
import type { ViewMessage, ViewQuery } from '../../api/views/view-shapes.ts';
import { silentLog } from '../../base/log.ts';
import type { Socket } from '../../base/socket.ts';
import type { CellId } from '../../model/ids.ts';
import type { ApiContext } from '../context.ts';
import { LiveMetrics } from '../live-metrics.ts';
import { ViewHub } from './hub.ts';
import { serveView } from './serve.ts';

let clock: VirtualClock;
let replica: StateReplica;
let hub: ViewHub;
let client: Socket;
let served: Promise<void>;
let figures: LiveMetrics;
/** The requests to the cell for more frequent sampling. */
let orders: MeasureOrder[];
/** Messages that the client has read. */
let arrived: ViewMessage[];

/** @param maxQueued how many messages the socket buffers before the server must wait */
function connect(maxQueued = 64): void {
  const { left, right } = socketPair({ maxQueued });
  client = left;
  served = serveView({ replica, clock, log: silentLog } as unknown as ApiContext, hub, right);
}
async function readAll(): Promise<void> {
  for await (const message of client.messages) arrived.push(JSON.parse(String(message)) as ViewMessage);
}
async function ask(seq: number, change: Partial<ViewQuery> = {}): Promise<void> {
  const query = { kind: 'instances', window: { start: 0, count: 10 }, ...change };
  await client.send(JSON.stringify({ type: 'query', seq, query }));
  await clock.settle();
}
const put = (...indexes: number[]) => replica.put({ actual: indexes.map((index) => buildActual({ index })) });

beforeEach(() => {
  clock = virtualClock(builtAt);
  replica = stateReplica();
  figures = new LiveMetrics(clock);
  orders = [];
  hub = new ViewHub({ replica, figures, clock, log: silentLog });
  arrived = [];
});
afterEach(async () => {
  client.close();
  await served;
  hub.close();
  expect(clock.pendingTimers).toBe(0);
});

test('responds immediately, sends at most ten updates a second and sends nothing when idle', async () => {
  connect();
  void readAll();
  await ask(1);
  expect(arrived).toHaveLength(1);
  for (let index = 0; index < 100; index++) {
    put(index);
    await clock.advance(10);
  }
  await clock.advance(1_000);
  const after = arrived.length;
  expect(after).toBeGreaterThanOrEqual(9);
  expect(after).toBeLessThanOrEqual(12);
  expect(arrived.at(-1)).toMatchObject({ total: 100 });
  await clock.advance(30_000);
  expect(arrived).toHaveLength(after);
});

test('sends an unchanged row as just its key, but only for the same seq', async () => {
  put(0, 1);
  connect();
  void readAll();
  await ask(1);
  replica.put({ actual: [buildActual({ index: 1, state: 'CLAIMED', cellId: 'c' })] });
  await clock.advance(200);
  expect(arrived.at(-1)).toMatchObject({ rows: ['web/0', { key: 'web/1' }] });
  await ask(2);
  expect(arrived.at(-1)).toMatchObject({ seq: 2, rows: [{ key: 'web/0' }, { key: 'web/1' }] });
});

test('sends new totals with only row keys for a change outside the window', async () => {
  put(0, 1, 2);
  connect();
  void readAll();
  await ask(1, { window: { start: 0, count: 1 } });
  put(3);
  await clock.advance(200);
  expect(arrived.at(-1)).toMatchObject({ total: 4, rows: ['web/0'] });
});

test('sends nothing for a change outside the window that leaves the totals the same', async () => {
  put(0, 1, 2);
  connect();
  void readAll();
  await ask(1, { window: { start: 0, count: 1 } });
  replica.put({ actual: [buildActual({ index: 2, updatedAt: builtAt + 1 })] });
  await clock.advance(500);
  expect(arrived).toHaveLength(1);
});

test('queues nothing for a stalled client, and sends the latest state when it resumes', async () => {
  connect(1);
  await ask(1);
  for (let index = 0; index < 50; index++) {
    put(index);
    await clock.advance(150);
  }
  void readAll();
  await clock.advance(500);
  // One buffered message, one blocked send and the latest state.
  expect(arrived.length).toBeLessThanOrEqual(3);
  expect(arrived.at(-1)).toMatchObject({ total: 50 });
});

test('responds to the latest query in a burst', async () => {
  connect();
  void readAll();
  for (let seq = 1; seq <= 50; seq++) {
    const query = { kind: 'cells', window: { start: 0, count: 10 }, filter: `cell-${seq}` };
    void client.send(JSON.stringify({ type: 'query', seq, query }));
  }
  await clock.advance(100);
  expect(arrived.length).toBeLessThanOrEqual(2);
  expect(arrived.at(-1)).toMatchObject({ seq: 50 });
  expect(hub.openOrders).toBeLessThanOrEqual(2);
});

test('reports within about a second that the replica is stale or has recovered', async () => {
  connect();
  void readAll();
  await ask(1);
  replica.staleReason = 'the store is away';
  await clock.advance(1_200);
  expect(arrived.at(-1)).toMatchObject({ stale: 'the store is away' });
  replica.staleReason = '';
  await clock.advance(1_200);
  expect(arrived.at(-1)).toMatchObject({ stale: '' });
  expect(arrived).toHaveLength(3);
});

test('releases the list when the client disconnects', async () => {
  connect();
  await ask(1);
  expect(hub.openOrders).toBe(1);
  client.close();
  await served;
  await clock.advance(31_000);
  expect(hub.openOrders).toBe(0);
});

/** Reports each container's CPU usage, in tenths of a percent. */
function report(cpu: Readonly<Record<string, number>>): void {
  const unknown = Object.keys(cpu).map(() => -1);
  const lists = { of: Object.keys(cpu), cpu: Object.values(cpu), memoryMb: unknown, memoryPercent: unknown };
  const message = { type: 'figures', isAll: true, ...lists } as const;
  figures.take('c' as CellId, message, (order) => orders.push(order));
}
const run = (...indexes: number[]) =>
  replica.put({
    actual: indexes.map((index) =>
      buildActual({ index, state: 'RUNNING', cellId: 'c', instanceGuid: `i${index}` }),
    ),
  });

test('sends metrics at most every 2 s, and only when a rounded value changes', async () => {
  run(0, 1);
  connect();
  void readAll();
  await ask(1);
  report({ i0: 410, i1: 0 });
  await clock.advance(2_500);
  expect(arrived).toHaveLength(2);
  expect(arrived.at(-1)).toMatchObject({ rows: [{ values: { cpu: 41 } }, { values: { cpu: 0 } }] });
  for (let tenths = 406; tenths < 415; tenths++) {
    report({ i0: tenths, i1: 0 });
    await clock.advance(1_000);
  }
  expect(arrived).toHaveLength(2);
  for (let round = 0; round < 20; round++) {
    report({ i0: round * 10, i1: 0 });
    await clock.advance(500);
  }
  expect(arrived.length).toBeGreaterThanOrEqual(6);
  expect(arrived.length).toBeLessThanOrEqual(7);
  expect(arrived.at(-1)).toMatchObject({ rows: [{ key: 'web/0' }, 'web/1'] });
});

test('a list that is sorted by CPU is sorted again within seconds', async () => {
  run(0, 1, 2);
  report({ i0: 10, i1: 20, i2: 30 });
  connect();
  void readAll();
  await ask(1, { sort: { column: 'cpu', descending: true } });
  const order = () => {
    const message = arrived.at(-1);
    if (message?.type !== 'rows') throw new Error('no rows');
    return message.rows.map((row) => (typeof row === 'string' ? row : row.key));
  };
  expect(order()).toEqual(['web/2', 'web/1', 'web/0']);
  report({ i0: 990, i1: 20, i2: 30 });
  await clock.advance(6_500);
  expect(order()).toEqual(['web/0', 'web/2', 'web/1']);
});

test('a CPU filter updates as usage changes', async () => {
  run(0, 1);
  report({ i0: 10, i1: 990 });
  connect();
  void readAll();
  await ask(1, { filter: 'cpu:>50' });
  expect(arrived.at(-1)).toMatchObject({ matched: 1, rows: [{ key: 'web/1' }] });
  report({ i0: 990, i1: 990 });
  await clock.advance(6_500);
  expect(arrived.at(-1)).toMatchObject({ matched: 2 });
});

test('requests faster sampling for rows only while they are visible', async () => {
  run(0, 1, 2);
  report({ i0: 10, i1: 20, i2: 30 });
  connect();
  void readAll();
  await ask(1, { window: { start: 1, count: 1 } });
  await clock.advance(10_900);
  expect(orders).toEqual([0, 1, 2].map(() => ({ of: ['i1'], host: false, forMs: 10_000 })));
  for (let seq = 2; seq < 30; seq++) {
    await ask(seq, { window: { start: 0, count: 1 } });
    await clock.advance(50);
  }
  expect(orders.length).toBeLessThanOrEqual(6);
  expect(orders.at(-1)?.of).toEqual(['i0']);
  client.close();
  await served;
  const asked = orders.length;
  await clock.advance(20_000);
  expect(orders).toHaveLength(asked);
});
