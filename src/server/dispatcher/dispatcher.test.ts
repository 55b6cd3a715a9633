import { afterEach, beforeEach, expect, test, vi } from 'vitest';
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
import { actualKey, desiredKey, serverKey } from '../../store/core/keys.ts';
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
  dispatcher = createDispatcher({ ...options, figures });
});
afterEach(() => {
  dispatcher.close();
  life.abort();
});

/** A cell's end of a link that keeps what it is told. */
function dial(cellId: CellId = cell, maxQueued = 64) {
  const pair = socketPair({ maxQueued });
  const { left, right } = pair;
  const told: ServerMessage[] = [];
  const reading = (async () => {
    for await (const data of right.messages) told.push(JSON.parse(String(data)) as ServerMessage);
  })();
  const served = dispatcher.serve(cellId, left);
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

test('a link begins with welcome and everything assigned, then hears differences', async () => {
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

test('a change of the instance count alone costs a cell nothing', async () => {
  follow();
  await put(desiredKey(web), desired());
  await put(actualKey(web, 0), encode('actual', claimed(0)));
  const link = dial();
  await clock.advance(50);
  await put(desiredKey(web), desired(50));
  expect(link.assignments()).toHaveLength(1);
});

test('before the first snapshot a cell is told nothing; then everything', async () => {
  await put(desiredKey(web), desired());
  await put(actualKey(web, 0), encode('actual', claimed(0)));
  const link = dial();
  await clock.advance(50);
  expect(link.told).toEqual([]);
  follow();
  await clock.advance(50);
  expect(guids(link.assignments()[0])).toEqual(['i-0']);
});

test('a server that cannot read the store sends its cells away, with the reason', async () => {
  const link = dial();
  await clock.advance(11_000);
  expect(await link.socket.closed).toMatchObject({ code: 4503 });
  await link.served;
  expect(dispatcher.isConnected(cell)).toBe(false);
});

test('a definition that becomes unreadable takes nothing away from the cell', async () => {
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

test('a cell that reads slowly gets one difference, not a queue of them', async () => {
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

test('servers that come are told to cells that are here', async () => {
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

test('a newer link of the same cell ends the older one', async () => {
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

test('requests are answered by id; what is no request ends the link', async () => {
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

test('while the store is slow, reports wait for their turn until their deadline, and heartbeats pass them', async () => {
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
])(
  'with $waiting reports in work, the result of a report is confirmed after $afterMs ms',
  async ({ waiting, afterMs }) => {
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
  },
);

/** What a cell says that has one container. */
const report = {
  type: 'figures',
  isAll: true,
  of: ['i-0'],
  cpu: [500],
  memoryMb: [640],
  memoryPercent: [125],
};

test('the figures of a cell are taken, and then it is told what somebody looks at', async () => {
  follow();
  const link = dial();
  await clock.advance(50);
  const orders = () => link.told.filter(({ type }) => type === 'measure');
  const seen = [{ cellId: cell, instanceGuid: 'i-0' }];
  figures.lookCloser(seen);
  await clock.advance(50);
  // A cell of an older release sends no metrics, and would disconnect.
  expect(orders()).toEqual([]);
  await link.socket.send(JSON.stringify(report));
  await clock.advance(50);
  expect(figures.of(cell, 'i-0')).toEqual({ cpuPercent: 50, memoryMb: 64, memoryLimitPercent: 12.5 });
  figures.lookCloser(seen);
  figures.lookCloser(seen);
  await clock.advance(50);
  expect(orders()).toEqual([{ type: 'measure', of: ['i-0'], host: false, forMs: 10_000 }]);
});

test('after a cell has connected again, it is told only when it has sent figures again', async () => {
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

test('figures that cannot be read end the link', async () => {
  follow();
  const link = dial();
  await clock.advance(50);
  await link.socket.send(JSON.stringify({ ...report, cpu: 'much' }));
  await clock.advance(50);
  expect(await link.socket.closed).toMatchObject({ code: 4400, reason: expect.stringContaining('cpu') });
});

test('a stream is joined when the cell dials', async () => {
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

test('a stream for nobody is closed', async () => {
  const stream = socketPair();
  dispatcher.acceptStream('unknown', stream.left);
  expect(await stream.right.closed).toMatchObject({ code: 4404 });
});

test.each([
  ['has no link', async () => undefined, 0],
  ['does not dial in time', async () => void dial(), 10_001],
])('a stream fails with Unavailable that names the cell when it %s', async (_, prepare, waitMs) => {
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

test('a stream fails at once when the link of its cell ends', async () => {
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

test('closing ends every link and leaves no timer', async () => {
  follow();
  const before = clock.pendingTimers;
  const link = dial();
  await clock.advance(50);
  dispatcher.close();
  await link.served;
  expect(await link.socket.closed).toMatchObject({ code: 1001 });
  expect(clock.pendingTimers).toBe(before);
});
