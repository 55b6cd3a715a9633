/** The contract for Bbs adapters: writes, reads and leases. `bbs-follow.contract.ts` covers watches. */
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { Bbs, CallOptions, Mutation } from '../../../src/store/bbs.ts';
import { record } from '../../kit/recording-observer.ts';
import { eventually } from '../../kit/wait.ts';

export interface BbsBed {
  /** The client under test. */
  readonly bbs: Bbs;
  /** A second client of the same store, unaffected by injected faults. */
  readonly other: Bbs;
  /** Drops the connections of the client under test. It can reconnect. */
  dropConnections(): void;
  /** Sets whether the client under test can reach the store. */
  setReachable(reachable: boolean): void;
  /** Compacts the history up to the current revision. */
  compact(): Promise<void>;
  close(): Promise<void>;
}

export const at = (name: string): string => `/skep/v1/${name}`;
export const options: CallOptions = { signal: new AbortController().signal };

export const put = (name: string, value: string, revision?: number): Mutation => ({
  compare: revision === undefined ? [] : [{ key: at(name), revision }],
  puts: [{ key: at(name), value }],
});

/** Commits a mutation and returns its revision. */
export async function committed(bbs: Bbs, mutation: Mutation): Promise<number> {
  const [outcome] = await bbs.commit([mutation], options);
  if (!outcome?.committed) throw new Error('the mutation was refused');
  return outcome.revision;
}

async function valueOf(bbs: Bbs, name: string): Promise<string | undefined> {
  const { records } = await bbs.read([at(name)], options);
  return records[0]?.value;
}

export function bbsContract(name: string, open: () => Promise<BbsBed>): void {
  describe(`${name}: writing and reading`, () => {
    let bed: BbsBed;
    beforeEach(async () => {
      bed = await open();
    });
    afterEach(() => bed.close());
    comparing(() => bed);
    batching(() => bed);
    fencing(() => bed);
    reading(() => bed);
    leasing(() => bed);
    failing(() => bed);
  });
}

type GetBed = () => BbsBed;

function comparing(bed: GetBed): void {
  test('compare-and-set creates once, and updates or deletes only at the expected revision', async () => {
    const { bbs, other } = bed();
    const first = await committed(bbs, put('desired/a', 'one', 0));
    expect(await bbs.commit([put('desired/a', 'again', 0)], options)).toEqual([{ committed: false }]);
    const second = await committed(other, put('desired/a', 'two', first));
    expect(second).toBeGreaterThan(first);
    expect(await bbs.commit([put('desired/a', 'late', first)], options)).toEqual([{ committed: false }]);
    const { records } = await bbs.read([at('desired/a')], options);
    expect(records).toEqual([{ key: at('desired/a'), value: 'two', revision: second }]);
    const remove = (revision: number): Mutation => ({
      compare: [{ key: at('desired/a'), revision }],
      puts: [],
      deletes: [at('desired/a')],
    });
    expect(await bbs.commit([remove(first)], options)).toEqual([{ committed: false }]);
    expect((await bbs.commit([remove(second)], options))[0]?.committed).toBe(true);
    expect(await valueOf(bbs, 'desired/a')).toBeUndefined();
    await committed(bbs, put('desired/a', 'reborn', 0));
  });

  test('a mutation is atomic', async () => {
    const { bbs } = bed();
    await committed(bbs, put('task/held', 'x'));
    const move = (revision: number): Mutation => ({
      compare: [
        { key: at('task/held'), revision },
        { key: at('task/new'), revision: 0 },
      ],
      puts: [
        { key: at('task/new'), value: 'y' },
        { key: at('task/newer'), value: 'ž' },
      ],
      deletes: [at('task/held')],
    });
    const held = (await bbs.read([at('task/held')], options)).records[0]?.revision ?? 0;
    expect(await bbs.commit([move(held + 1)], options)).toEqual([{ committed: false }]);
    expect((await bbs.list(at('task/'), options)).records.map((r) => r.key)).toEqual([at('task/held')]);
    await committed(bbs, move(held));
    const { records } = await bbs.list(at('task/'), options);
    expect(records.map((r) => r.value)).toEqual(['y', 'ž']);
    expect(records[0]?.revision).toBe(records[1]?.revision);
  });
}

function batching(bed: GetBed): void {
  test('[diego 279] each mutation of a batch has its own outcome, over several transactions, in order', async () => {
    const { bbs } = bed();
    await committed(bbs, put('task/t7', 'taken'));
    await committed(bbs, put('task/t1500', 'taken'));
    const batch = Array.from({ length: 2_500 }, (_, index) => put(`task/t${index}`, `v${index}`, 0));
    const outcomes = await bbs.commit(batch, options);
    expect(outcomes).toHaveLength(2_500);
    expect(outcomes.flatMap((outcome, index) => (outcome.committed ? [] : [index]))).toEqual([7, 1_500]);
    const { records } = await bbs.list(at('task/'), options);
    expect(records).toHaveLength(2_500);
    const byKey = new Map(records.map((r) => [r.key, r]));
    expect(byKey.get(at('task/t7'))?.value).toBe('taken');
    const last = outcomes[2_499];
    expect(last).toEqual({ committed: true, revision: byKey.get(at('task/t2499'))?.revision });
  });

  test("applies a batch's mutations of the same key in order", async () => {
    const { bbs } = bed();
    const outcomes = await bbs.commit(
      [
        put('domain/a', 'first', 0),
        put('domain/b', 'between', 0),
        put('domain/a', 'second', 0),
        { compare: [{ key: at('domain/b'), revision: 0 }], puts: [{ key: at('domain/c'), value: 'c' }] },
        put('domain/a', 'third'),
        { compare: [], puts: [], deletes: [at('domain/b')] },
        put('domain/b', 'anew', 0),
      ],
      options,
    );
    expect(outcomes.map((o) => o.committed)).toEqual([true, true, false, false, true, true, true]);
    const { records } = await bbs.list(at('domain/'), options);
    expect(records.map((r) => r.value)).toEqual(['third', 'anew']);
  });

  test('commits a batch that exceeds the request size limit', async () => {
    const { bbs } = bed();
    const value = 'é'.repeat(40_000);
    const batch = Array.from({ length: 60 }, (_, index) => put(`task/big${index}`, value, 0));
    expect((await bbs.commit(batch, options)).every((outcome) => outcome.committed)).toBe(true);
    expect(await valueOf(bbs, 'task/big59')).toBe(value);
  });

  test('an empty batch returns no outcomes', async () => {
    expect(await bed().bbs.commit([], options)).toEqual([]);
  });
}

function fencing(bed: GetBed): void {
  test('a valid fence allows writes, and a stale one rejects all of them', async () => {
    const { bbs, other } = bed();
    const revision = await committed(bbs, put('brain/leader', 'me', 0));
    const fence = { key: at('brain/leader'), revision };
    const outcomes = await bbs.commit([put('task/a', 'a', 0), put('task/a', 'b', 0)], { ...options, fence });
    expect(outcomes.map((o) => o.committed)).toEqual([true, false]);
    await committed(other, put('brain/leader', 'you', revision));
    const late = Array.from({ length: 2_100 }, (_, index) => put(`task/late${index}`, 'x'));
    await expect(bbs.commit(late, { ...options, fence })).rejects.toMatchObject({ code: 'Fenced' });
    await expect(bbs.commit([put('task/late', 'x')], { ...options, fence })).rejects.toMatchObject({
      code: 'Fenced',
    });
    const range = bbs.deleteRange(at('task/'), at('task0'), { ...options, fence });
    await expect(range).rejects.toMatchObject({ code: 'Fenced' });
    const { records } = await bbs.list(at('task/'), options);
    expect(records.map((r) => r.key)).toEqual([at('task/a')]);
  });

  test('stops writing a batch as soon as the fence becomes stale', async () => {
    const { bbs, other } = bed();
    const revision = await committed(bbs, put('brain/leader', 'me', 0));
    const fence = { key: at('brain/leader'), revision };
    const batch = Array.from({ length: 20_000 }, (_, i) => put(`task/${String(i).padStart(5, '0')}`, 'x', 0));
    const writing = bbs.commit(batch, { ...options, fence });
    const fell = await committed(other, put('brain/leader', 'you', revision));
    await writing.catch((error: unknown) => expect(error).toMatchObject({ code: 'Fenced' }));
    const { records } = await bbs.list(at('task/'), options);
    expect(records.filter((r) => r.revision > fell)).toEqual([]);
    expect(records.map((r) => r.key)).toEqual(batch.slice(0, records.length).map((m) => m.puts[0]?.key));
  });
}

function reading(bed: GetBed): void {
  test("read returns records in request order, including another client's latest writes", async () => {
    const { bbs, other } = bed();
    await committed(other, put('desired/a', 'A'));
    const revision = await committed(other, put('desired/b', 'B'));
    const answer = await bbs.read([at('desired/b'), at('desired/none'), at('desired/a')], options);
    expect(answer.records.map((r) => r?.value)).toEqual(['B', undefined, 'A']);
    expect(answer.revision).toBe(revision);
    expect((await bbs.read([], options)).records).toEqual([]);
  });

  test('a list holds the keys under the prefix, in order, and no others', async () => {
    const { bbs } = bed();
    const names = ['actual/web/0', 'actual/web/1', 'actual/web-2/0', 'actual/weba/0', 'actual/we/0'];
    await bbs.commit(
      names.map((each) => put(each, each)),
      options,
    );
    const { records } = await bbs.list(at('actual/web/'), options);
    expect(records.map((r) => r.value)).toEqual(['actual/web/0', 'actual/web/1']);
    expect((await bbs.list(at('nothing/'), options)).records).toEqual([]);
  });

  test('reads results that exceed the message size limit', async () => {
    const { bbs } = bed();
    const names = Array.from({ length: 900 }, (_, index) => `task/${String(index).padStart(4, '0')}`);
    await bbs.commit(
      names.map((each) => put(each, each.padEnd(10_000, '.'))),
      options,
    );
    const { records, revision } = await bbs.list(at('task/'), options);
    expect(records.map((r) => r.key)).toEqual(names.map(at));
    expect(records.every((r) => r.value.length === 10_000)).toBe(true);
    const read = await bbs.read(names.map(at), options);
    expect(read.records.map((r) => r?.key)).toEqual(names.map(at));
    expect(read.revision).toBe(revision);
  });

  test('deleteRange deletes only [from, to)', async () => {
    const { bbs } = bed();
    await bbs.commit(
      ['event/1', 'event/2', 'event/3', 'task/x'].map((each) => put(each, each)),
      options,
    );
    await bbs.deleteRange(at('event/'), at('event/3'), options);
    const { records } = await bbs.list('/skep/v1/', options);
    expect(records.map((r) => r.value)).toEqual(['event/3', 'task/x']);
  });
}

function leasing(bed: GetBed): void {
  const under = (name: string, leaseId: string): Mutation => ({
    compare: [],
    puts: [{ key: at(name), value: name, leaseId }],
  });

  test('deletes leased keys on expiry and notifies followers', async () => {
    const { bbs, other } = bed();
    const leaseId = await bbs.grantLease(1_000, options);
    await committed(bbs, under('cell/a/presence', leaseId));
    await committed(bbs, put('cell/b/presence', 'no lease'));
    const following = record(other);
    await eventually(() => expect(following.content.size).toBe(2));
    await eventually(() => expect([...following.content.keys()]).toEqual([at('cell/b/presence')]));
    expect(following.snapshots).toHaveLength(1);
    expect(await bbs.keepAlive(leaseId, options)).toBe(false);
    const late = bbs.commit([under('cell/a/presence', leaseId)], options);
    await expect(late).rejects.toMatchObject({ code: 'ResourceNotFound' });
    await following.stop();
  });

  test('a lease that is kept alive outlives one that is not', async () => {
    const { bbs, other } = bed();
    const kept = await bbs.grantLease(2_000, options);
    const left = await bbs.grantLease(2_000, options);
    await committed(bbs, under('cell/kept/presence', kept));
    await committed(bbs, under('cell/left/presence', left));
    const gone = eventually(async () => {
      // Any client can renew the lease, not only its creator.
      expect(await other.keepAlive(kept, options)).toBe(true);
      expect(await valueOf(bbs, 'cell/left/presence')).toBeUndefined();
    });
    await gone;
    expect(await valueOf(bbs, 'cell/kept/presence')).toBeDefined();
  });

  test("a lease's age grows until it is renewed, and is 0 once it is revoked", async () => {
    const { bbs, other } = bed();
    const leaseId = await bbs.grantLease(600_000, options);
    await eventually(async () => expect(await bbs.leaseAgeMs(leaseId, options)).toBeGreaterThan(0));
    await eventually(async () => {
      await other.keepAlive(leaseId, options);
      expect(await bbs.leaseAgeMs(leaseId, options)).toBe(0);
    });
    await bbs.revokeLease(leaseId, options);
    expect(await bbs.leaseAgeMs(leaseId, options)).toBe(0);
  });

  test('revoking a lease is idempotent and deletes only the keys still attached to it', async () => {
    const { bbs } = bed();
    const leaseId = await bbs.grantLease(60_000, options);
    await committed(bbs, under('cell/a/presence', leaseId));
    await committed(bbs, under('cell/b/presence', leaseId));
    await committed(bbs, put('cell/b/presence', 'stays'));
    await bbs.revokeLease(leaseId, options);
    await bbs.revokeLease(leaseId, options);
    expect(await valueOf(bbs, 'cell/a/presence')).toBeUndefined();
    expect(await valueOf(bbs, 'cell/b/presence')).toBe('stays');
    expect(await bbs.keepAlive(leaseId, options)).toBe(false);
  });
}

function failing(bed: GetBed): void {
  test('every call fails with Unavailable without quorum, then recovers', async () => {
    const { bbs, setReachable } = bed();
    const leaseId = await bbs.grantLease(60_000, options);
    setReachable(false);
    const calls: readonly Promise<unknown>[] = [
      bbs.commit([put('task/a', 'x')], options),
      bbs.read([at('task/a')], options),
      bbs.list(at('task/'), options),
      bbs.deleteRange(at('x/'), at('x0'), options),
      bbs.grantLease(1_000, options),
      bbs.keepAlive(leaseId, options),
      bbs.revokeLease(leaseId, options),
    ];
    for (const outcome of await Promise.allSettled(calls)) {
      expect(outcome).toMatchObject({ status: 'rejected', reason: { code: 'Unavailable' } });
    }
    setReachable(true);
    await eventually(() => committed(bbs, put('task/a', 'back')));
    expect(await bbs.keepAlive(leaseId, options)).toBe(true);
  });

  test('an aborted signal rejects with its reason, before and during a call', async () => {
    const { bbs, setReachable } = bed();
    const reason = new Error('the client went away');
    await expect(bbs.read([at('a')], { signal: AbortSignal.abort(reason) })).rejects.toBe(reason);
    await committed(bbs, put('task/a', 'x'));
    setReachable(false);
    const during = new AbortController();
    const call = bbs.commit([put('task/a', 'y')], { signal: during.signal });
    during.abort(reason);
    await expect(call).rejects.toBe(reason);
    setReachable(true);
  });
}
