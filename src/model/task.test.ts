import { describe, expect, it } from 'vitest';
import type { CellId } from './ids.ts';
import {
  assignTask,
  cancelReason,
  completeTask,
  desireTask,
  failTask,
  noteTaskRefusal,
  rejectTask,
  resolveTask,
  startTask,
  type Task,
  type TaskMove,
  taskSchema,
  taskSpecSchema,
} from './task.ts';

const a = 'cell-a' as CellId;
const b = 'cell-b' as CellId;
const next = (move: TaskMove): Task => {
  if (!move.ok) throw new Error(move.message);
  return move.next;
};
const outcome = (move: TaskMove): string => {
  if (!move.ok) return move.refusal;
  return move.changed ? move.next.state : 'unchanged';
};

const pending = desireTask(taskSpecSchema.parse({ guid: 't', image: 'busybox' }), 1);
const assigned = next(assignTask(pending, a, 2));
const running = next(startTask(assigned, a, 'try-1', 3));
const completed = next(completeTask(running, a, { failed: false, exitCode: 0, result: 'ok' }, 4));
const resolving = next(resolveTask(completed, 5));

describe('task state transitions', () => {
  it.each([
    ['a PENDING task can be assigned to a cell', assignTask(pending, a, 9), 'PENDING'],
    ['a task cannot be assigned to a second cell', assignTask(assigned, b, 9), 'InvalidStateTransition'],
    ['the assigned cell can start a task', startTask(assigned, a, 'try-1', 9), 'RUNNING'],
    [
      '[diego 25] a repeated start by the same attempt succeeds',
      startTask(running, a, 'try-1', 9),
      'unchanged',
    ],
    [
      'a start by another attempt on the same cell is rejected',
      startTask(running, a, 'try-2', 9),
      'InvalidStateTransition',
    ],
    [
      '[diego 25] a start by another cell is rejected',
      startTask(assigned, b, 'try-1', 9),
      'RunningOnDifferentCell',
    ],
    ['an unassigned task cannot start', startTask(pending, a, 'try-1', 9), 'RunningOnDifferentCell'],
    [
      '[diego 25] a COMPLETED task does not start',
      startTask(completed, a, 'try-1', 9),
      'InvalidStateTransition',
    ],
    ['the assigned cell can complete a task', completeTask(running, a, { failed: false }, 9), 'COMPLETED'],
    [
      '[diego 26] another cell cannot complete a task',
      completeTask(running, b, { failed: false }, 9),
      'RunningOnDifferentCell',
    ],
    [
      'a PENDING task cannot be completed',
      completeTask(assigned, a, { failed: false }, 9),
      'InvalidStateTransition',
    ],
    ['[diego 45] a PENDING task can be cancelled', failTask(pending, cancelReason, 9), 'COMPLETED'],
    [
      '[diego 46] a COMPLETED task cannot be cancelled',
      failTask(completed, cancelReason, 9),
      'InvalidStateTransition',
    ],
    [
      '[diego 46] a RESOLVING task cannot be cancelled',
      failTask(resolving, cancelReason, 9),
      'InvalidStateTransition',
    ],
    ['[diego 22] a RUNNING task cannot be resolved', resolveTask(running, 9), 'InvalidStateTransition'],
    ['COMPLETED → RESOLVING', resolveTask(completed, 9), 'RESOLVING'],
    ['a COMPLETED task cannot be rejected', rejectTask(completed, 'x', 9), 'InvalidStateTransition'],
  ])('%s', (_name, move, expected) => {
    expect(outcome(move)).toBe(expected);
  });

  it("[diego 42] cancelling completes the task immediately, with Diego's exact reason", () => {
    expect(next(failTask(running, cancelReason, 9))).toMatchObject({
      state: 'COMPLETED',
      failed: true,
      failureReason: 'task was cancelled',
      firstCompletedAt: 9,
    });
  });

  it('[diego 51] three rejections are retried, the fourth fails it with the reason', () => {
    let task = assigned;
    for (const count of [1, 2, 3]) {
      task = next(rejectTask({ ...task, cellId: a }, 'no room', 9));
      expect(task).toMatchObject({ state: 'PENDING', rejectionCount: count, rejectionReason: 'no room' });
      expect([task.cellId, task.attempt]).toEqual([undefined, undefined]);
    }
    expect(next(rejectTask(task, 'no room', 9))).toMatchObject({
      state: 'COMPLETED',
      failed: true,
      failureReason: 'no room',
    });
  });

  it('[diego 26] truncates a failure reason to 1 KiB', () => {
    expect(
      next(completeTask(running, a, { failed: true, failureReason: 'y'.repeat(2_000) }, 9)).failureReason,
    ).toHaveLength(1_024);
  });

  it('keeps a placement error until a cell is assigned, and ignores repeats', () => {
    const refusal = { message: 'insufficient resources: memory', cells: 2, counts: { memory: 2 } };
    const noted = next(noteTaskRefusal(pending, refusal, 9));
    expect(outcome(noteTaskRefusal(noted, { ...refusal }, 10))).toBe('unchanged');
    expect(next(assignTask(noted, a, 11)).placementError).toBeUndefined();
  });

  it('every transition produces a record that passes the schema', () => {
    for (const task of [pending, assigned, running, completed, resolving]) {
      expect(taskSchema.safeParse(task).success).toBe(true);
    }
  });
});
