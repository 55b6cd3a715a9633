/**
 * Decides the next action for one task. Tasks run at most once, so losing the cell fails a started task and reschedules
 * one that has not started.
 */

import { stepOn } from '../../model/cell.ts';
import { defaults } from '../../model/defaults.ts';
import type { CellId, Millis } from '../../model/ids.ts';
import type { MoveCause, MoveCode } from '../../model/move-cause.ts';
import { isKeptFailure, type Task } from '../../model/task.ts';
import { awaitsCallback } from '../../model/task-callback.ts';
import { volumesOf } from '../../model/volume-use.ts';
import type { Versioned } from '../../store/core/versioned.ts';
import { isLost } from './cell-watch.ts';
import type { ConvergeContext } from './converge-lrp.ts';
import type { TaskDecision } from './decision.ts';
import { cutShort, drainOf } from './drain.ts';
import { whyNotOn } from './volumes/converge-volumes.ts';

export interface TaskConvergence {
  readonly decision?: TaskDecision | undefined;
  /** Whether the task is PENDING and needs to be placed. */
  readonly pending: boolean;
  /** The next time that this needs to be checked. */
  readonly dueAt?: Millis | undefined;
}

export function convergeTask(context: ConvergeContext, task: Versioned<Task>): TaskConvergence {
  const { now } = context;
  // The callback loop deletes this task.
  if (awaitsCallback(task.value)) return { pending: false };
  switch (task.value.state) {
    case 'PENDING':
      return pending(context, task);
    case 'RUNNING':
      return withinLimit(context, task, running(context, task));
    case 'COMPLETED': {
      if (task.value.schedule !== undefined) return { pending: false };
      // An interactive task has no log to keep.
      const isKept = isKeptFailure(task.value) && !task.value.interactive;
      const keptMs = isKept ? defaults.failedTaskKeptMs : defaults.taskKeptMs;
      return deleteAt(task, endOf(task.value) + keptMs, now, 'task-kept');
    }
    case 'RESOLVING': {
      const stuckAt = task.value.updatedAt + defaults.taskResolvingMs;
      return deleteAt(task, stuckAt, now, 'task-unresolved');
    }
  }
}

const endOf = ({ firstCompletedAt, updatedAt }: Task): Millis => firstCompletedAt ?? updatedAt;

/**
 * Deletes failed tasks beyond the latest 1,000. Each is retained for two minutes so that waiting clients see its
 * result.
 */
export function surplusFailures({ state, now }: Pick<ConvergeContext, 'state' | 'now'>): TaskDecision[] {
  const { tasksFailed } = state.counts;
  const surplus = tasksFailed.size - defaults.failedTasksMax;
  if (surplus <= 0) return [];

  const failed = [...tasksFailed].flatMap((guid) => state.tasks.get(guid) ?? []);
  const ends = Float64Array.from(failed, ({ value }) => endOf(value)).sort();
  const newest = ends[surplus] ?? 0;

  return failed.flatMap((task): TaskDecision[] => {
    const isOver = endOf(task.value) < newest && now - endOf(task.value) >= defaults.taskKeptMs;
    return isOver ? [{ kind: 'deleteTask', task, because: { code: 'task-kept' } }] : [];
  });
}

function pending({ state, now }: ConvergeContext, task: Versioned<Task>): TaskConvergence {
  const { cellId, createdAt, updatedAt } = task.value;
  const expiresAt = createdAt + defaults.taskPendingExpiryMs;
  if (expiresAt <= now) return { decision: fail(task, 'task-expired'), pending: false };
  if (task.value.inside !== undefined) return pendingInside(state, task, expiresAt);
  if (cellId === undefined) return { pending: true, dueAt: expiresAt };

  const elsewhere = (because: MoveCause, lostCell?: CellId): TaskConvergence => ({
    decision: { kind: 'unassignTask', task, because, lostCell },
    pending: false,
    dueAt: expiresAt,
  });
  if (isLost(state, cellId)) return elsewhere({ code: 'task-cell-lost', cellId }, cellId);
  if (drainOf(state, cellId) !== undefined) return elsewhere({ code: 'task-cell-drained', cellId });

  const closed = task.value.mounts && whyNotOn(state, volumesOf(task.value), cellId);
  if (closed !== undefined) return elsewhere(closed);
  const startBy = updatedAt + defaults.claimDeadlineMs;
  if (startBy > now) return { pending: false, dueAt: Math.min(expiresAt, startBy) };
  const minutes = Math.round(defaults.claimDeadlineMs / 60_000);
  return elsewhere({ code: 'not-started', cellId, minutes });
}

/** A task that runs inside an instance cannot move to another cell. */
function pendingInside(
  state: ConvergeContext['state'],
  task: Versioned<Task>,
  dueAt: Millis,
): TaskConvergence {
  const { cellId } = task.value;
  if (!isLost(state, cellId)) return { pending: false, dueAt };
  return { decision: { ...fail(task, 'task-cell-lost'), lostCell: cellId }, pending: false };
}

/** Cells enforce the time limit for commands inside an instance, and get this long to report the output. */
const cellFirstMs = 60_000;
/** A leader that checks later than this has been waiting for the cell, or was down itself. */
const onTimeMs = 5_000;
/** Time for a cell to send its reports after it or the leader has started. */
const reportsMs = 15_000;

/**
 * Gives the cell time to report first, because the task may have finished in time while the cell could not report it.
 */
function judgedAt({ state, now }: ConvergeContext, { cellId, inside }: Task, limitAt: Millis): Millis {
  const waits = inside !== undefined || isLost(state, cellId) || now - limitAt > onTimeMs;
  const starts = [state.leader?.value.since, cellId && state.cells.get(cellId)?.value.registeredAt];
  // The clock of a cell may be ahead.
  const reported = starts.map((at) => (typeof at === 'number' && at <= now ? at + reportsMs : 0));
  return Math.max(limitAt + (waits ? cellFirstMs : 0), ...reported);
}

function withinLimit(
  context: ConvergeContext,
  task: Versioned<Task>,
  verdict: TaskConvergence,
): TaskConvergence {
  const { state, now } = context;
  const { startedAt, timeLimitMs } = task.value;
  if (startedAt === undefined || timeLimitMs === undefined || verdict.decision !== undefined) return verdict;
  const endsAt = judgedAt(context, task.value, startedAt + timeLimitMs);
  if (endsAt > now) return { pending: false, dueAt: Math.min(endsAt, verdict.dueAt ?? endsAt) };
  const step = stepOn(state.cells, task.value.cellId, task.value.attempt);
  return { decision: fail(task, 'task-limit', step), pending: false };
}

/** A running task is never moved. It runs until it finishes or its cell's drain deadline passes. */
function running({ state, now, paused }: ConvergeContext, task: Versioned<Task>): TaskConvergence {
  const { cellId } = task.value;
  if (isLost(state, cellId)) {
    // The cell may come back, and the task may still run there.
    if (cellId !== undefined && paused.has(cellId)) return { pending: false };
    const dueAt = givenUpAt(state, task.value, now);
    return dueAt > now ? { pending: false, dueAt } : { decision: lost(task), pending: false };
  }

  const drain = drainOf(state, cellId);
  if (drain === undefined || cellId === undefined) return { pending: false };
  if (cutShort(drain, cellId, now) === undefined) return { pending: false, dueAt: drain.deadlineAt };
  return { decision: fail(task, 'task-drained'), pending: false };
}

/** How long a run waits for its lost cell: enough for an agent to restart on a busy host. */
const runPatienceMs = 60_000;

/**
 * Tasks are never replaced, so wait for the cell. Interactive tasks and those inside an instance end with their agent,
 * and fail immediately.
 */
function givenUpAt(
  { roster }: ConvergeContext['state'],
  { cellId, interactive, inside }: Task,
  now: Millis,
): Millis {
  const member = cellId && roster?.value.cells[cellId];
  if (interactive === true || inside !== undefined || !member || member.settled === true) return now;
  // The roster may note the loss only after this pass.
  return member.lostAt === undefined ? now + 1_000 : member.lostAt + runPatienceMs;
}

function fail(task: Versioned<Task>, code: MoveCode, detail?: string): TaskDecision {
  return {
    kind: 'failTask',
    task,
    because: { code, cellId: task.value.cellId, ...(detail && { said: detail }) },
  };
}

function lost(task: Versioned<Task>): TaskDecision {
  return { ...fail(task, 'task-lost'), lostCell: task.value.cellId };
}

function deleteAt(task: Versioned<Task>, dueAt: Millis, now: Millis, code: MoveCode): TaskConvergence {
  if (dueAt > now) return { pending: false, dueAt };
  return { decision: { kind: 'deleteTask', task, because: { code } }, pending: false };
}
