import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { buildCell } from '../../../test/kit/builders.ts';
import { testVault } from '../../../test/kit/secrets/vault.ts';
import { socketPair } from '../../../test/kit/socket-pair.ts';
import { type MemoryBbs, memoryBbs } from '../../../test/kit/store/memory/memory-bbs.ts';
import { type VirtualClock, virtualClock } from '../../../test/kit/virtual-clock.ts';
import type { Assignments, ServerMessage } from '../../api/cells/cell-protocol.ts';
import { seededRng } from '../../base/core/rng.ts';
import { silentLog } from '../../base/log.ts';
import { type ActualLrp, claim, newActualLrp } from '../../model/actual-lrp.ts';
import { desiredLrpSpecSchema, desireLrp } from '../../model/desired-lrp.ts';
import type { CellId, InstanceGuid, ProcessGuid } from '../../model/ids.ts';
import { encode } from '../../store/core/codec.ts';
import { actualKey, desiredKey, presenceKey, serverKey } from '../../store/core/keys.ts';
import { createReplica } from '../../store/follow-replica.ts';
import { reportsAtOnce } from '../cell-commits.ts';
import type { Dispatcher } from '../context.ts';
import { LiveMetrics } from '../live-metrics.ts';
import { createDispatcher } from './dispatcher.ts';

const web = 'web' as ProcessGuid;
const cell = 'cell-1' as CellId;
const logs = { kind: 'logs', instanceGuid: 'i-0', follow: false, previous: false } as const;

let clock: VirtualClock;
let bbs: MemoryBbs;
let dispatcher: Dispatcher;
let figures: LiveMetrics;
let life: AbortController;
let follow: () => void;

beforeEach(() => {
  clock = virtualClock();
  bbs = memoryBbs({ clock });
  life = new AbortController();
  const replica = createReplica({ bbs, clock, log: silentLog });
  follow = () => void replica.run(life.signal);
  const options = { replica, bbs, clusterId: 'c', server: 's-1', clock, rng: seededRng(1), log: silentLog };
  figures = new LiveMetrics(clock);
  dispatcher = createDispatcher({ ...options, vault: testVault(), figures });
});
afterEach(() => {
  dispatcher.close();
  life.abort();
});

/** Connects as a cell and records the messages it receives. */
function dial(cellId: CellId = cell, maxQueued = 64, options = { hasUnknownRelease: false }) {
  const pair = socketPair({ maxQueued });
  const { left, right } = pair;
  const told: ServerMessage[] = [];
  const reading = (async () => {
    for await (const data of right.messages) told.push(JSON.parse(String(data)) as ServerMessage);
  })();
  const served = dispatcher.serve(cellId, left, options);
  const assignments = () => told.filter((m): m is Assignments => m.type === 'assignments');
  return { socket: right, server: left, told, served, reading, cut: () => pair.cut(), assignments };
}

async function put(key: string, value: string): Promise<void> {
  await bbs.commit([{ compare: [], puts: [{ key, value }] }], { signal: life.signal });
  await clock.advance(50);
}

function claimed(index: number, instanceGuid = `i-${index}`): ActualLrp {
  const fresh = newActualLrp({ guid: web, index, domain: 'default' }, clock.now(), 'e');
  const move = claim(fresh, { instanceGuid: instanceGuid as InstanceGuid, cellId: cell }, clock.now());
  if (!move.ok) throw new Error(move.refusal);
  return move.next;
}

const desired = (instances = 1) =>
  encode('desired', {
    ...desireLrp(desiredLrpSpecSchema.parse({ guid: 'web', image: 'busybox' }), 1, 'e'),
    instances,
  });
const guids = (message: Assignments | undefined) => message?.lrps.map((lrp) => lrp.actual.instanceGuid);

test('sends a welcome and all assignments on connect, then only changes', async () => {
  follow();
  await put(desiredKey(web), desired());
  await put(actualKey(web, 0), encode('actual', claimed(0)));
  const link = dial();
  await clock.advance(50);
  expect(link.told[0]).toEqual({
    type: 'welcome',
    clusterId: 'c',
    server: 's-1',
    servers: [],
    figures: true,
    services: true,
    openRequests: true,
    sinks: { epoch: 0, revision: expect.any(Number), list: [] },
  });
  expect(link.assignments()).toHaveLength(1);
  expect(link.assignments()[0]).toMatchObject({ full: true, gone: [], tasks: [] });
  expect(guids(link.assignments()[0])).toEqual(['i-0']);

  await put(actualKey(web, 1), encode('actual', claimed(1)));
  expect(guids(link.assignments()[1])).toEqual(['i-1']);
  expect(link.assignments()[1]).toMatchObject({ full: false, gone: [] });

  await bbs.commit([{ compare: [], puts: [], deletes: [actualKey(web, 0)] }], { signal: life.signal });
  await clock.advance(50);
  expect(link.assignments()[2]).toMatchObject({ full: false, lrps: [], gone: ['i-0'] });
});

test('sends nothing when only the instance count changes', async () => {
  follow();
  await put(desiredKey(web), desired());
  await put(actualKey(web, 0), encode('actual', claimed(0)));
  const link = dial();
  await clock.advance(50);
  await put(desiredKey(web), desired(50));
  expect(link.assignments()).toHaveLength(1);
});

test('sends nothing until the first snapshot loads, then all assignments', async () => {
  await put(desiredKey(web), desired());
  await put(actualKey(web, 0), encode('actual', claimed(0)));
  const link = dial();
  await clock.advance(50);
  expect(link.told).toEqual([]);
  follow();
  await clock.advance(50);
  expect(guids(link.assignments()[0])).toEqual(['i-0']);
});

test('disconnects cells with a reason when the store cannot be read', async () => {
  const link = dial();
  await clock.advance(11_000);
  expect(await link.socket.closed).toMatchObject({ code: 4503 });
  await link.served;
  expect(dispatcher.isConnected(cell)).toBe(false);
});

test('does not unassign instances whose definition becomes unreadable', async () => {
  follow();
  await put(desiredKey(web), desired());
  await put(actualKey(web, 0), encode('actual', claimed(0)));
  const link = dial();
  await clock.advance(50);
  await put(desiredKey(web), '{broken');
  await put(actualKey(web, 1), encode('actual', claimed(1)));
  await put(actualKey(web, 0), '{broken');
  await clock.advance(50);
  expect(link.assignments().flatMap((message) => message.gone)).toEqual([]);
});

test('merges changes for a slow cell instead of queuing them', async () => {
  follow();
  await put(desiredKey(web), desired());
  const { left, right } = socketPair({ maxQueued: 1 });
  void dispatcher.serve(cell, left);
  await clock.advance(50);
  for (let index = 0; index < 20; index++) await put(actualKey(web, index), encode('actual', claimed(index)));
  const told: ServerMessage[] = [];
  void (async () => {
    for await (const data of right.messages) told.push(JSON.parse(String(data)) as ServerMessage);
  })();
  await clock.advance(100);
  const assignments = told.filter((m): m is Assignments => m.type === 'assignments');
  expect(assignments.length).toBeLessThan(5);
  const wanted = Array.from({ length: 20 }, (_, i) => `i-${i}`);
  expect(new Set(assignments.flatMap((m) => guids(m) ?? []))).toEqual(new Set(wanted));
});

test('notifies connected cells of new servers', async () => {
  follow();
  const link = dial();
  await clock.advance(50);
  const record = {
    v: 1,
    server: 's-2',
    apiAddress: '127.0.0.2:7400',
    memberId: 'm',
    version: '1',
    startedAt: 1,
  };
  await put(serverKey('s-2'), JSON.stringify(record));
  expect(link.told.at(-1)).toMatchObject({ type: 'welcome', servers: ['127.0.0.2:7400'] });
});

test('a new connection from the same cell closes the old one', async () => {
  follow();
  const older = dial();
  await clock.advance(50);
  const newer = dial();
  await clock.advance(50);
  expect(await older.socket.closed).toMatchObject({ code: 4001 });
  await older.served;
  expect(dispatcher.isConnected(cell)).toBe(true);
  newer.cut();
  await newer.served;
  expect(dispatcher.isConnected(cell)).toBe(false);
});

test('responds to requests by ID and disconnects on a malformed message', async () => {
  follow();
  const link = dial();
  await clock.advance(50);
  const params = { guid: 'web', index: 0, instanceGuid: 'i-9' };
  await link.socket.send(JSON.stringify({ type: 'request', id: 5, method: 'stopped', params }));
  await clock.advance(50);
  expect(link.told.at(-1)).toEqual({ type: 'response', id: 5, result: {} });
  await link.socket.send('{');
  await clock.advance(50);
  expect(await link.socket.closed).toMatchObject({ code: 4400 });
});

test('queues reports until their deadline while the store is slow, but lets heartbeats through', async () => {
  follow();
  const links = [dial(), dial('cell-2' as CellId)];
  await clock.advance(50);
  const read = vi.spyOn(bbs, 'read').mockReturnValue(new Promise(() => undefined));
  const ask = async (id: number, method: string, params: object): Promise<void> => {
    for (const { socket } of links)
      await socket.send(JSON.stringify({ type: 'request', id, method, params }));
  };
  for (let index = 0; index < reportsAtOnce - 1; index++)
    await ask(index, 'stopped', { guid: 'web', index, instanceGuid: `i-${index}` });
  await clock.advance(0);
  expect(read).toHaveBeenCalledTimes(reportsAtOnce);

  read.mockClear().mockResolvedValue({ revision: 1, records: [undefined] });
  await ask(5_000, 'heartbeat', { leaseId: '1', revision: 1 });
  await clock.advance(50);
  const answers = () => links.flatMap(({ told }) => told.filter((message) => message.type === 'response'));
  expect(answers().map(({ id }) => id)).toEqual([5_000, 5_000]);

  await clock.advance(30_000);
  expect(answers().filter(({ error }) => error?.code === 'Timeout')).toHaveLength(2 * (reportsAtOnce - 1));
});

test.each([
  { waiting: 0, afterMs: 2_000 },
  { waiting: reportsAtOnce, afterMs: 30_000 },
])('with $waiting reports in progress, confirms a report after $afterMs ms', async ({ waiting, afterMs }) => {
  follow();
  await put(desiredKey(web), desired());
  await put(actualKey(web, 0), encode('actual', claimed(0)));
  const [link, busy] = [dial(), dial('cell-2' as CellId)];
  await clock.advance(50);
  await put(actualKey(web, 0), encode('actual', { ...claimed(0), state: 'RUNNING' }));
  vi.spyOn(bbs, 'read').mockReturnValue(new Promise(() => undefined));
  for (let id = 0; id < waiting; id++) {
    const params = { guid: 'web', index: id, instanceGuid: 'other' };
    await busy.socket.send(JSON.stringify({ type: 'request', id, method: 'stopped', params }));
  }
  const told = () => link.assignments().at(-1)?.lrps[0]?.actual.state;
  await clock.advance(afterMs - 100);
  expect(told()).toBe('CLAIMED');
  await clock.advance(100);
  expect(told()).toBe('RUNNING');
});

/** A metrics report from a cell with one container. */
const report = {
  type: 'figures',
  isAll: true,
  of: ['i-0'],
  cpu: [500],
  memoryMb: [640],
  memoryPercent: [125],
};

test("stores a cell's metrics, and only then asks it to measure watched instances", async () => {
  follow();
  const link = dial();
  await clock.advance(50);
  const orders = () => link.told.filter(({ type }) => type === 'measure');
  const seen = [{ cellId: cell, instanceGuid: 'i-0' }];
  figures.lookCloser(seen);
  await clock.advance(50);
  // An older cell sends no metrics and would disconnect on a `measure` message.
  expect(orders()).toEqual([]);
  await link.socket.send(JSON.stringify(report));
  await clock.advance(50);
  expect(figures.of(cell, 'i-0')).toEqual({ cpuPercent: 50, memoryMb: 64, memoryLimitPercent: 12.5 });
  figures.lookCloser(seen);
  figures.lookCloser(seen);
  await clock.advance(50);
  expect(orders()).toEqual([{ type: 'measure', of: ['i-0'], host: false, forMs: 10_000 }]);
});

test('sends no measure requests to a reconnected cell until it reports metrics again', async () => {
  follow();
  const first = dial();
  await clock.advance(50);
  await first.socket.send(JSON.stringify(report));
  await clock.advance(50);
  first.cut();
  await first.served;
  const second = dial();
  await clock.advance(50);
  figures.lookCloser([{ cellId: cell }]);
  await clock.advance(50);
  expect(second.told.filter(({ type }) => type === 'measure')).toEqual([]);
});

test('disconnects on malformed metrics', async () => {
  follow();
  const link = dial();
  await clock.advance(50);
  await link.socket.send(JSON.stringify({ ...report, cpu: 'much' }));
  await clock.advance(50);
  expect(await link.socket.closed).toMatchObject({ code: 4400, reason: expect.stringContaining('cpu') });
});

test('opens a stream when the cell connects back', async () => {
  follow();
  const link = dial();
  await clock.advance(50);
  const opening = dispatcher.openStream(cell, logs, { signal: life.signal });
  await clock.advance(50);
  const open = link.told.at(-1);
  expect(open).toMatchObject({ type: 'open', request: logs });
  const stream = socketPair();
  dispatcher.acceptStream(open?.type === 'open' ? open.streamId : '', stream.left);
  expect(await opening).toBe(stream.left);
});

test('closes a stream with an unknown ID', async () => {
  const stream = socketPair();
  dispatcher.acceptStream('unknown', stream.left);
  expect(await stream.right.closed).toMatchObject({ code: 4404 });
});

test.each([
  ['is not connected', async () => undefined, 0],
  ['does not connect in time', async () => void dial(), 10_001],
])('a stream fails with Unavailable, naming the cell, when the cell %s', async (_, prepare, waitMs) => {
  follow();
  await prepare();
  await clock.advance(50);
  const opening = dispatcher.openStream(cell, logs, { signal: life.signal });
  const failure = expect(opening).rejects.toMatchObject({
    code: 'Unavailable',
    message: expect.stringContaining('cell-1'),
  });
  await clock.advance(waitMs);
  await failure;
});

test('a stream fails immediately when its cell disconnects', async () => {
  follow();
  const link = dial();
  await clock.advance(50);
  const opening = dispatcher.openStream(cell, logs, { signal: life.signal });
  const failure = expect(opening).rejects.toMatchObject({
    code: 'Unavailable',
    message: expect.stringContaining('cell-1'),
  });
  link.cut();
  await clock.settle();
  await failure;
});

test('close disconnects every cell and leaves no timers', async () => {
  follow();
  const before = clock.pendingTimers;
  const link = dial();
  await clock.advance(50);
  dispatcher.close();
  await link.served;
  expect(await link.socket.closed).toMatchObject({ code: 1001 });
  expect(clock.pendingTimers).toBe(before);
});

test.each([
  ['0.4.0', []],
  ['0.5.0', [['i-0']]],
])('a host that registers with %s is assigned %j', async (version, assigned) => {
  follow();
  await put(desiredKey(web), desired());
  await put(actualKey(web, 0), encode('actual', claimed(0)));
  const link = dial(cell, 64, { hasUnknownRelease: true });
  await clock.advance(50);
  expect(link.assignments()).toEqual([]);

  const params = { presence: buildCell(cell, { version }) };
  await link.socket.send(JSON.stringify({ type: 'request', id: 1, method: 'register', params }));
  await clock.advance(1_000);
  expect(link.assignments().map(guids)).toEqual(assigned);
  expect([...dispatcher.refusedHosts()]).toEqual(assigned.length > 0 ? [] : [[cell, version]]);
});

test('a request that the previous release does not know is not sent to it', async () => {
  follow();
  await put(presenceKey(cell), encode('presence', buildCell(cell, { version: '0.5.0' })));
  const link = dial();
  await clock.advance(50);
  await expect(dispatcher.openStream(cell, { kind: 'deleteOldState' }, life)).rejects.toThrow(
    'requires Skep 0.6 on every host, but cell-1 runs an earlier release',
  );
  expect(link.told.filter(({ type }) => type === 'open')).toEqual([]);
});
