import fc from 'fast-check';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { buildActual, buildCell, buildDesired, buildDrained } from '../../../test/kit/builders.ts';
import { type StateReplica, stateReplica } from '../../../test/kit/store/state-replica.ts';
import { type VirtualClock, virtualClock } from '../../../test/kit/virtual-clock.ts';
import type { ServicesMessage } from '../../api/networking/service-list.ts';
import { silentLog } from '../../base/log.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { ServiceLists } from '../../router/core/list.ts';
import type { RecordValue } from '../../store/core/codec.ts';
import {
  actualKey,
  cellSpecKey,
  desiredKey,
  presenceKey,
  revokedKey,
  rosterKey,
  serviceKey,
} from '../../store/core/keys.ts';
import { ServiceFeed } from './service-feed.ts';

let clock: VirtualClock;
let life: AbortController;
beforeEach(() => {
  clock = virtualClock();
  life = new AbortController();
});
afterEach(() => life.abort());

const guidOf = (guid: string) => guid as ProcessGuid;

const lrp = (guid: string, name?: string): Record<string, RecordValue> => ({
  [desiredKey(guidOf(guid))]: buildDesired({ guid, ...(name === undefined ? {} : { service: { name } }) }),
});
const address = (guid: string): Record<string, RecordValue> => ({
  [serviceKey(guidOf(guid))]: { v: 1, guid: guidOf(guid), address: '198.19.1.1' },
});
function instance(
  guid: string,
  index: number,
  routable = true,
  cellId = 'cell-1',
): Record<string, RecordValue> {
  const netInfo = { address: '10.0.0.1', instanceAddress: '198.19.128.2', ports: [] };
  const record = buildActual({ guid, index, state: 'RUNNING', cellId, routable, netInfo });
  return { [actualKey(guidOf(guid), index)]: record };
}

function startFeed(replica: StateReplica): ServiceFeed {
  const options = { replica, clock, log: silentLog, signal: life.signal };
  const feed = new ServiceFeed({ ...options, gatherMs: () => 10, onChange: () => undefined });
  replica.subscribe((touched, state) => feed.hear(touched, state));
  return feed;
}

/** A fake cell that reads messages immediately, unless `hold` was called. */
function follow(feed: ServiceFeed, name = 'a', lists = new ServiceLists()) {
  const texts: string[] = [];
  let gate: PromiseWithResolvers<void> | undefined;
  const take = async (text: string): Promise<void> => {
    await gate?.promise;
    texts.push(text);
    lists.take(name, JSON.parse(text) as ServicesMessage);
  };
  const link = new AbortController();
  const done = feed.follow(take, link.signal);
  return {
    texts,
    lists,
    done,
    end: () => link.abort(),
    hold() {
      gate = Promise.withResolvers();
    },
    release() {
      gate?.resolve();
      gate = undefined;
    },
  };
}

const parsed = (text: string | undefined) => JSON.parse(text ?? '{}') as ServicesMessage;

test('sends the full list, then only changed instances, with identical messages for all cells', async () => {
  const replica = stateReplica({ cells: ['cell-1'] });
  replica.write({
    ...lrp('db'),
    ...address('db'),
    ...instance('db', 0),
    ...instance('db', 1),
    ...lrp('job'),
  });
  const feed = startFeed(replica);
  const [one, two] = [follow(feed), follow(feed)];
  await clock.advance(100);
  expect(one.texts).toHaveLength(1);
  expect(parsed(one.texts[0])).toMatchObject({
    full: true,
    last: true,
    revision: 2,
    services: [{ guid: 'db' }],
  });
  replica.write(instance('db', 1, false));
  await clock.advance(100);
  expect(parsed(one.texts[1])).toEqual({
    type: 'services',
    revision: 3,
    range: '198.19.0.0/16',
    full: false,
    last: true,
    services: [],
    changes: [{ guid: 'db', gone: [], instances: [expect.objectContaining({ index: 1, ready: false })] }],
    gone: [],
  });
  expect(two.texts).toEqual(one.texts);
});

test('LRPs without an address cause no messages, but still advance the covered revision', async () => {
  const replica = stateReplica({ cells: ['cell-1'] });
  const feed = startFeed(replica);
  const cell = follow(feed);
  await clock.advance(100);
  const timers = clock.pendingTimers;
  for (let index = 0; index < 50; index++) replica.write({ ...lrp('job'), ...instance('job', index) });
  expect(clock.pendingTimers).toBe(timers);
  expect(cell.texts).toHaveLength(1);
  expect(feed.head?.revision).toBe(1);
  expect(feed.follows).toBe(replica.state.revision);
});

test('the covered revision stays behind a change until it is sent', async () => {
  const replica = stateReplica({ cells: ['cell-1'] });
  replica.write({ ...lrp('db'), ...address('db') });
  const feed = startFeed(replica);
  follow(feed);
  await clock.advance(100);
  replica.write(lrp('job'));
  replica.write(instance('db', 0));
  replica.write(lrp('job'));
  expect(feed.follows).toBe(3);
  await clock.advance(100);
  expect(feed.head?.revision).toBe(4);
  expect(feed.follows).toBe(5);
});

test('batches changes that arrive close together', async () => {
  const replica = stateReplica({ cells: ['cell-1'] });
  replica.write({ ...lrp('db'), ...address('db') });
  const feed = startFeed(replica);
  const cell = follow(feed);
  await clock.advance(100);
  for (let index = 0; index < 20; index++) {
    replica.write(instance('db', index));
    await clock.advance(1);
  }
  await clock.advance(100);
  expect(cell.texts.length).toBeLessThan(6);
  expect(cell.lists.current?.services.get(guidOf('db'))?.instances).toHaveLength(20);
});

test('resends the full list to a slow cell instead of queuing changes', async () => {
  const replica = stateReplica({ cells: ['cell-1'] });
  replica.write({ ...lrp('db'), ...address('db') });
  const feed = startFeed(replica);
  const [slow, fast] = [follow(feed), follow(feed)];
  await clock.advance(100);
  slow.hold();
  for (let round = 0; round < 9; round++) {
    const some = Array.from({ length: 2_000 }, (_, index) => instance('db', index, round % 2 === 0));
    replica.write(Object.assign({}, ...some));
    await clock.advance(100);
  }
  slow.release();
  await clock.advance(100);
  const fulls = (texts: readonly string[]) => texts.filter((text) => parsed(text).full).length;
  expect([fulls(slow.texts), fulls(fast.texts)]).toEqual([2, 1]);
  expect(slow.texts.length).toBeLessThan(fast.texts.length);
  expect(slow.lists.current).toEqual(fast.lists.current);
});

test('keeps a lost cell listed while its instances may be running, and leaves unreadable entries unchanged', async () => {
  const replica = stateReplica({ cells: ['cell-1', buildCell('cell-2', { address: '10.0.0.2' })] });
  replica.write({ ...lrp('db'), ...address('db'), ...instance('db', 0) });
  const feed = startFeed(replica);
  const { lists } = follow(feed);
  const cells = () => [...(lists.current?.cells.values() ?? [])];
  await clock.advance(100);
  replica.write({
    [presenceKey('cell-1' as CellId)]: undefined,
    [presenceKey('cell-2' as CellId)]: undefined,
  });
  await clock.advance(100);
  expect(cells()).toEqual([{ cell: 'cell-1', address: '10.0.0.1', lost: true }]);
  replica.put({ raw: { [desiredKey(guidOf('db'))]: '{broken', [actualKey(guidOf('db'), 0)]: '{broken' } });
  await clock.advance(100);
  expect(lists.current?.services.get(guidOf('db'))?.instances).toHaveLength(1);
  replica.write({ [serviceKey(guidOf('db'))]: undefined, [desiredKey(guidOf('db'))]: undefined });
  replica.write({ [actualKey(guidOf('db'), 0)]: undefined });
  await clock.advance(100);
  expect([lists.current?.services.size, cells()]).toEqual([0, []]);
});

const [stays, stalls] = ['cell-1', 'cell-2'] as [CellId, CellId];
const roster = (...ids: CellId[]): Record<string, RecordValue> => ({
  [rosterKey]: { v: 1, cells: Object.fromEntries(ids.map((id) => [id, { zone: 'default' }])) },
});

test.each<[string, (replica: StateReplica, feed: ServiceFeed) => unknown]>([
  ['forgotten', (replica) => replica.write(roster(stays))],
  ['drained', (replica) => replica.write({ [cellSpecKey(stalls)]: buildDrained(stalls) })],
  ['silent', (_replica, feed) => feed.accuse(stays, [stalls])],
  [
    'revoked',
    (replica) => replica.write({ [revokedKey('1')]: { v: 1, serial: '1', name: stalls, at: 1, by: 'ann' } }),
  ],
])('a host with no agent or instances may forward traffic until it is %s', async (_how, end) => {
  const replica = stateReplica({ cells: [stays, buildCell(stalls, { address: '10.0.0.2' })] });
  replica.write(roster(stays, stalls));
  const feed = startFeed(replica);
  const { lists } = follow(feed);
  await clock.advance(100);
  replica.write({ [presenceKey(stalls)]: undefined });
  await clock.advance(100);
  replica.write({ ...lrp('db'), ...address('db'), ...instance('db', 0) });
  await clock.advance(100);
  expect(lists.current?.cells.get(stalls)).toEqual({ cell: stalls, address: '10.0.0.2', lost: true });
  end(replica, feed);
  await clock.advance(100);
  expect([...(lists.current?.cells.keys() ?? [])]).toEqual([stays]);
});

test('falls back to the full list without losing changes when computing a diff fails', async () => {
  const replica = stateReplica({ cells: ['cell-1'] });
  replica.write({ ...lrp('a'), ...address('a'), ...lrp('b'), ...address('b') });
  const feed = startFeed(replica);
  const { lists } = follow(feed);
  await clock.advance(100);
  const { services } = replica.state;
  const get = services.get.bind(services);
  const broken = vi.spyOn(services, 'get').mockImplementation((guid) => {
    if (guid === 'b') throw new Error('broken');
    return get(guid);
  });
  replica.write({ ...instance('a', 0), ...instance('b', 0) });
  await clock.advance(100);
  expect(feed.follows).toBe(2);
  broken.mockRestore();
  await clock.advance(2_000);
  const counts = [...(lists.current?.services.values() ?? [])].map(({ instances }) => instances.length);
  expect([counts, feed.follows]).toEqual([[1, 1], 3]);
});

test('follow resolves when the connection closes and rejects when a send fails', async () => {
  const feed = startFeed(stateReplica({ cells: ['cell-1'] }));
  const cell = follow(feed);
  await clock.advance(100);
  cell.end();
  await cell.done;
  const broken = feed.follow(() => Promise.reject(new Error('gone')), life.signal);
  await expect(broken).rejects.toThrow('gone');
});

const guids = ['a', 'b', 'c'];
/** An arbitrary change to the store. */
const change = fc.oneof(
  fc.constantFrom(...guids).map((guid) => ({ ...lrp(guid), ...address(guid) })),
  fc
    .record({ guid: fc.constantFrom(...guids), name: fc.constantFrom('x', 'y') })
    .map(({ guid, name }) => lrp(guid, name)),
  fc.constantFrom(...guids).map((guid) => ({ [serviceKey(guidOf(guid))]: undefined })),
  fc
    .record({
      guid: fc.constantFrom(...guids),
      index: fc.nat(3),
      ready: fc.boolean(),
      cell: fc.constantFrom('p', 'q'),
    })
    .map(({ guid, index, ready, cell }) => instance(guid, index, ready, cell)),
  fc
    .record({ guid: fc.constantFrom(...guids), index: fc.nat(3) })
    .map(({ guid, index }) => ({ [actualKey(guidOf(guid), index)]: undefined })),
);
const history = fc.array(fc.record({ change, delays: fc.tuple(fc.nat(15), fc.nat(15)) }), { maxLength: 25 });

test('a cell connected to two servers converges on the list that a fresh server would send', async () => {
  await fc.assert(
    fc.asyncProperty(history, async (changes) => {
      clock = virtualClock();
      life = new AbortController();
      const lists = new ServiceLists();
      const replicas = [stateReplica(), stateReplica()];
      const cells = replicas.map((replica, place) => follow(startFeed(replica), `s${place}`, lists));
      await Promise.all(
        replicas
          .map(async (replica, place) => {
            for (const { change: records, delays } of changes) {
              await clock.sleep(delays[place] ?? 0, life.signal);
              replica.write(records);
            }
          })
          .concat(clock.advance(1_000)),
      );
      const fresh = stateReplica();
      for (const { change: records } of changes) fresh.write(records);
      const newest = follow(startFeed(fresh));
      await clock.advance(1_000);
      const contentOf = ({ current }: ServiceLists) => [new Map(current?.services), new Map(current?.cells)];
      expect(contentOf(lists)).toEqual(contentOf(newest.lists));
      expect(cells.every(({ texts }) => texts.length > 0)).toBe(true);
      life.abort();
    }),
    { numRuns: 40 },
  );
});
