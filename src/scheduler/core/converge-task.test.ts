/** Table-driven tests of the converger's task decisions. */
import { describe, expect, test } from 'vitest';
import { buildCell, buildState, buildTask, builtAt } from '../../../test/kit/builders.ts';
import { defaults } from '../../model/defaults.ts';
import type { InstanceGuid } from '../../model/ids.ts';
import { type MoveCode, moveText } from '../../model/move-cause.ts';
import type { Task } from '../../model/task.ts';
import { converge } from './converge.ts';
import { fullScope } from './scope.ts';

/** Returns the decision kind, `place` or `nothing` for a task in a cluster whose only cell is `a`. */
function verdict(task: Task, now: number): { what: string; because?: MoveCode | undefined; due: number[] } {
  const state = buildState({ tasks: [task], cells: ['a'] });
  const { decisions, work, due } = converge({ state, scope: fullScope(), now });
  expect(decisions.length + work.length).toBeLessThanOrEqual(1);
  const what = decisions[0]?.kind ?? (work.length > 0 ? 'place' : 'nothing');
  return { what, because: decisions[0]?.because.code, due: due.map(({ at }) => at) };
}

const soon = builtAt + 1_000;
const pendingEnd = builtAt + defaults.taskPendingExpiryMs;

describe('a PENDING task', () => {
  test('[diego 29] is queued for placement', () => {
    expect(verdict(buildTask(), soon)).toEqual({ what: 'place', due: [pendingEnd] });
  });
  test('[diego 56] fails after 30 minutes without a start', () => {
    expect(verdict(buildTask(), pendingEnd - 1).what).toBe('place');
    expect(verdict(buildTask(), pendingEnd)).toMatchObject({
      what: 'failTask',
      because: 'task-expired',
    });
  });
  test('[diego 57] fails after 30 minutes even if it was assigned to a cell', () => {
    expect(verdict(buildTask({ cellId: 'a' }), pendingEnd).what).toBe('failTask');
  });
  test('stays assigned to an online cell until the claim deadline', () => {
    const startBy = builtAt + defaults.claimDeadlineMs;
    expect(verdict(buildTask({ cellId: 'a' }), soon)).toMatchObject({ what: 'nothing', due: [startBy] });
    expect(verdict(buildTask({ cellId: 'a' }), startBy)).toMatchObject({
      what: 'unassignTask',
      because: 'not-started',
    });
  });
  test('is unassigned if its cell is lost', () => {
    expect(verdict(buildTask({ cellId: 'lost' }), soon).what).toBe('unassignTask');
  });
});

describe('a RUNNING task', () => {
  test('on an online cell is left alone, however long it runs', () => {
    const task = buildTask({ state: 'RUNNING', cellId: 'a', attempt: 'x' });
    expect(verdict(task, pendingEnd * 2)).toEqual({ what: 'nothing', due: [] });
  });
  test('that reaches its time limit names the step that its cell reported', () => {
    const task = buildTask({
      state: 'RUNNING',
      cellId: 'a',
      attempt: 'x',
      startedAt: builtAt,
      timeLimitMs: 30_000,
    });
    const steps = [{ instanceGuid: 'x' as InstanceGuid, step: 'step 2 (upload of /out)' }];
    const state = buildState({ tasks: [task], cells: [buildCell('a', { steps })] });
    const { decisions } = converge({ state, scope: fullScope(), now: builtAt + 30_000 });
    expect(decisions.map(({ because }) => moveText(because))).toEqual([
      'it reached its time limit, last seen at step 2 (upload of /out)',
    ]);
  });
  test('is not failed for its time limit until a newly started cell has had time to report', () => {
    const [startedAt, now] = [builtAt, builtAt + 600_000];
    const task = buildTask({ state: 'RUNNING', cellId: 'a', attempt: 'x', startedAt, timeLimitMs: 30_000 });
    const state = buildState({ tasks: [task], cells: [buildCell('a', { registeredAt: now })] });
    const kindsAt = (at: number) =>
      converge({ state, scope: fullScope(), now: at }).decisions.map(({ kind }) => kind);
    expect([kindsAt(now), kindsAt(now + 15_000)]).toEqual([[], ['failTask']]);
  });
  test('[diego 54] on a lost cell fails and is never run again', () => {
    const task = buildTask({ state: 'RUNNING', cellId: 'lost', attempt: 'x' });
    expect(verdict(task, soon)).toMatchObject({
      what: 'failTask',
      because: 'task-lost',
    });
  });
});

describe('a finished task', () => {
  const completed = buildTask({ state: 'COMPLETED', firstCompletedAt: builtAt, cellId: 'a' });
  const keptUntil = builtAt + defaults.taskKeptMs;
  test('[diego 58, 66] is kept for 120 seconds after its first completion, then deleted', () => {
    expect(verdict(completed, keptUntil - 1)).toEqual({ what: 'nothing', due: [keptUntil] });
    expect(verdict(completed, keptUntil).what).toBe('deleteTask');
  });
  test('is retained for a week if it failed', () => {
    const failed: Task = { ...completed, failed: true };
    const failureUntil = builtAt + defaults.failedTaskKeptMs;
    expect(verdict(failed, keptUntil)).toEqual({ what: 'nothing', due: [failureUntil] });
    expect(verdict(failed, failureUntil).what).toBe('deleteTask');
  });
  test('is deleted, oldest first, if too many have failed', () => {
    const count = defaults.failedTasksMax + 2;
    const tasks = Array.from({ length: count }, (_, at) =>
      buildTask({ guid: `t${at}`, state: 'COMPLETED', failed: true, firstCompletedAt: builtAt + at }),
    );
    const deleted = (now: number) =>
      converge({ state: buildState({ tasks }), scope: fullScope(), now }).decisions.map((decision) =>
        'task' in decision ? decision.task.value.guid : decision.kind,
      );
    expect(deleted(keptUntil)).toEqual(['t0']);
    expect(deleted(keptUntil + count)).toEqual(['t0', 't1']);
  });
  test('[diego 59] is deleted if it is stuck in RESOLVING', () => {
    const resolving: Task = { ...completed, state: 'RESOLVING' };
    const stuckAt = builtAt + defaults.taskResolvingMs;
    expect(verdict(resolving, stuckAt - 1)).toEqual({ what: 'nothing', due: [stuckAt] });
    expect(verdict(resolving, stuckAt).what).toBe('deleteTask');
  });
});

test('[diego 60] a task that cannot be read is left alone (unlike Diego, which deletes it)', () => {
  const state = buildState({ raw: { '/skep/v1/task/job': '{broken' } });
  expect(converge({ state, scope: fullScope(), now: soon }).decisions).toEqual([]);
});
