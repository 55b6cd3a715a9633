import { describe, expect, it } from 'vitest';
import {
  type ActualLrp,
  type ActualMove,
  actualLrpSchema,
  awaitingHome,
  claim,
  crash,
  failPlacement,
  type InstanceKey,
  newActualLrp,
  retire,
  type StartReport,
  start,
  unclaim,
  withPresence,
} from './actual-lrp.ts';
import type { CellId, InstanceGuid, ProcessGuid } from './ids.ts';

const alpha: InstanceKey = { instanceGuid: 'ig-a' as InstanceGuid, cellId: 'cell-a' as CellId };
const omega: InstanceKey = { instanceGuid: 'ig-o' as InstanceGuid, cellId: 'cell-o' as CellId };
const netInfo = { address: '127.0.0.1', instanceAddress: '172.17.0.2', ports: [] };
const report = (key: InstanceKey): StartReport => ({ ...key, netInfo, containerId: 'c1', routable: true });

const next = (move: ActualMove): ActualLrp => {
  if (!move.ok) throw new Error(`refused: ${move.refusal}`);
  return move.next;
};
const outcome = (move: ActualMove): string => {
  if (!move.ok) return move.refusal;
  return move.changed ? move.next.state : 'unchanged';
};

const unclaimed = newActualLrp({ guid: 'web' as ProcessGuid, index: 0, domain: 'd' }, 1, 'e1');
const claimed = next(claim(unclaimed, alpha, 2));
const running = next(start(claimed, report(alpha), 3));
const crashed: ActualLrp = next(crash({ ...running, crashCount: 2 }, alpha, 'boom', 4));
const refusal = { message: 'insufficient resources: memory', cells: 1, counts: { memory: 1 } };

describe('instance state transitions', () => {
  it.each([
    ['UNCLAIMED → CLAIMED', claim(unclaimed, alpha, 9), 'CLAIMED'],
    ['a repeated claim with the same key changes nothing', claim(claimed, alpha, 9), 'unchanged'],
    ['a claim with another key is rejected', claim(claimed, omega, 9), 'ActualLRPCannotBeClaimed'],
    ['a RUNNING instance cannot be claimed', claim(running, alpha, 9), 'ActualLRPCannotBeClaimed'],
    ['a CRASHED instance cannot be claimed', claim(crashed, alpha, 9), 'ActualLRPCannotBeClaimed'],
    ['CLAIMED → RUNNING', start(claimed, report(alpha), 9), 'RUNNING'],
    ['[diego 291] a repeated start report changes nothing', start(running, report(alpha), 9), 'unchanged'],
    [
      'another container cannot take over a claim',
      start(claimed, report(omega), 9),
      'ActualLRPCannotBeStarted',
    ],
    [
      'another container cannot take over a running instance',
      start(running, report(omega), 9),
      'ActualLRPCannotBeStarted',
    ],
    ['an UNCLAIMED instance cannot start', start(unclaimed, report(alpha), 9), 'ActualLRPCannotBeStarted'],
    ['a CRASHED instance cannot start', start(crashed, report(alpha), 9), 'ActualLRPCannotBeStarted'],
    ['[diego 141] a CLAIMED instance can crash', crash(claimed, alpha, 'x', 9), 'UNCLAIMED'],
    ['a RUNNING instance can crash', crash(running, alpha, 'x', 9), 'UNCLAIMED'],
    [
      "only an instance's own container can report its crash",
      crash(running, omega, 'x', 9),
      'ActualLRPCannotBeCrashed',
    ],
    ['[diego 141] UNCLAIMED cannot crash', crash(unclaimed, alpha, 'x', 9), 'ActualLRPCannotBeCrashed'],
    ['[diego 141] CRASHED cannot crash', crash(crashed, alpha, 'x', 9), 'ActualLRPCannotBeCrashed'],
    ['CLAIMED → UNCLAIMED', unclaim(claimed, 9), 'UNCLAIMED'],
    ['CRASHED → UNCLAIMED', unclaim(crashed, 9), 'UNCLAIMED'],
    ['UNCLAIMED cannot be unclaimed', unclaim(unclaimed, 9), 'ActualLRPCannotBeUnclaimed'],
    ['only UNCLAIMED fails placement', failPlacement(claimed, refusal, 9), 'ActualLRPCannotBeFailed'],
    ['UNCLAIMED fails placement', failPlacement(unclaimed, refusal, 9), 'UNCLAIMED'],
  ])('%s', (_name, move, expected) => {
    expect(outcome(move)).toBe(expected);
  });

  it('every transition produces a record that passes the schema', () => {
    const records = [
      unclaimed,
      claimed,
      running,
      crashed,
      next(unclaim(running, 9)),
      next(retire(running, { code: 'removed' }, 9)),
    ];
    for (const record of records) expect(actualLrpSchema.safeParse(record).success).toBe(true);
  });

  it('a claim clears the placement error', () => {
    const failed = next(failPlacement(unclaimed, refusal, 2));
    expect(failed.placementError?.message).toBe(refusal.message);
    expect(next(claim(failed, alpha, 3)).placementError).toBeUndefined();
  });

  it('repeating a placement error later is a no-op', () => {
    const failed = next(failPlacement(unclaimed, refusal, 2));
    expect(outcome(failPlacement(failed, { ...refusal }, 50))).toBe('unchanged');
  });

  it('[diego 121] crashes 1 and 2 restart at once, the third waits in CRASHED', () => {
    const first = next(crash(running, alpha, 'Exited with status 3', 10));
    const second = next(crash({ ...running, crashCount: 1 }, alpha, 'Exited with status 3', 10));
    expect([first, second, crashed].map((lrp) => [lrp.state, lrp.crashCount])).toEqual([
      ['UNCLAIMED', 1],
      ['UNCLAIMED', 2],
      ['CRASHED', 3],
    ]);
  });

  it('[diego 120] a crash clears the container fields, and its reason survives the restart', () => {
    const again = next(crash(running, alpha, 'Exited with status 17', 10));
    expect(again).toMatchObject({ crashReason: 'Exited with status 17', routable: false });
    expect([again.instanceGuid, again.cellId, again.netInfo, again.containerId]).toEqual(
      Array(4).fill(undefined),
    );
    expect(next(start(next(claim(again, omega, 11)), report(omega), 12)).crashReason).toBe(
      'Exited with status 17',
    );
  });

  it('[diego 142] truncates a reason to 1,024 characters and marks it as truncated', () => {
    const reason = next(crash(running, alpha, 'x'.repeat(5_000), 10)).crashReason ?? '';
    expect([reason.length, reason.endsWith('(truncated)')]).toEqual([1_024, true]);
  });

  it('[diego 159] a readiness change updates the record but keeps the start time', () => {
    const move = start(running, { ...report(alpha), routable: false, checkOutput: 'refused' }, 50);
    expect(next(move)).toMatchObject({ routable: false, since: 3, checkOutput: 'refused', updatedAt: 50 });
    expect(next(start(next(move), report(alpha), 60)).checkOutput).toBeUndefined();
  });

  it('local restarts reported by the cell update the crash count and start time', () => {
    const restarted = next(start(running, { ...report(alpha), crashCount: 2, crashReason: 'offline' }, 70));
    expect(restarted).toMatchObject({ crashCount: 2, crashReason: 'offline', since: 70 });
  });

  it('retiring is idempotent and leaves the instance RUNNING', () => {
    const retiring = next(retire(running, { code: 'scaled', count: 1 }, 20));
    expect(retiring.state).toBe('RUNNING');
    expect(retiring.retire).toEqual({
      reason: 'scaled to 1',
      since: 20,
      cause: { code: 'scaled', count: 1 },
    });
    expect(outcome(retire(retiring, { code: 'removed' }, 30))).toBe('unchanged');
  });

  it('every write raises the modification index and keeps the epoch', () => {
    const indexes = [unclaimed, claimed, running, withPresence(running, 'SUSPECT', 9)].map(
      (l) => l.modificationIndex,
    );
    expect(indexes).toEqual([0, 1, 2, 3]);
    expect(running.epoch).toBe('e1');
  });
});

describe('home cell', () => {
  it('is recorded only for sticky instances, and survives crashes and stops', () => {
    const fresh = newActualLrp({ guid: 'web' as ProcessGuid, index: 0, domain: 'default' }, 0, 'epoch');
    expect(next(claim(fresh, alpha, 1))).not.toHaveProperty('home');
    const claimed = next(claim(fresh, alpha, 1, { sticky: true }));
    expect(claimed.home).toBe(alpha.cellId);
    expect(next(crash(claimed, alpha, 'boom', 2)).home).toBe(alpha.cellId);
    expect(next(unclaim(claimed, 2)).home).toBe(alpha.cellId);
    const waiting = awaitingHome(next(retire(claimed, { code: 'removed' }, 2)), 3);
    expect(waiting).toMatchObject({ state: 'UNCLAIMED', home: alpha.cellId, crashCount: 0, epoch: 'epoch' });
    expect(waiting.modificationIndex).toBeGreaterThan(claimed.modificationIndex);
    expect(actualLrpSchema.parse(waiting)).toEqual(waiting);
  });
});

describe('structured crash cause', () => {
  const later = { code: 'of-a-later-release', status: 3, said: 'x'.repeat(2_000) };

  it('is stored even with an unknown code, with its text truncated like a reason', () => {
    const told = next(crash(running, alpha, 'boom', 5, later));
    expect(told.crashCause).toMatchObject({ code: later.code, status: 3 });
    expect(told.crashCause?.said).toHaveLength(1_024);
    expect(actualLrpSchema.parse(told)).toEqual(told);
  });

  it('is cleared when an older cell reports a new crash without a cause', () => {
    const told = next(crash(running, alpha, 'boom', 5, later));
    const again = { ...running, crashCause: told.crashCause };
    expect(next(crash(again, alpha, 'other', 6))).not.toHaveProperty('crashCause');
    const restarted = { ...report(alpha), crashCount: 1, crashReason: 'other' };
    expect(next(start(again, restarted, 6))).not.toHaveProperty('crashCause');
  });
});
