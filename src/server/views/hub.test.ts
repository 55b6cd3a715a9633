import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { buildActual, buildDesired, builtAt } from '../../../test/kit/builders.ts';
import { type StateReplica, stateReplica } from '../../../test/kit/store/state-replica.ts';
import { type VirtualClock, virtualClock } from '../../../test/kit/virtual-clock.ts';
import { type ViewQuery, viewQuerySchema } from '../../api/views/view-shapes.ts';
import { silentLog } from '../../base/log.ts';
import { applicationSchema } from '../../model/application-record.ts';
import type { CellId } from '../../model/ids.ts';
import { applicationKey, eventKey, eventPrefix } from '../../store/core/keys.ts';
import { ViewHub } from './hub.ts';
import type { Lease } from './window.ts';

/** A clock that advances on every read, so a work slice ends after a few rows. */
function workingClock(): VirtualClock & { costMs: number } {
  const clock = virtualClock(builtAt);
  let spent = 0;
  const working = { ...clock, costMs: 0, monotonic: () => clock.monotonic() + (spent += working.costMs) };
  return working;
}

let clock: ReturnType<typeof workingClock>;
let replica: StateReplica;
let hub: ViewHub;
beforeEach(() => {
  clock = workingClock();
  replica = stateReplica();
  hub = new ViewHub({ replica, clock, log: silentLog });
});
afterEach(() => hub.close());

const nothing = (): void => undefined;
const acquire = (change: Partial<ViewQuery> = {}, onChange = nothing): Lease =>
  hub.acquire(
    viewQuerySchema.parse({ kind: 'instances', window: { start: 0, count: 10 }, ...change }),
    onChange,
  );
const keys = ({ order }: Lease): string[] => order.keys(0, 100);
const fill = (count: number): void => {
  replica.put({ actual: Array.from({ length: count }, (_, index) => buildActual({ index })) });
};

test('a host is listed as too old while it is refused, although no record changes', async () => {
  const refused = new Map<CellId, string>();
  hub = new ViewHub({ replica, clock, log: silentLog, dispatcher: { refusedHosts: () => new Map(refused) } });
  replica.put({ actual: [buildActual({ state: 'RUNNING', cellId: 'b' as CellId })] });
  const { population } = acquire({ kind: 'cells' });
  expect(population.counts).toEqual({ lost: 1 });

  refused.set('b' as CellId, '0.4.0');
  await clock.advance(3_000);
  expect(population.counts).toEqual({ 'too old': 1 });
  expect(population.source.values(replica.state, 'b')).toMatchObject({
    state: 'too old',
    why: 'too old: it runs Skep 0.4.0, but this cluster requires 0.5 or later',
  });

  refused.clear();
  await clock.advance(3_000);
  expect(population.counts).toEqual({ lost: 1 });
});

describe('shared lists', () => {
  test('identical queries share a list, and a different sort shares only the population', () => {
    const [first, second] = [acquire(), acquire()];
    expect(second.order).toBe(first.order);
    const sorted = acquire({ sort: { column: 'cell', descending: true } });
    expect(sorted.order).not.toBe(first.order);
    expect(sorted.population).toBe(first.population);
    expect(acquire({ scope: { guid: 'web' } }).population).not.toBe(first.population);
    expect(hub.openOrders).toBe(3);
  });

  test('keeps an unused list for 30 s, then unsubscribes', async () => {
    const first = acquire();
    expect(replica.listeners).toBe(1);
    first.release();
    first.release();
    await clock.advance(29_000);
    const again = acquire();
    expect(again.order).toBe(first.order);
    await clock.advance(60_000);
    expect(hub.openOrders).toBe(1);
    again.release();
    await clock.advance(31_000);
    expect(hub.openOrders).toBe(0);
    expect(replica.listeners).toBe(0);
    expect(clock.pendingTimers).toBe(0);
  });

  test('rejects a list over the limit unless an unused one can be evicted', () => {
    const leases = Array.from({ length: 64 }, (_, at) => acquire({ filter: `web/${at}` }));
    expect(() => acquire({ filter: 'more' })).toThrow('is at capacity');
    leases[3]?.release();
    expect(acquire({ filter: 'more' }).order.size).toBe(0);
    expect(hub.openOrders).toBe(64);
  });

  test('an invalid query leaks no resources', () => {
    expect(() => acquire({ filter: '[' })).toThrow('missing closing ]');
    expect(() => acquire({ sort: { column: 'nothing', descending: false } })).toThrow('no column');
    expect(hub.openOrders).toBe(0);
    expect(replica.listeners).toBe(0);
  });
});

describe('work', () => {
  test('builds a small list immediately', () => {
    fill(20);
    const lease = acquire();
    expect(lease.population.progress(lease.order)).toBeUndefined();
    expect(lease.order.size).toBe(20);
  });

  test('builds a large list in slices and reports progress', async () => {
    fill(1_000);
    clock.costMs = 4;
    let told = 0;
    const lease = acquire({}, () => (told += 1));
    const begun = lease.population.progress(lease.order);
    expect(begun?.done).toBeGreaterThan(0);
    expect(begun?.done).toBeLessThan(100);
    expect(begun?.of).toBe(1_000);
    await clock.advanceUntil(() => lease.population.progress(lease.order) === undefined, 60_000);
    expect(lease.order.size).toBe(1_000);
    expect(told).toBeGreaterThan(10);
  });

  test('includes changes made while the list is being built', async () => {
    fill(1_000);
    clock.costMs = 4;
    const lease = acquire();
    replica.put({
      actual: [buildActual({ index: 5_000 }), buildActual({ index: 2, state: 'CLAIMED', cellId: 'c' })],
    });
    await clock.advanceUntil(() => !lease.population.hasWork, 60_000);
    expect(lease.order.size).toBe(1_001);
    expect(lease.population.counts).toEqual({ UNCLAIMED: 1_000, CLAIMED: 1 });
  });

  test('drops an unfinished list when its last view closes', () => {
    fill(1_000);
    clock.costMs = 4;
    acquire().release();
    expect(hub.openOrders).toBe(0);
  });

  test('processes changes made by a listener', async () => {
    const lease = acquire({}, () => {
      if (replica.state.desired.size === 0)
        replica.put({ desired: [buildDesired()], actual: [buildActual({ index: 7 })] });
    });
    fill(2);
    await clock.advanceUntil(() => lease.order.size === 3, 1_000);
    expect(keys(lease)).toEqual(['web/0', 'web/1', 'web/7']);
  });

  test('a snapshot replaces everything', async () => {
    fill(3);
    const lease = acquire();
    replica.replace({ actual: [buildActual({ index: 9 })] });
    await clock.settle();
    await clock.advance(10);
    expect(keys(lease)).toEqual(['web/9']);
    expect(lease.population.size).toBe(1);
  });

  test('an age filter drops rows as time passes', async () => {
    replica.put({
      actual: [buildActual({ index: 0, since: builtAt }), buildActual({ index: 1, since: builtAt + 60_000 })],
    });
    let told = 0;
    const lease = acquire({ filter: 'age:<1m' }, () => (told += 1));
    expect(keys(lease)).toEqual(['web/0', 'web/1']);
    await clock.advance(75_000);
    expect(keys(lease)).toEqual(['web/1']);
    expect(told).toBeGreaterThan(0);
  });

  test('removes events that the event log drops', async () => {
    const event = (at: number) => ({ v: 1, type: 'lrp.changed', at, subject: 'web', message: '' }) as const;
    replica.write({ [eventKey(2, 'a')]: event(2), [eventKey(1, 'a')]: event(1) });
    const lease = acquire({ kind: 'events' });
    expect(lease.order.size).toBe(2);
    replica.write({ [eventKey(4, 'a')]: event(4), [eventKey(3, 'a')]: event(3) });
    for (const at of [1, 2, 3]) replica.write({ [eventKey(at, 'a')]: undefined });
    await clock.advance(10);
    expect(keys(lease)).toEqual([eventKey(4, 'a').slice(eventPrefix.length)]);
    expect(lease.population.size).toBe(1);
    replica.write({ [eventKey(5, 'a')]: event(5), [eventKey(6, 'a')]: event(6) });
    await clock.advance(1_000);
    replica.write({ [eventKey(5, 'a')]: undefined, [eventKey(7, 'a')]: event(7) });
    await clock.advance(1_000);
    expect(lease.population.size).toBe(3);
  });
});

test('limits the number of open views', () => {
  const leave = Array.from({ length: 256 }, () => hub.enter());
  expect(() => hub.enter()).toThrow('limit of 256 open views');
  leave[0]?.();
  hub.enter();
});

describe('the overview of LRPs', () => {
  const running = (guid: string) => buildActual({ guid, state: 'RUNNING', cellId: 'a', routable: true });
  const calm = Array.from({ length: 50 }, (_, at) => `calm-${String(at).padStart(2, '0')}`);
  const shop = {
    v: 1,
    name: 'shop',
    history: [{ number: 1, at: builtAt, by: 'tom', message: '', changes: [], outcome: 'done' }],
    services: [{ name: 'web', guid: 'shop_web', needs: [] }],
    routes: [],
    secrets: [],
    filled: {},
    middlewares: [],
    apply: { id: 'first', kind: 'up', at: builtAt, by: 'tom', steps: [], endedAt: builtAt },
  };
  const addShop = () => replica.write({ [applicationKey('shop')]: applicationSchema.parse(shop) });
  const overview = (): Lease => acquire({ kind: 'lrps', scope: { overview: 3 } });
  beforeEach(() => {
    const desired = [...calm, 'zebra'].map((guid) => buildDesired({ guid }));
    replica.put({
      desired: [...desired, buildDesired({ guid: 'shop_web', domain: 'shop' })],
      actual: [...calm, 'shop_web'].map(running),
    });
  });

  test('includes application services and unhealthy LRPs, then fills up with others', () => {
    addShop();
    expect(keys(overview())).toEqual(['calm-00', 'calm-01', 'shop_web', 'zebra']);
  });

  test('updates when LRPs fail or recover, and when an application is added', async () => {
    const lease = overview();
    replica.put({ actual: [running('zebra'), buildActual({ guid: 'calm-40' }), running('calm-41')] });
    addShop();
    await clock.advance(10);
    expect(keys(lease)).toEqual(['calm-00', 'calm-01', 'calm-02', 'calm-40', 'shop_web']);
  });
});
