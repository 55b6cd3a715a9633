/** Tests a leadership term: startup, timers, store outages, fencing and shutdown. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { buildActual, buildDesired, buildTask, builtAt } from '../../test/kit/builders.ts';
import {
  brainBench,
  claims,
  events,
  forever,
  ordinary,
  soonMs,
  taskOf,
  web,
} from '../../test/kit/scheduler/brain-bench.ts';
import { defaults } from '../model/defaults.ts';
import { encode } from '../store/core/codec.ts';
import { desiredKey, eventKey, leaderKey, presenceKey, root } from '../store/core/keys.ts';

describe('a leadership term', () => {
  test('starts by creating the default domain and logging an event', async () => {
    const b = await brainBench(onTestFinished, { domains: [] });
    await b.lead();
    await b.clock.advance(soonMs);
    expect([...b.state.domains.keys()]).toEqual(['default']);
    expect(b.state.domains.get('default')?.value.ttlSeconds).toBe(0);
    expect(events(b.state, 'brain.elected')).toHaveLength(1);
    expect(b.brain.stats()).toMatchObject({ leading: true, unplaced: 0 });
  });

  test('ends when it is stopped, leaving no timers', async () => {
    const b = await brainBench(onTestFinished);
    const before = b.clock.pendingTimers;
    const { ended, stop } = await b.lead();
    await b.clock.advance(soonMs);
    stop();
    await ended;
    expect(b.brain.stats().leading).toBe(false);
    expect(b.clock.pendingTimers).toBe(before);
  });

  test('[diego 359] ends when a write is fenced by a new leader, without applying it', async () => {
    const b = await brainBench(onTestFinished, { cells: ['a'] });
    const { ended } = await b.lead();
    await b.clock.advance(soonMs);
    await b.change(leaderKey, encode('leader', { v: 1, server: 'server-b', raftTerm: 99, since: builtAt }));
    await b.put({ desired: [buildDesired()] });
    await b.clock.advance(soonMs);
    await ended;
    expect(b.state.actual.size).toBe(0);
  });

  test("[diego 257] does not redo the previous leader's placements", async () => {
    const b = await brainBench(onTestFinished, {
      desired: [buildDesired({ instances: 2 })],
      cells: ['a', 'b'],
    });
    const first = await b.lead();
    await b.clock.advance(soonMs);
    first.stop();
    await first.ended;
    const before = [ordinary(b.state, 0), ordinary(b.state, 1)];
    await b.lead();
    await b.clock.advance(soonMs);
    expect([ordinary(b.state, 0), ordinary(b.state, 1)]).toEqual(before);
  });

  test('makes no decisions until the replica contains its leader key', async () => {
    const records = { desired: [buildDesired()], cells: ['a'], domains: [] };
    const b = await brainBench(onTestFinished, records, { isFollowing: false });
    await b.lead();
    await b.clock.advance(5_000);
    const { records: written } = await b.bbs.list(root, { signal: forever });
    expect(written.map(({ key }) => key)).toEqual(
      [leaderKey, presenceKey('a' as never), desiredKey(web)].toSorted(),
    );
    await b.follow();
    await b.clock.advance(defaults.convergeSweepMs);
    expect(ordinary(b.state)?.state).toBe('CLAIMED');
  });

  test('[diego 269] immediately removes undesired instances when their domain becomes fresh', async () => {
    const b = await brainBench(onTestFinished, { actual: [buildActual({ domain: 'apps' })] });
    await b.lead();
    await b.clock.advance(soonMs);
    expect(ordinary(b.state)?.state).toBe('UNCLAIMED');
    await b.put({ domains: ['apps'] });
    await b.clock.advance(soonMs);
    expect(ordinary(b.state)).toBeUndefined();
  });

  test('[A.8 22] [diego 266, 364] survives a store outage and a lost commit response', async () => {
    const b = await brainBench(onTestFinished, { cells: ['a'] });
    await b.lead();
    await b.clock.advance(soonMs);
    b.bbs.setAvailable(false);
    await b.clock.advance(60_000);
    b.bbs.setAvailable(true);
    b.bbs.failNextCommit('after');
    await b.put({}).catch(() => undefined);
    await b.put({ desired: [buildDesired({ instances: 3 })] });
    b.bbs.failNextCommit('after');
    await b.clock.advance(30_000);
    expect(claims(b.state)).toEqual({ a: 3 });
  });
});

describe('time', () => {
  test('[diego 122] restarts a crashed instance when its backoff ends, not at the next sweep', async () => {
    const b = await brainBench(onTestFinished, { desired: [buildDesired()], cells: ['a'] });
    await b.lead();
    await b.clock.advance(defaults.convergeSweepMs / 2);
    const crashed = buildActual({ state: 'CRASHED', crashCount: 3, since: b.clock.now() });
    await b.put({ actual: [crashed] });
    await b.clock.advance(defaults.crashBackoffMs - 1);
    expect(ordinary(b.state)?.state).toBe('CRASHED');
    await b.clock.advance(soonMs);
    expect(ordinary(b.state)).toMatchObject({ state: 'CLAIMED', crashCount: 3 });
  });
  test('[diego 58] a completed task is deleted 120 seconds after it ended', async () => {
    const b = await brainBench(onTestFinished, {
      tasks: [buildTask({ state: 'COMPLETED', firstCompletedAt: builtAt + 7_000 })],
    });
    await b.lead();
    await b.clock.advance(7_000 + defaults.taskKeptMs - 1);
    expect(taskOf(b.state)?.state).toBe('COMPLETED');
    await b.clock.advance(soonMs);
    expect(taskOf(b.state)).toBeUndefined();
  });
});

describe('the event log', () => {
  test('is trimmed to its limit during a sweep', async () => {
    const b = await brainBench(onTestFinished, { cells: ['a'] });
    const line = encode('event', { v: 1, type: 'lrp.changed', at: builtAt, subject: 'web', message: 'x' });
    const count = defaults.eventsMax + 500;
    const puts = Array.from({ length: count }, (_, i) => ({
      compare: [],
      puts: [{ key: eventKey(builtAt - count + i, 'x'), value: line }],
    }));
    await b.bbs.commit(puts, { signal: forever });
    await b.clock.settle();
    await b.lead();
    await b.clock.advance(defaults.convergeSweepMs + soonMs);
    const { records } = await b.bbs.list('/skep/v1/event/', { signal: forever });
    expect(records.length).toBeLessThanOrEqual(defaults.eventsMax + 10);
    expect(records.at(-1)?.value).toContain('cell.joined');
  });
  test('drops the repeated events of a crash loop before an older event', async () => {
    const b = await brainBench(onTestFinished, { cells: ['a'] });
    const puts = Array.from({ length: defaults.eventsCrowded }, (_, i) => {
      const at = builtAt - 3_600_000 + i;
      const type = i === 0 ? 'lrp.changed' : 'instance.crashed';
      const value = encode('event', { v: 1, type, at, subject: 'web', message: 'x' });
      return { compare: [], puts: [{ key: eventKey(at, 'x'), value }] };
    });
    await b.bbs.commit(puts, { signal: forever });
    await b.clock.settle();
    await b.lead();
    await b.clock.advance(defaults.convergeSweepMs + soonMs);
    const types = [...b.state.events.values()].map(({ type }) => type);
    expect(types.length).toBeLessThanOrEqual(defaults.eventsThinned + 10);
    expect(types[0]).toBe('lrp.changed');
    expect(types).toContain('events.dropped');
  });
  test('reports an unreadable record once, even across a leader change', async () => {
    const b = await brainBench(onTestFinished, { raw: { '/skep/v1/desired/bad': '{}' } });
    const first = await b.lead();
    await b.clock.advance(2 * defaults.convergeSweepMs);
    first.stop();
    await first.ended;
    await b.lead();
    await b.clock.advance(soonMs);
    expect(events(b.state, 'record.corrupt')).toHaveLength(1);
    expect(events(b.state, 'record.corrupt')[0]).toContain('desired/bad: is unreadable');
  });
});
