import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type MemoryBbs, memoryBbs } from '../../test/kit/store/memory/memory-bbs.ts';
import { type VirtualClock, virtualClock } from '../../test/kit/virtual-clock.ts';
import { seededRng } from '../base/core/rng.ts';
import { silentLog } from '../base/log.ts';
import { defaults } from '../model/defaults.ts';
import type { Bbs } from '../store/bbs.ts';
import { StoreFailure } from '../store/core/failure.ts';
import { serverKey } from '../store/core/keys.ts';
import { createReplica } from '../store/follow-replica.ts';
import type { ApiContext } from './context.ts';
import { createContext } from './create-context.ts';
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
    createContext({
      bbs: used,
      replica,
      clock,
      rng: seededRng(1),
      log: silentLog,
      clusterId: 'c',
      server: 's',
      version: '1',
      dispatcher: undefined as never,
    });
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

/** Lets time pass until the work has failed, and returns why. */
async function failure(work: Promise<unknown>): Promise<unknown> {
  let reason: unknown;
  void work.catch((error: unknown) => {
    reason = error;
  });
  await clock.advanceUntil(() => reason !== undefined, 5_000);
  return reason;
}

/** Somebody else who writes the key between each read and the commit after it, `times` times. */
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

test('a conflict is read and decided anew', async () => {
  const meddler = meddled(2);
  const written = await readAndAdd(contextWith(meddler));
  expect(written.result).toBe('101');
  expect(meddler.commits).toBe(3);
});

test('[diego 106] after five conflicts it is given up with a reason', async () => {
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

describe('a store that confirms late', () => {
  test('is waited for, at the read and at the write', async () => {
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
    ['was made', (commit: () => Promise<unknown>) => commit()],
    ['was not made', () => Promise.resolve()],
  ])('a write that %s without an answer ends well, and counts once', async (_what, instead) => {
    expect((await outcome(readAndAdd(contextWith(forgetful(instead))))).result).toBe('1');
    expect(await stored()).toBe('1');
  });

  test('its event proves a write that somebody else has changed since', async () => {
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
  ])('one that never answers a %s is given up before the client gives up', async (method, message) => {
    const silent: Bbs = { ...bbs, [method]: () => new Promise(() => undefined) };
    const started = clock.now();
    await expect(outcome(readAndAdd(contextWith(silent)))).rejects.toThrow(message);
    expect(clock.now() - started).toBeLessThan(defaults.changeCallMs / 2);
  });

  test('a full store is not asked again', async () => {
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

  test('waits for the election while a majority answers', async () => {
    expect((await outcome(readAndAdd(await among(['s', 't'], clock.now() + 9_000)))).result).toBe('1');
  });

  test.each([[['s']], [['t', 'u']]])('refuses within two seconds when only %j answer', async (answering) => {
    const started = clock.now();
    await expect(outcome(readAndAdd(await among(answering, Infinity)))).rejects.toThrow(
      /nothing was changed.*no leader/,
    );
    expect(clock.now() - started).toBeLessThanOrEqual(1_800);
  });
});

describe('a server that knows that its copy is not fed', () => {
  const staleContext = (from: Bbs): ApiContext => {
    const context = contextWith(from);
    const replica = {
      staleReason: 'no leader',
      untilCurrent: () => Promise.resolve(),
      state: context.replica.state,
    };
    return { ...context, replica: replica as never };
  };
  test('refuses within half a second, and says that nothing was changed', async () => {
    const started = clock.now();
    expect(await failure(readAndAdd(staleContext({ ...bbs, read: noLeader })))).toMatchObject({
      code: 'Unavailable',
      message: expect.stringMatching(/nothing was changed.*no leader/),
    });
    expect(clock.now() - started).toBeLessThanOrEqual(500);
  });
  test('writes when the quorum is back before the copy is', async () => {
    const context = staleContext(bbs);
    const lagging = { ...context.replica, staleReason: 'no leader', waitFor: () => Promise.resolve() };
    expect((await readAndAdd({ ...context, replica: lagging as never })).result).toBe('1');
  });
});

test('nothing to write commits nothing', async () => {
  const meddler = meddled(0);
  const written = await write(contextWith(meddler), call(), [key], () => ({ result: 'same' }));
  expect(written.result).toBe('same');
  expect(meddler.commits).toBe(0);
});

test('a copy that lags does not undo a change that is made', async () => {
  const context = contextWith(bbs);
  const lagging: ApiContext = {
    ...context,
    replica: {
      untilCurrent: () => Promise.resolve(),
      waitFor: () => Promise.reject(new Error('late')),
    } as never,
  };
  expect((await readAndAdd(lagging)).result).toBe('1');
});
