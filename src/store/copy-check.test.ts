/** When a replica says that it is current: on a virtual clock, over a store whose reads and watch fail apart. */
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
  /** The process stands still for so long: time has passed, and no timer has fired. */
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

/** A watch that lives and tells nothing: so is that of a member which hears heartbeats and gets no entries. */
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

test('a quiet store is asked, and the copy stays current', async () => {
  const { time, replica } = await bed();
  for (let turn = 0; turn < 100; turn++) {
    await time.advance(97);
    expect(replica.staleReason).toBe('');
  }
});

test('a server that nobody reads from asks nobody, and the first who reads waits for the answer', async () => {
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

test('no quorum answers, though the watch lives: said after a second, taken back by the next answer', async () => {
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

test('the quorum answers, but its changes do not arrive: said after a second', async () => {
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

test('neighbours that write in the same etcd do not make the copy look old', async () => {
  const { time, store, replica } = await bed();
  for (let turn = 0; turn < 100; turn++) {
    write(store, '/neighbour/key');
    await time.advance(97);
    expect(replica.staleReason).toBe('');
  }
  expect(store.store.get(markKey)).toBeDefined();
});

test('a process that stood still says so if it is asked, and is current by the time it should answer', async () => {
  const { time, store, replica, stall } = await bed();
  write(store, '/skep/v1/domain/a');
  stall(60_000);
  expect(replica.staleReason).not.toBe('');
  const settled = replica.untilCurrent();
  await time.advance(500);
  await settled;
  expect(replica.staleReason).toBe('');
});

test('who waits while the process stands still is not forgotten', async () => {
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

test('in a fault an answer waits a moment at most, and not at all once the fault is known', async () => {
  const { time, faults, replica } = await bed();
  faults.reads = true;
  await time.advance(1_001);
  const first = replica.untilCurrent();
  await time.advance(500);
  await first;
  expect(replica.staleReason).not.toBe('');
  await replica.untilCurrent();
});

test('after a rest, nobody waits for a copy whose watch has been lost for a while', async () => {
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

test('a store that went back to an older state is not taken for a quiet one', async () => {
  const { time, store, replica } = await bed();
  write(store, '/skep/v1/domain/a');
  await time.advance(500);
  const older = memoryBbs({ clock: time });
  Object.defineProperty(store.store, 'revision', { get: () => older.store.revision });
  await time.advance(1_501);
  expect(replica.staleReason).toContain('older state');
});
