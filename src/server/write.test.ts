import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { testContext } from '../../test/kit/server-context.ts';
import { type MemoryBbs, memoryBbs } from '../../test/kit/store/memory/memory-bbs.ts';
import { type VirtualClock, virtualClock } from '../../test/kit/virtual-clock.ts';
import { silentLog } from '../base/log.ts';
import { defaults } from '../model/defaults.ts';
import type { Bbs } from '../store/bbs.ts';
import { StoreFailure } from '../store/core/failure.ts';
import { serverKey } from '../store/core/keys.ts';
import { createReplica } from '../store/follow-replica.ts';
import type { ApiContext } from './context.ts';
import { put, putEvent, write } from './write.ts';

const key = '/skep/v1/desired/web';

let clock: VirtualClock;
let bbs: MemoryBbs;
let abort: AbortController;
let following: Promise<void>;
let contextWith: (bbs: Bbs) => ApiContext;
beforeEach(async () => {
  clock = virtualClock();
  bbs = memoryBbs({ clock });
  abort = new AbortController();
  const replica = createReplica({ bbs, clock, log: silentLog });
  following = replica.run(abort.signal);
  contextWith = (used) =>
    testContext({ bbs: used, replica, clock, clusterId: 'c', server: 's', version: '1' });
  await clock.settle();
});
afterEach(async () => {
  abort.abort();
  await clock.settle();
  await following;
});

const call = () => ({ actor: 'test', signal: abort.signal });
const readAndAdd = (context: ApiContext) =>
  write(context, call(), [key], ([record]) => {
    const value = String(Number(record?.value ?? 0) + 1);
    return { puts: [{ key, value }], result: value };
  });

/** Advances the clock until the promise rejects, and returns the error. */
async function failure(work: Promise<unknown>): Promise<unknown> {
  let reason: unknown;
  void work.catch((error: unknown) => {
    reason = error;
  });
  await clock.advanceUntil(() => reason !== undefined, 5_000);
  return reason;
}

/** Simulates a concurrent writer between the read and the commit, `times` times. */
function meddled(times: number): Bbs & { commits: number } {
  const meddler = {
    ...bbs,
    commits: 0,
    async read(keys: readonly string[], options: { readonly signal: AbortSignal }) {
      const result = await bbs.read(keys, options);
      if (meddler.commits < times) {
        await bbs.commit([{ compare: [], puts: [{ key, value: '100' }] }], options);
      }
      return result;
    },
    commit(...args: Parameters<Bbs['commit']>) {
      meddler.commits += 1;
      return bbs.commit(...args);
    },
  };
  return meddler;
}

test('rereads and retries after a write conflict', async () => {
  const meddler = meddled(2);
  const written = await readAndAdd(contextWith(meddler));
  expect(written.result).toBe('101');
  expect(meddler.commits).toBe(3);
});

test('[diego 106] gives up after five conflicts', async () => {
  const meddler = meddled(99);
  await expect(readAndAdd(contextWith(meddler))).rejects.toMatchObject({
    code: 'ResourceConflict',
    hint: 'try again',
  });
  expect(meddler.commits).toBe(5);
});

const lost = () => new StoreFailure('lost', 'Unavailable', 'etcd: no answer');
const noLeader = () => Promise.reject(new StoreFailure('refused', 'Unavailable', 'etcdserver: no leader'));
const stored = async () => (await bbs.read([key], call())).records[0]?.value;

async function outcome<T>(work: Promise<T>): Promise<T> {
  let isOver = false;
  const over = () => {
    isOver = true;
  };
  work.then(over, over);
  await clock.advanceUntil(() => isOver, 60_000);
  return work;
}

describe('with a slow store', () => {
  test('waits for both the read and the write', async () => {
    const awakeAt = clock.now() + 12_000;
    const slow: Bbs = {
      ...bbs,
      read: (keys, options) =>
        clock.sleep(Math.max(0, awakeAt - clock.now()), options.signal).then(() => bbs.read(keys, options)),
      commit: (all, options) => clock.sleep(4_000, options.signal).then(() => bbs.commit(all, options)),
    };
    expect((await outcome(readAndAdd(contextWith(slow)))).result).toBe('1');
  });

  /** The answer to the first write is lost. */
  function forgetful(instead: (commit: () => Promise<unknown>) => Promise<unknown>): Bbs {
    let commits = 0;
    const commit: Bbs['commit'] = async (...args) => {
      if (++commits > 1) return bbs.commit(...args);
      await instead(() => bbs.commit(...args));
      throw lost();
    };
    return { ...bbs, commit };
  }

  test.each([
    ['was committed', (commit: () => Promise<unknown>) => commit()],
    ['was not committed', () => Promise.resolve()],
  ])('a write that %s but got no response succeeds and is applied once', async (_what, instead) => {
    expect((await outcome(readAndAdd(contextWith(forgetful(instead))))).result).toBe('1');
    expect(await stored()).toBe('1');
  });

  test.each([
    ['dropped', false],
    ['applied', true],
  ])(
    'retries before the store times out when a failing leader %s the write silently',
    async (_what, isApplied) => {
      let commits = 0;
      const commit: Bbs['commit'] = async (all, options) => {
        if (++commits > 1) return bbs.commit(all, options);
        if (isApplied) await bbs.commit(all, options);
        await clock.sleep(defaults.storeDeadlineMs, options.signal);
        throw lost();
      };
      const started = clock.now();

      expect((await outcome(readAndAdd(contextWith({ ...bbs, commit })))).result).toBe('1');
      expect(await stored()).toBe('1');
      expect(clock.now() - started).toBeLessThan(defaults.storeDeadlineMs / 2);
    },
  );

  test('uses the event to confirm a write that has since been overwritten', async () => {
    const changed = () => bbs.commit([{ compare: [], puts: [{ key, value: '7' }] }], call());
    const context = contextWith(forgetful((commit) => commit().then(changed)));
    const create = write(context, call(), [key], ([record]) => {
      if (record !== undefined) throw new Error('it exists already');
      const event = putEvent(context, call(), { type: 'lrp.desired', subject: 'web', message: '' });
      return { puts: [{ key, value: '1' }, event], result: 'made' };
    });
    expect((await outcome(create)).result).toBe('made');
    expect(await stored()).toBe('7');
  });

  test.each([
    ['read', 'nothing was changed'],
    ['commit', 'it may or may not have been applied'],
  ])('times out a hung %s before the client does', async (method, message) => {
    const silent: Bbs = { ...bbs, [method]: () => new Promise(() => undefined) };
    const started = clock.now();
    await expect(outcome(readAndAdd(contextWith(silent)))).rejects.toThrow(message);
    expect(clock.now() - started).toBeLessThan(defaults.changeCallMs / 2);
  });

  test('does not retry when the store is full', async () => {
    const full = () => Promise.reject(new StoreFailure('final', 'Unavailable', 'space exceeded'));
    await expect(readAndAdd(contextWith({ ...bbs, commit: full }))).rejects.toThrow('space exceeded');
  });
});

describe('a server without a leader', () => {
  async function among(answering: readonly string[], electedAt: number): Promise<ApiContext> {
    const puts = ['s', 't', 'u'].map((server) =>
      put(serverKey(server), { v: 1, server, apiAddress: '', memberId: server, version: '1', startedAt: 0 }),
    );
    await bbs.commit([{ compare: [], puts }], call());
    await clock.settle();
    const status = { leaderId: '0', raftTerm: 2, learner: false, dbSizeBytes: 0, raftIndex: 0 };
    return {
      ...contextWith({
        ...bbs,
        read: (...args) => (clock.now() < electedAt ? noLeader() : bbs.read(...args)),
      }),
      memberStatuses: async () => new Map(answering.map((memberId) => [memberId, { ...status, memberId }])),
    };
  }

  test('waits for the election while a quorum responds', async () => {
    expect((await outcome(readAndAdd(await among(['s', 't'], clock.now() + 9_000)))).result).toBe('1');
  });

  test.each([[['s']], [['t', 'u']]])('fails within two seconds when only %j respond', async (answering) => {
    const started = clock.now();
    await expect(outcome(readAndAdd(await among(answering, Infinity)))).rejects.toThrow(
      /nothing was changed.*no leader/,
    );
    expect(clock.now() - started).toBeLessThanOrEqual(1_800);
  });
});

describe('a server with a stale replica', () => {
  const staleContext = (from: Bbs): ApiContext => {
    const context = contextWith(from);
    const replica = {
      staleReason: 'no leader',
      untilCurrent: () => Promise.resolve(),
      state: context.replica.state,
    };
    return { ...context, replica: replica as never };
  };
  test('rejects a write within half a second, and reports that nothing was changed', async () => {
    const started = clock.now();
    expect(await failure(readAndAdd(staleContext({ ...bbs, read: noLeader })))).toMatchObject({
      code: 'Unavailable',
      message: expect.stringMatching(/nothing was changed.*no leader/),
    });
    expect(clock.now() - started).toBeLessThanOrEqual(500);
  });
  test('writes if quorum returns before the replica recovers', async () => {
    const context = staleContext(bbs);
    const lagging = { ...context.replica, staleReason: 'no leader', waitFor: () => Promise.resolve() };
    expect((await readAndAdd({ ...context, replica: lagging as never })).result).toBe('1');
  });
});

test('skips the commit when there is nothing to write', async () => {
  const meddler = meddled(0);
  const written = await write(contextWith(meddler), call(), [key], () => ({ result: 'same' }));
  expect(written.result).toBe('same');
  expect(meddler.commits).toBe(0);
});

test('a committed write succeeds even if the replica lags', async () => {
  const context = contextWith(bbs);
  const lagging: ApiContext = {
    ...context,
    replica: {
      state: context.replica.state,
      untilCurrent: () => Promise.resolve(),
      waitFor: () => Promise.reject(new Error('late')),
    } as never,
  };
  expect((await readAndAdd(lagging)).result).toBe('1');
});

test('putEvent keeps events from the same millisecond in order', () => {
  const context = contextWith(bbs);
  const event = { type: 'lrp.changed', subject: 'web', message: 'changed' } as const;
  const keys = Array.from({ length: 100 }, () => putEvent(context, {}, event).key);
  expect(keys.toSorted()).toEqual(keys);
});
