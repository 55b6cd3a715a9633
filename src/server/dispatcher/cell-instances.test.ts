/** Tests the instance reports that cells send: started, crashed and stopped. */
import { describe, expect, test } from 'vitest';
import {
  cell,
  cellRequests,
  crashed,
  netInfo,
  other,
  started,
  stopped,
  web,
} from '../../../test/kit/cells/cell-requests.ts';
import type { MemoryBbs } from '../../../test/kit/store/memory/memory-bbs.ts';
import { silentLog } from '../../base/log.ts';
import { type ActualLrp, retire, withPresence } from '../../model/actual-lrp.ts';
import { encode } from '../../store/core/codec.ts';
import { actualKey } from '../../store/core/keys.ts';
import { createReplica } from '../../store/follow-replica.ts';
import { commitQueue } from '../cell-commits.ts';

const s = cellRequests();

describe('started', () => {
  test('[diego 109, 291] marks the claim RUNNING, writes an event and is idempotent', async () => {
    await s().put(actualKey(web, 0), encode('actual', s().claimed()));
    expect(await s().ask('started', started())).toBe('');
    expect(await s().actual()).toMatchObject({ state: 'RUNNING', containerId: 'c-1', netInfo });
    const revision = s().bbs.store.revision;
    expect(await s().ask('started', started())).toBe('');
    expect(s().bbs.store.revision).toBe(revision);
    expect(s().events()).toEqual(['instance.running web/0: running on cell-1 at 10.0.0.1:61001']);
  });

  test('writes an event when readiness changes, but none for a check that has not passed yet', async () => {
    await s().put(actualKey(web, 0), encode('actual', s().claimed()));
    const fails = (checkOutput: string) => ({ ...started(), routable: false, checkOutput });
    const passes = { ...started(), routable: true };
    for (const report of [fails('a'), fails('b'), passes, fails('c'), fails('d')]) {
      await s().ask('started', report);
      await s().clock.advance(1);
    }
    expect(s().events().slice(1)).toEqual([
      'instance.ready web/0: is ready',
      'instance.unready web/0: is not ready: c',
    ]);
  });

  test.each([
    ['another instance guid', 'i-2', cell],
    ['another cell', 'i-1', other],
  ])('is rejected for %s', async (_, instanceGuid, cellId) => {
    await s().put(actualKey(web, 0), encode('actual', s().claimed()));
    expect(await s().ask('started', started(instanceGuid), s().contextOf(cellId))).toBe(
      'ActualLRPCannotBeStarted',
    );
    expect(await s().actual()).toMatchObject({ state: 'CLAIMED' });
  });

  test('[diego 280] is rejected when there is no record', async () => {
    expect(await s().ask('started', started())).toBe('ActualLRPCannotBeStarted');
  });

  test('never tells a cell to stop because a record cannot be read', async () => {
    await s().put(actualKey(web, 0), '{broken');
    expect(await s().ask('started', started())).toBe('Unavailable');
  });

  test('succeeds when the replica is stale', async () => {
    const old = createReplica({ bbs: s().bbs, clock: s().clock, log: silentLog });
    const frozen = new AbortController();
    void old.run(frozen.signal);
    await s().clock.settle();
    frozen.abort();
    await s().put(actualKey(web, 0), encode('actual', s().claimed()));
    expect(await s().ask('started', started(), s().contextOf(cell, old))).toBe('');
    expect(await s().actual()).toMatchObject({ state: 'RUNNING' });
  });

  test('[diego 263] is ignored for a suspect until its replacement runs, then rejected', async () => {
    const suspect = withPresence(s().claimed('i-1'), 'SUSPECT', s().clock.now());
    await s().put(actualKey(web, 0, 'suspect'), encode('actual', suspect));
    await s().put(actualKey(web, 0), encode('actual', s().claimed('i-2', other)));
    expect(await s().ask('started', started('i-1'))).toBe('');
    expect(await s().actual('suspect')).toMatchObject({ state: 'CLAIMED', presence: 'SUSPECT' });
    expect(await s().ask('started', started('i-2'), s().contextOf(other))).toBe('');
    expect(await s().actual('suspect')).toBeUndefined();
    expect(await s().actual()).toMatchObject({ state: 'RUNNING', cellId: other });
    expect(await s().ask('started', started('i-1'))).toBe('ActualLRPCannotBeStarted');
  });

  test('removes a routable suspect only once its replacement is ready', async () => {
    const old = { ...s().claimed('i-1'), state: 'RUNNING', routable: true } as const;
    await s().put(
      actualKey(web, 0, 'suspect'),
      encode('actual', withPresence(old, 'SUSPECT', s().clock.now())),
    );
    await s().put(actualKey(web, 0), encode('actual', s().claimed('i-2', other)));
    expect(await s().ask('started', { ...started('i-2'), routable: false }, s().contextOf(other))).toBe('');
    expect(await s().ask('started', started('i-1'))).toBe('');
    expect(await s().actual('suspect')).toMatchObject({ instanceGuid: 'i-1' });
    expect(await s().ask('started', started('i-2'), s().contextOf(other))).toBe('');
    expect(await s().actual('suspect')).toBeUndefined();
  });

  test("updates an evacuating instance's own record and still accepts its replacement", async () => {
    await s().put(actualKey(web, 0), encode('actual', s().claimed('i-1')));
    expect(await s().ask('started', started('i-1'))).toBe('');
    const running = (await s().actual()) as ActualLrp;
    await s().put(
      actualKey(web, 0, 'evacuating'),
      encode('actual', withPresence(running, 'EVACUATING', s().clock.now())),
    );
    await s().put(actualKey(web, 0), encode('actual', s().claimed('i-2', other)));
    expect(await s().ask('started', { ...started('i-1'), routable: false, checkOutput: 'sick' })).toBe('');
    expect(await s().actual('evacuating')).toMatchObject({ routable: false, checkOutput: 'sick' });
    expect(await s().ask('started', started('i-2'), s().contextOf(other))).toBe('');
    expect(await s().actual('evacuating')).toMatchObject({ presence: 'EVACUATING' });
  });

  test('batches hundreds of concurrent reports into a few commits', async () => {
    for (let index = 0; index < 300; index++) {
      await s().put(actualKey(web, index), encode('actual', s().claimed(`i-${index}`, cell, index)));
    }
    let commits = 0;
    const counted = {
      ...s().bbs,
      commit: ((...args) => (commits++, s().bbs.commit(...args))) as MemoryBbs['commit'],
    };
    const context = { ...s().contextOf(), commits: commitQueue(counted, s().life.signal) };
    const answers = await Promise.all(
      Array.from({ length: 300 }, (_, index) =>
        s().ask('started', { ...started(`i-${index}`), index }, context),
      ),
    );
    expect(new Set(answers)).toEqual(new Set(['']));
    expect(commits).toBeLessThan(5);
  });

  test('writes a duplicate in-flight report once and responds to both', async () => {
    await s().put(actualKey(web, 0), encode('actual', s().claimed()));
    const written: number[] = [];
    const counted: MemoryBbs = {
      ...s().bbs,
      commit: (mutations, options) => {
        written.push(mutations.length);
        return s().bbs.commit(mutations, options);
      },
    };
    const context = { ...s().contextOf(), commits: commitQueue(counted, s().life.signal) };
    const both = [s().ask('started', started(), context), s().ask('started', started(), context)];
    expect(await Promise.all(both)).toEqual(['', '']);
    expect(written).toEqual([1]);
    expect(context.reports.size).toBe(0);
  });
});

describe('crashed', () => {
  test('stores the exit time in the event but not in the record', async () => {
    await s().put(actualKey(web, 0), encode('actual', s().claimed()));
    await s().ask('crashed', { ...crashed(), crashCause: { code: 'exited', endedAt: 7 } });
    expect([...s().replica.state.events.values()]).toMatchObject([{ cause: { endedAt: 7 } }]);
    expect((await s().actual())?.crashCause).toEqual({ code: 'exited' });
  });

  test('[diego 143, 292] applies the restart policy and stores the reason in the record and the event', async () => {
    await s().put(actualKey(web, 0), encode('actual', s().claimed()));
    expect(await s().ask('crashed', crashed())).toBe('');
    expect(await s().actual()).toMatchObject({
      state: 'UNCLAIMED',
      crashCount: 1,
      crashReason: 'exited with status 3',
    });
    expect(s().events()).toEqual(['instance.crashed web/0: exited with status 3']);
    expect(await s().ask('crashed', crashed())).toBe('ActualLRPCannotBeCrashed');
  });

  test.each([
    ['mailer 3.2\ncannot open /etc/mailer.conf', { code: 'exited', status: 3 }],
    [
      'cannot open /etc/mailer.conf\nmailer 3.2',
      { code: 'exited', status: 3, line: 'cannot open /etc/mailer.conf' },
    ],
  ])('stores the error line only if the output %j does not end with it', async (said, kept) => {
    await s().put(actualKey(web, 0), encode('actual', s().claimed()));
    const crashCause = { code: 'exited', status: 3, said, line: 'cannot open /etc/mailer.conf' };
    expect(await s().ask('crashed', { ...crashed(), crashCause })).toBe('');
    expect([...s().replica.state.events.values()].map(({ cause }) => cause)).toEqual([
      { ...kept, instanceGuid: 'i-1', definition: 1 },
    ]);
  });

  test('[diego 141] is rejected for a different instance or a missing record', async () => {
    expect(await s().ask('crashed', crashed())).toBe('ResourceNotFound');
    await s().put(actualKey(web, 0), encode('actual', s().claimed('i-2')));
    expect(await s().ask('crashed', crashed())).toBe('ActualLRPCannotBeCrashed');
    expect(await s().actual()).toMatchObject({ state: 'CLAIMED', instanceGuid: 'i-2' });
  });

  test('[diego 264] removes a crashed suspect and leaves its replacement alone', async () => {
    await s().put(
      actualKey(web, 0, 'suspect'),
      encode('actual', withPresence(s().claimed('i-1'), 'SUSPECT', s().clock.now())),
    );
    await s().put(actualKey(web, 0), encode('actual', s().claimed('i-2', other)));
    expect(await s().ask('crashed', crashed('i-1'))).toBe('');
    expect(await s().actual('suspect')).toBeUndefined();
    expect(await s().actual()).toMatchObject({ state: 'CLAIMED', instanceGuid: 'i-2' });
  });

  test('[diego 244, 247] removes a crashed evacuating instance and leaves its replacement alone', async () => {
    const running = { ...s().claimed('i-1'), state: 'RUNNING' } as const;
    await s().put(
      actualKey(web, 0, 'evacuating'),
      encode('actual', withPresence(running, 'EVACUATING', s().clock.now())),
    );
    await s().put(actualKey(web, 0), encode('actual', s().claimed('i-2', other)));
    expect(await s().ask('crashed', crashed('i-1'))).toBe('');
    expect(await s().actual('evacuating')).toBeUndefined();
    expect(await s().actual()).toMatchObject({ state: 'CLAIMED', instanceGuid: 'i-2' });
  });

  test('treats the exit of a retiring instance as a stop, not a crash', async () => {
    const move = retire(s().claimed(), { code: 'removed' }, s().clock.now());
    await s().put(actualKey(web, 0), encode('actual', move.ok ? move.next : s().claimed()));
    expect(await s().ask('crashed', crashed())).toBe('');
    expect(await s().actual()).toBeUndefined();
    expect(s().events()).toEqual([]);
  });
});

describe('stopped', () => {
  test('writes an event if the instance had to be killed', async () => {
    await s().put(actualKey(web, 0), encode('actual', s().claimed()));
    expect(await s().ask('stopped', { ...stopped(), killedAfterMs: 10_000 })).toBe('');
    expect(s().events()).toEqual([
      'instance.retired web/0: was killed: it did not exit within 10 s of the stop signal',
    ]);
  });

  test('deletes the record even if the replica does not have it yet', async () => {
    await s().put(actualKey(web, 0), encode('actual', s().claimed()));
    const old = createReplica({ bbs: s().bbs, clock: s().clock, log: silentLog });
    expect(await s().ask('stopped', stopped(), s().contextOf(cell, old))).toBe('');
    expect(await s().actual()).toBeUndefined();
  });

  test('[diego 248] deletes an evacuating record only if the instance guid matches', async () => {
    const running = { ...s().claimed('i-1'), state: 'RUNNING' } as const;
    await s().put(
      actualKey(web, 0, 'evacuating'),
      encode('actual', withPresence(running, 'EVACUATING', s().clock.now())),
    );
    expect(await s().ask('stopped', stopped('i-9'))).toBe('');
    expect(await s().actual('evacuating')).toBeDefined();
    expect(await s().ask('stopped', stopped('i-1'))).toBe('');
    expect(await s().actual('evacuating')).toBeUndefined();
  });

  test("resets a sticky instance's record but keeps its home", async () => {
    const move = retire(
      { ...s().claimed(), home: cell, crashCount: 3 },
      { code: 'removed' },
      s().clock.now(),
    );
    await s().put(actualKey(web, 0), encode('actual', move.ok ? move.next : s().claimed()));
    expect(await s().ask('stopped', stopped())).toBe('');
    expect(await s().actual()).toMatchObject({ state: 'UNCLAIMED', home: cell, crashCount: 0 });
    expect(await s().actual()).not.toHaveProperty('retire');
  });

  test('[diego 108] deletes the record, and is a no-op if it is missing or does not match', async () => {
    await s().put(actualKey(web, 0), encode('actual', s().claimed()));
    expect(await s().ask('stopped', stopped('i-9'))).toBe('');
    expect(await s().actual()).toBeDefined();
    expect(await s().ask('stopped', stopped(), s().contextOf(other))).toBe('');
    expect(await s().actual()).toBeDefined();
    expect(await s().ask('stopped', stopped())).toBe('');
    expect(await s().actual()).toBeUndefined();
    expect(await s().ask('stopped', stopped())).toBe('');
  });
});
