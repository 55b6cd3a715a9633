/** The contract for `follow` that every Bbs adapter must meet. */
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { silentLog } from '../../../src/base/log.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import type { Bbs, Mutation } from '../../../src/store/bbs.ts';
import { createReplica } from '../../../src/store/follow-replica.ts';
import type { Replica } from '../../../src/store/replica.ts';
import { type Recording, record } from '../../kit/recording-observer.ts';
import { eventually } from '../../kit/wait.ts';
import { at, type BbsBed, committed, options, put } from './bbs.contract.ts';

/** The store's content as another client lists it. */
async function contentOf(bbs: Bbs): Promise<Map<string, string>> {
  const { records } = await bbs.list('/skep/v1/', options);
  return new Map(records.map(({ key, value }) => [key, value]));
}

/** Waits until the follower's content matches the store. */
async function caughtUp(following: Recording, bbs: Bbs): Promise<void> {
  await eventually(async () => {
    const wanted = await contentOf(bbs);
    expect(following.content).toEqual(wanted);
  });
}

const loaded = (following: Recording): Promise<void> =>
  eventually(() => expect(following.snapshots).toHaveLength(1));

export function bbsFollowContract(name: string, open: () => Promise<BbsBed>): void {
  describe(`${name}: following`, () => {
    let bed: BbsBed;
    beforeEach(async () => {
      bed = await open();
    });
    afterEach(() => bed.close());
    watching(() => bed);
    resuming(() => bed);
    grouping(() => bed);
    knowing(() => bed);
  });
}

type GetBed = () => BbsBed;

function watching(bed: GetBed): void {
  test('delivers a snapshot and then every change during concurrent writes', async () => {
    const { bbs, other } = bed();
    let writes = 0;
    const enough = new AbortController();
    const writing = (async () => {
      while (!enough.signal.aborted) {
        await committed(other, put('task/counter', String(++writes)));
        await committed(other, put(`task/t${writes}`, 'x'));
        // The in-memory store never blocks, so yield to let the test run.
        await new Promise((resolve) => setImmediate(resolve));
      }
    })();
    await eventually(() => expect(writes).toBeGreaterThan(5));
    const followers = [record(bbs), record(bbs), record(bbs)];
    await eventually(() => {
      for (const following of followers) expect(following.batches.length).toBeGreaterThan(10);
    });
    enough.abort();
    await writing;
    for (const following of followers) {
      await caughtUp(following, other);
      expect(following.snapshots).toHaveLength(1);
      const seen = [following.snapshots[0]?.records ?? [], ...following.batches.map((b) => b.changes)]
        .flatMap((items) => items.map((item) => ('record' in item ? item.record : item)))
        .filter((item) => item?.key === at('task/counter'))
        .map((item) => Number(item?.value));
      const first = seen[0] ?? 0;
      expect(seen).toEqual(Array.from({ length: writes - first + 1 }, (_, index) => first + index));
      const revisions = following.batches.map((b) => b.revision);
      expect(revisions).toEqual(revisions.toSorted((a, b) => a - b));
      await following.stop();
    }
  });

  test("reports puts and deletes with their revisions, for Skep's keys only", async () => {
    const { bbs, other } = bed();
    const following = record(bbs);
    await loaded(following);
    await other.commit([{ compare: [], puts: [{ key: '/foreign/key', value: 'x' }] }], options);
    const revision = await committed(other, put('desired/a', 'A'));
    await committed(other, { compare: [], puts: [], deletes: [at('desired/a')] });
    await eventually(() => expect(following.batches.flatMap((b) => b.changes)).toHaveLength(2));
    expect(following.batches.flatMap((b) => b.changes)).toEqual([
      { key: at('desired/a'), record: { key: at('desired/a'), value: 'A', revision } },
      { key: at('desired/a'), record: undefined },
    ]);
    await following.stop();
  });

  test('loads a multi-megabyte snapshot', async () => {
    const { bbs, other } = bed();
    const batch = Array.from({ length: 800 }, (_, index) =>
      put(`task/${index}`, `${index}`.padEnd(10_000, '.')),
    );
    await other.commit(batch, options);
    const following = record(bbs);
    await loaded(following);
    expect(following.content).toEqual(await contentOf(other));
    await following.stop();
  });

  test('stops delivering when its signal aborts', async () => {
    const { bbs, other } = bed();
    const following = record(bbs);
    await loaded(following);
    await following.stop();
    await committed(other, put('task/late', 'x'));
    await contentOf(other);
    expect(following.content.size).toBe(0);
    await bbs.follow(following, { signal: AbortSignal.abort() });
    expect(following.snapshots).toHaveLength(1);
  });
}

function resuming(bed: GetBed): void {
  test('reports stale after a dropped connection, then resumes where it left off', async () => {
    const { bbs, other, dropConnections } = bed();
    await committed(other, put('task/before', 'x'));
    const following = record(bbs);
    await loaded(following);
    for (const round of [1, 2, 3]) {
      await committed(other, put(`task/seen${round}`, 'x'));
      await caughtUp(following, other);
      dropConnections();
      await committed(other, put(`task/missed${round}`, 'x'));
      await committed(other, { compare: [], puts: [], deletes: [at(`task/seen${round}`)] });
      await caughtUp(following, other);
      await eventually(() => expect(following.stale).toHaveLength(2 * round));
    }
    expect(following.stale.map((reason) => typeof reason)).toEqual(
      Array(3).fill(['string', 'undefined']).flat(),
    );
    expect(following.snapshots).toHaveLength(1);
    const keys = following.batches.flatMap((b) => b.changes.map((change) => change.key));
    expect(keys).toHaveLength(9);
    await following.stop();
  });

  test('sends a new snapshot if the missed changes were compacted', async () => {
    const { bbs, other, compact, setReachable } = bed();
    await committed(other, put('task/old', 'x'));
    const following = record(bbs);
    await loaded(following);
    setReachable(false);
    await eventually(() => expect(following.stale.at(-1)).toBeTypeOf('string'));
    await committed(other, { compare: [], puts: [], deletes: [at('task/old')] });
    for (const index of [1, 2, 3]) await committed(other, put('task/new', `${index}`));
    await compact();
    setReachable(true);
    await eventually(() => expect(following.snapshots).toHaveLength(2));
    await caughtUp(following, other);
    await committed(other, put('task/after', 'x'));
    await caughtUp(following, other);
    await eventually(() => expect(following.stale.at(-1)).toBeUndefined());
    expect(following.snapshots).toHaveLength(2);
    await following.stop();
  });

  test('compaction does not affect an up-to-date follower', async () => {
    const { bbs, other, compact } = bed();
    const following = record(bbs);
    await loaded(following);
    await committed(other, put('task/a', 'x'));
    await caughtUp(following, other);
    await compact();
    await committed(other, put('task/b', 'x'));
    await caughtUp(following, other);
    expect(following.snapshots).toHaveLength(1);
    await following.stop();
  });

  test('loads once an initially unreachable store is available', async () => {
    const { bbs, other, setReachable } = bed();
    await committed(other, put('task/a', 'x'));
    setReachable(false);
    const following = record(bbs);
    await eventually(() => expect(following.stale[0]).toBeTypeOf('string'));
    expect(following.snapshots).toEqual([]);
    setReachable(true);
    await caughtUp(following, other);
    await eventually(() => expect(following.stale).toEqual([following.stale[0], undefined]));
    await following.stop();
  });
}

function grouping(bed: GetBed): void {
  test('never splits a transaction when catching up on many', async () => {
    const { bbs, other, setReachable } = bed();
    const following = record(bbs);
    await loaded(following);
    setReachable(false);
    await eventually(() => expect(following.stale).toHaveLength(1));
    const puts = (value: string): Mutation => ({
      compare: [],
      puts: Array.from({ length: 90 }, (_, i) => ({
        key: at(`task/${i}`),
        value: value.padEnd(10_000, '.'),
      })),
    });
    for (const value of ['a', 'b', 'c', 'd', 'e', 'f']) await committed(other, puts(value));
    setReachable(true);
    await caughtUp(following, other);
    for (const { changes } of following.batches) {
      const perValue = Map.groupBy(changes, (change) => change.record?.value[0]);
      for (const [value, group] of perValue) expect(`${value} ${group.length}`).toBe(`${value} 90`);
    }
    expect(following.batches.flatMap((b) => b.changes)).toHaveLength(540);
    await following.stop();
  });
}

/** Tests the replica's staleness reporting, which depends only on this port. */
function knowing(bed: GetBed): void {
  let end: AbortController;
  let replica: Replica;
  beforeEach(() => {
    end = new AbortController();
    replica = createReplica({ bbs: bed().bbs, clock: systemClock, log: silentLog });
  });
  const says = (expected: unknown): Promise<void> =>
    eventually(() => expect(replica.staleReason).toEqual(expected));

  test('a replica is stale while the store is unreachable, and until it has caught up', async () => {
    const { other, setReachable } = bed();
    const running = replica.run(end.signal);
    await says('');
    for (const round of [1, 2, 3]) {
      setReachable(false);
      await says(expect.stringMatching(/./));
      const revision = await committed(other, put('task/missed', `${round}`));
      setReachable(true);
      await says('');
      expect(replica.state.revision).toBeGreaterThanOrEqual(revision);
    }
    end.abort();
    await running;
  });

  test('writes to foreign keys do not make a replica stale', async () => {
    const { other } = bed();
    const running = replica.run(end.signal);
    await says('');
    const foreign = { compare: [], puts: [{ key: '/foreign/key', value: 'x' }] };
    const revision = await committed(other, foreign);
    await eventually(() => {
      expect(replica.staleReason).toBe('');
      expect(replica.state.revision).toBeGreaterThan(revision);
    });
    end.abort();
    await running;
  });
}
