/** Tests cell presence and the behaviour common to all cell requests. */

import { describe, expect, test } from 'vitest';
import { cell, cellRequests, crashed, other, presence, web } from '../../../test/kit/cells/cell-requests.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import type { CellRequestParams } from '../../api/cells/cell-protocol.ts';
import { silentLog } from '../../base/log.ts';
import { defaults } from '../../model/defaults.ts';
import { featureFields } from '../../model/host-features.ts';
import type { CellId } from '../../model/ids.ts';
import type { Mutation } from '../../store/bbs.ts';
import { encode } from '../../store/core/codec.ts';
import { actualKey, presenceKey, serverKey } from '../../store/core/keys.ts';
import { createReplica } from '../../store/follow-replica.ts';
import type { CellContext } from '../cell-report.ts';
import { answerCellRequest, recordConsole } from './cell-requests.ts';

const s = cellRequests();

describe('presence', () => {
  test('lasts only as long as its lease is renewed', async () => {
    const answer = await answerCellRequest(s().contextOf(), 'register', { presence });
    const { leaseId, revision } = (answer as { result: { leaseId: string; revision: number } }).result;
    await s().clock.advance(defaults.presenceTtlMs - 1);
    expect(await s().ask('heartbeat', { leaseId, revision })).toBe('');
    await s().clock.advance(defaults.presenceTtlMs - 1);
    expect(s().replica.state.cells.has(cell)).toBe(true);
    await s().clock.advance(2);
    expect(s().replica.state.cells.has(cell)).toBe(false);
    expect(await s().ask('heartbeat', { leaseId, revision })).toBe('ResourceNotFound');
  });

  test('preserves the values that release 0.5.0 compares', async () => {
    const words = featureFields();
    await answerCellRequest(s().contextOf(), 'register', { presence: { ...presence, ...words } });
    await s().clock.settle();
    const stored = s().replica.state.cells.get(cell)?.value;
    expect([stored?.writtenIn, stored?.knows?.length, stored?.alsoKnows?.length]).toEqual([3, 3, 21]);
    expect(stored).toMatchObject(words);
  });

  test('must be registered again after a delayed request overwrites it under another lease', async () => {
    const register = async () => {
      const answer = await answerCellRequest(s().contextOf(), 'register', { presence });
      return (answer as { result: { leaseId: string; revision: number } }).result;
    };
    const told = await register();
    const late = await register();
    await s().clock.settle();
    expect(await s().ask('heartbeat', told)).toBe('ResourceNotFound');
    expect(await s().ask('heartbeat', late)).toBe('');
  });

  test('is registered again once after the last server upgrades, if an older server may have dropped fields', async () => {
    const server = { v: 1, server: 'a', apiAddress: '', memberId: '', version: '', startedAt: 0 } as const;
    const register = async () => {
      const answer = await answerCellRequest(s().contextOf(), 'register', { presence });
      await s().clock.settle();
      return (answer as { result: { leaseId: string; revision: number } }).result;
    };
    const { leaseId } = await register();
    const asOlder = { key: presenceKey(cell), value: JSON.stringify({ ...presence, leaseId }), leaseId };
    await s().bbs.commit([{ compare: [], puts: [asOlder] }], s().contextOf());
    await s().clock.settle();
    const cut = { leaseId, revision: s().replica.state.revision };
    await s().put(serverKey('a'), encode('server', { ...server, version: '0.5.0' }));
    expect(await s().ask('heartbeat', cut)).toBe('');
    await s().put(serverKey('a'), encode('server', { ...server, version: '0.6.0' }));
    expect(await s().ask('heartbeat', cut)).toBe('ResourceNotFound');
    expect(await s().ask('heartbeat', await register())).toBe('');
  });

  test('[diego 265] reuses the lease when registering again, or gets a new one if it expired', async () => {
    const first = (await answerCellRequest(s().contextOf(), 'register', { presence })) as never as {
      result: { leaseId: string };
    };
    const same = { presence: { ...presence, bootId: 'b-2' }, leaseId: first.result.leaseId };
    const again = await answerCellRequest(s().contextOf(), 'register', same);
    expect(again).toMatchObject({ result: { leaseId: first.result.leaseId } });
    await s().clock.settle();
    expect(s().replica.state.cells.get(cell)?.value.bootId).toBe('b-2');
    await s().clock.advance(defaults.presenceTtlMs + 1);
    const anew = await answerCellRequest(s().contextOf(), 'register', same);
    expect(anew).not.toMatchObject({ result: { leaseId: first.result.leaseId } });
    expect(await s().read(presenceKey(cell))).toContain('b-2');
  });

  test("does not renew another cell's lease or the leader's", async () => {
    const join = async (cellId: CellId) => {
      const params = { presence: { ...presence, cellId } };
      const answer = await answerCellRequest(s().contextOf(cellId), 'register', params);
      return (answer as { result: { leaseId: string; revision: number } }).result;
    };
    const [mine, its] = [await join(cell), await join(other)];
    const leaders = await s().bbs.grantLease(defaults.presenceTtlMs, { signal: s().life.signal });
    await s().clock.settle();
    for (let at = 0; at < defaults.presenceTtlMs; at += 1_000) {
      for (const leaseId of [its.leaseId, leaders]) {
        expect(await s().ask('heartbeat', { leaseId, revision: mine.revision })).toBe('ResourceNotFound');
        expect(await s().ask('heartbeat', { leaseId, revision: 1e15 })).toBe('ResourceNotFound');
        const again = await answerCellRequest(s().contextOf(), 'register', { presence, leaseId });
        expect(again).not.toMatchObject({ result: { leaseId } });
      }
      await s().clock.advance(1_000);
    }
    expect(s().replica.state.cells.has(cell)).toBe(true);
    expect(s().replica.state.cells.has(other)).toBe(false);
    expect(await s().bbs.keepAlive(leaders, { signal: s().life.signal })).toBe(false);
  });

  test('renews the lease even if the replica does not have the presence yet', async () => {
    const behind = createReplica({ bbs: s().bbs, clock: s().clock, log: silentLog });
    const answer = await answerCellRequest(s().contextOf(), 'register', { presence });
    const { leaseId, revision } = (answer as { result: { leaseId: string; revision: number } }).result;
    expect(await s().ask('heartbeat', { leaseId, revision }, s().contextOf(cell, behind))).toBe('');
  });

  test('[diego 221] cannot be registered for another cell', async () => {
    expect(await s().ask('register', { presence: { ...presence, cellId: 'cell-9' } })).toBe('Unauthorized');
    expect(await s().read(presenceKey('cell-9' as CellId))).toBeUndefined();
  });
});

test('a report retried after a lost commit response is not applied twice', async () => {
  await s().put(actualKey(web, 0), encode('actual', s().claimed()));
  s().bbs.failNextCommit('after');
  expect(await s().ask('crashed', crashed())).toBe('Unavailable');
  expect(await s().actual()).toMatchObject({ state: 'UNCLAIMED', crashCount: 1 });
  expect(await s().ask('crashed', crashed())).toBe('ActualLRPCannotBeCrashed');
});

test.each([
  ['started', { guid: 'web' }],
  ['crashed', { guid: 'a/b', index: 0, instanceGuid: 'i', reason: '' }],
  ['stopped', { guid: 'web', index: -1, instanceGuid: 'i' }],
  ['confirm', 'x'],
] as const)('%s with bad parameters is an InvalidRequest', async (method, params) => {
  expect(await s().ask(method, params)).toBe('InvalidRequest');
});

describe('cell consoles', () => {
  function fixture() {
    const clock = virtualClock();
    const written: Mutation[] = [];
    const commits = {
      async commit(mutation: Mutation) {
        written.push(mutation);
        return { committed: true, revision: written.length } as const;
      },
    };
    const context = { cellId: 'host.a' as CellId, clock, commits } as unknown as CellContext;
    const event: CellRequestParams<'consoleEvent'> = {
      type: 'console.opened',
      session: 'host.a.x7f3k2',
      at: clock.now() - 5e3,
      subject: 'web/0',
      message: 'console host.a.x7f3k2 opened',
      by: 'uid 0',
    };
    return { clock, written, context, event };
  }

  test('a repeated report produces a single event', async () => {
    const { written, context, event } = fixture();
    await recordConsole(context, event);
    await recordConsole(context, event);
    const [first, second] = written.map(({ puts }) => puts?.[0]);
    expect(second).toEqual(first);
    expect(JSON.parse(first?.value ?? '')).toMatchObject({
      type: 'console.opened',
      subject: 'web/0',
      cellId: 'host.a',
      actor: 'uid 0',
      at: event.at,
    });
  });

  test('clamps future timestamps from a cell whose clock is ahead', async () => {
    const { clock, written, context, event } = fixture();
    await recordConsole(context, { ...event, at: clock.now() + 86_400_000 });
    expect(JSON.parse(written[0]?.puts?.[0]?.value ?? '')).toMatchObject({ at: clock.now() });
  });

  test("rejects events for another cell's console", async () => {
    const { written, context, event } = fixture();
    await expect(recordConsole(context, { ...event, session: 'host.b.x7f3k2' })).rejects.toMatchObject({
      code: 'Unauthorized',
    });
    expect(written).toEqual([]);
  });
});
