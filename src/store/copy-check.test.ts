/** Tests replica freshness on a virtual clock, with a store whose reads and watch can fail independently. */
import { afterEach, expect, test } from 'vitest';
import { type MemoryBbs, memoryBbs } from '../../test/kit/store/memory/memory-bbs.ts';
import { virtualClock } from '../../test/kit/virtual-clock.ts';
import type { Clock } from '../base/clock.ts';
import { silentLog } from '../base/log.ts';
import type { Bbs, BbsObserver } from './bbs.ts';
import { markKey } from './core/keys.ts';
import { createReplica } from './follow-replica.ts';

const end = new Set<AbortController>();
afterEach(() => {
  for (const controller of end) controller.abort(new Error('the test is over'));
  end.clear();
});

async function bed() {
  const time = virtualClock();
  /** Simulates a process stall, in which time passes but no timers fire. */
  let stalledMs = 0;
  const clock: Clock = { ...time, monotonic: () => time.monotonic() + stalledMs };
  const store = memoryBbs({ clock });
  const faults = { watch: false, reads: false };
  const observers: BbsObserver[] = [];
  const bbs: Bbs = {
    ...store,
    follow(observer, options) {
      observers.push(observer);
      return store.follow(deafened(observer, faults), options);
    },
    read: (keys, options) => (faults.reads ? never(options.signal) : store.read(keys, options)),
  };
  const controller = new AbortController();
  end.add(controller);
  const replica = createReplica({ bbs, clock, log: silentLog });
  void replica.run(controller.signal);
  await time.settle();
  const stall = (ms: number): void => void (stalledMs += ms);
  return { time, store, faults, replica, stall, observers };
}

/** Simulates a live watch that delivers nothing, like a member that receives heartbeats but no log entries. */
const deafened = (observer: BbsObserver, faults: { readonly watch: boolean }): BbsObserver => ({
  onSnapshot: (snapshot) => observer.onSnapshot(snapshot),
  onChanges: (changes, revision) => faults.watch || observer.onChanges(changes, revision),
  onStale: (reason) => observer.onStale(reason),
});

const never = (signal: AbortSignal): Promise<never> =>
  new Promise((_, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason as Error), { once: true });
  });

const write = (store: MemoryBbs, key: string): unknown =>
  store.store.commit([{ compare: [], puts: [{ key, value: '{}' }] }], undefined);

test('stays current while the store is idle', async () => {
  const { time, replica } = await bed();
  for (let turn = 0; turn < 100; turn++) {
    await time.advance(97);
    expect(replica.staleReason).toBe('');
  }
});

test('stops polling without readers, and makes the next reader wait for a check', async () => {
  const { time, store, faults, replica } = await bed();
  await time.advance(3_000);
  expect(time.pendingTimers).toBe(0);
  faults.watch = true;
  write(store, '/skep/v1/domain/a');
  const first = replica.untilCurrent();
  await time.advance(1_500);
  await first;
  expect(replica.staleReason).toContain('has not received the latest changes yet');
  faults.watch = false;
  await time.advance(60_000);
  write(store, '/skep/v1/domain/b');
  await replica.untilCurrent();
  expect(replica.staleReason).toBe('');
});

test('goes stale after a second without quorum reads, and recovers on the next response', async () => {
  const { time, faults, replica } = await bed();
  faults.reads = true;
  await time.advance(1_000);
  expect(replica.staleReason).toBe('');
  await time.advance(1);
  expect(replica.staleReason).toContain('etcd has not responded');
  faults.reads = false;
  await time.advance(500);
  expect(replica.staleReason).toBe('');
});

test('goes stale after a second if reads succeed but changes do not arrive', async () => {
  const { time, store, faults, replica } = await bed();
  faults.watch = true;
  await time.advance(60_000);
  await replica.untilCurrent();
  expect(replica.staleReason).toBe('');
  write(store, '/skep/v1/domain/a');
  await time.advance(1_001);
  expect(replica.staleReason).toContain('has not received the latest changes yet');
  faults.watch = false;
  write(store, '/skep/v1/domain/b');
  await time.advance(500);
  expect(replica.staleReason).toBe('');
});

test('stays current while other applications write to the same etcd', async () => {
  const { time, store, replica } = await bed();
  for (let turn = 0; turn < 100; turn++) {
    write(store, '/neighbour/key');
    await time.advance(97);
    expect(replica.staleReason).toBe('');
  }
  expect(store.store.get(markKey)).toBeDefined();
});

test('is stale after a process stall, and current again once untilCurrent resolves', async () => {
  const { time, store, replica, stall } = await bed();
  write(store, '/skep/v1/domain/a');
  stall(60_000);
  expect(replica.staleReason).not.toBe('');
  const settled = replica.untilCurrent();
  await time.advance(500);
  await settled;
  expect(replica.staleReason).toBe('');
});

test('wakes readers that were waiting during a process stall', async () => {
  const { time, faults, replica, stall } = await bed();
  faults.reads = true;
  await time.advance(1_001);
  const waiting = replica.untilCurrent();
  stall(60_000);
  faults.reads = false;
  await time.advance(500);
  await waiting;
  expect(replica.staleReason).toBe('');
});

test('delays readers only briefly during an outage, and not at all once it is known', async () => {
  const { time, faults, replica } = await bed();
  faults.reads = true;
  await time.advance(1_001);
  const first = replica.untilCurrent();
  await time.advance(500);
  await first;
  expect(replica.staleReason).not.toBe('');
  await replica.untilCurrent();
});

test('does not delay readers if the watch was lost while idle', async () => {
  const { time, faults, replica, observers } = await bed();
  await time.advance(3_000);
  faults.reads = true;
  observers[0]?.onStale('no leader');
  await time.advance(10_000);
  let isAnswered = false;
  void replica.untilCurrent().then(() => (isAnswered = true));
  await time.settle();
  expect([isAnswered, replica.staleReason]).toEqual([true, 'no leader']);
  faults.reads = false;
  observers[0]?.onStale(undefined);
  await time.advance(3_000);
  expect(time.pendingTimers).toBe(0);
});

test('detects a store that was rolled back to an older state', async () => {
  const { time, store, replica } = await bed();
  write(store, '/skep/v1/domain/a');
  await time.advance(500);
  const older = memoryBbs({ clock: time });
  Object.defineProperty(store.store, 'revision', { get: () => older.store.revision });
  await time.advance(1_501);
  expect(replica.staleReason).toContain('older state');
});
