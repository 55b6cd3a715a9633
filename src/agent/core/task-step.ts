/**
 * Decides the next step for one attempt at a task, and what to report. A task runs at most once. So a container is
 * created only after the servers have granted `startTask` to this attempt, and only by the process that began the
 * attempt.
 */

import type { CellRequestParams } from '../../api/cells/cell-protocol.ts';
import type { CrashCause } from '../../model/crash-cause.ts';
import { defaults } from '../../model/defaults.ts';
import type { Millis } from '../../model/ids.ts';
import { startFailure } from '../../model/start-failure.ts';
import { hasSteps } from '../../model/step-tree.ts';
import type { Task, TaskOutcome } from '../../model/task.ts';
import type { Container } from './container.ts';
import { restartedText, wasRestarted } from './restarted.ts';

/** The cell's view of one task attempt. */
export interface TaskView {
  readonly guid: string;
  readonly attempt: string;
  /** This process began the attempt. Otherwise it was found in a record or a container. */
  readonly own: boolean;
  /** Undefined if the task is not, or no longer, assigned to this cell. */
  readonly assigned: Task | undefined;
  /** The servers have stored PENDING → RUNNING for this attempt. */
  readonly granted: boolean;
  /** The servers refused the attempt. Its container must never be created. */
  readonly refused: boolean;
  readonly container: Container | undefined;
  /** The engine has listed its containers since the cell first heard of this attempt. */
  readonly looked: boolean;
  /** Set once this agent starts creating the container, so that it never does so twice. */
  readonly launched: boolean;
  /** The engine was asked to start the container. From then on the task may have run. */
  readonly started: boolean;
  /** The engine's error, if it did not confirm the start. */
  readonly startError?: string | undefined;
  readonly outcome: TaskOutcome | undefined;
  /** Why the task failed before its process started. It can then be retried on another cell. */
  readonly rejection: string | undefined;
  /** The structured form of `rejection`. */
  readonly crashCause?: CrashCause | undefined;
  /** The servers know the result. */
  readonly recorded: boolean;
  /** A quorum confirmed that the attempt does not belong to this cell. */
  readonly foreign: boolean;
  /** The task has ended but the servers retain its record, so its container is kept for its log. */
  readonly isKept: boolean;
  /** The container as it was when this agent started running its steps. */
  readonly followed?: Container | undefined;
  /** The task is interactive and its client has disconnected. */
  readonly isLeft?: boolean | undefined;
}

export type TaskStep =
  | { readonly kind: 'discover' }
  | { readonly kind: 'launch' }
  | { readonly kind: 'fail'; readonly reason: string }
  /** The process never started here, so the task can be retried on another cell. */
  | { readonly kind: 'reject'; readonly reason: string }
  /** Begin or continue the tree of steps. */
  | { readonly kind: 'follow'; readonly container: Container; readonly task: Task }
  /** The process has ended, so its result can be read. */
  | { readonly kind: 'finish'; readonly container: Container }
  | {
      readonly kind: 'stop';
      readonly containerId: string;
      readonly graceMs: number;
      readonly because: string;
    }
  | { readonly kind: 'remove'; readonly container: Container }
  | { readonly kind: 'confirm' }
  | { readonly kind: 'forget' }
  | { readonly kind: 'none'; readonly waitMs?: number | undefined };

const none: TaskStep = { kind: 'none' };
const unstarted: TaskStep = {
  kind: 'reject',
  reason: startFailure('create', 'lost the connection to the container engine'),
};

export const leftReason = 'its client disconnected';
/** Short, because a shell ignores SIGTERM and can no longer receive input. */
const leftGraceMs = 2_000;

/** The connection of a client does not outlive the agent. */
export const hasLostClient = ({ assigned, own, isLeft }: TaskView): boolean =>
  assigned?.interactive === true && (!own || isLeft === true);

/** @param now wall-clock time, to compare with the engine's exit times */
export function nextTaskStep(seen: TaskView, now: Millis): TaskStep {
  if (seen.assigned === undefined || seen.recorded || seen.refused) return nextUnassigned(seen, now);
  if (seen.outcome !== undefined || seen.rejection !== undefined) return none;
  const { container } = seen;
  if (container === undefined) return nextWithoutContainer(seen);
  switch (container.state) {
    case 'created':
      if (!seen.own) return { kind: 'fail', reason: 'agent restarted before the task started' };
      if (!seen.started) return unstarted;
      return { kind: 'fail', reason: startFailure('run', seen.startError ?? 'reason unknown') };
    case 'running':
      if (seen.followed !== undefined && wasRestarted(seen.followed, container))
        return { kind: 'stop', containerId: container.id, graceMs: leftGraceMs, because: restartedText };
      if (!hasLostClient(seen))
        return hasSteps(seen.assigned) && seen.followed === undefined
          ? { kind: 'follow', container, task: seen.assigned }
          : none;
      return { kind: 'stop', containerId: container.id, graceMs: leftGraceMs, because: leftReason };
    case 'exited':
      return { kind: 'finish', container };
  }
}

function nextWithoutContainer(seen: TaskView): TaskStep {
  if (seen.own && !seen.granted) return none;
  if (seen.own && !seen.launched)
    return hasLostClient(seen) ? { kind: 'fail', reason: leftReason } : { kind: 'launch' };
  if (!seen.looked) return { kind: 'discover' };
  if (seen.own && !seen.started) return unstarted;
  return { kind: 'fail', reason: 'task container does not exist' };
}

/** Handles a task that was cancelled, failed elsewhere or finished. Its container is kept for a while for its logs. */
function nextUnassigned(seen: TaskView, now: Millis): TaskStep {
  const { container } = seen;
  if (container === undefined) return seen.assigned === undefined ? { kind: 'forget' } : none;
  if (!seen.foreign && !seen.recorded && !seen.refused) return { kind: 'confirm' };
  if (container.state === 'exited') {
    if (seen.isKept) return none;
    const leftMs = (container.finishedAt ?? 0) + defaults.taskKeptMs - now;
    return leftMs > 0 ? { kind: 'none', waitMs: leftMs } : { kind: 'remove', container };
  }
  if (container.state === 'created') return { kind: 'remove', container };
  const because = 'the task is no longer assigned to this host';
  return { kind: 'stop', containerId: container.id, graceMs: defaults.stopGraceMs, because };
}

export type TaskReport =
  | { readonly method: 'startTask'; readonly params: CellRequestParams<'startTask'> }
  | { readonly method: 'completeTask'; readonly params: CellRequestParams<'completeTask'> }
  | { readonly method: 'rejectTask'; readonly params: CellRequestParams<'rejectTask'> };

/** The next report, if one is due. */
export function dueTaskReport(seen: TaskView): TaskReport | undefined {
  const { assigned, attempt, outcome, rejection } = seen;
  if (assigned === undefined || seen.recorded || seen.refused) return undefined;
  const { guid } = assigned;
  // Fail instead of rescheduling: the client already has the error and would not follow the task to another cell.
  if (rejection !== undefined && assigned.interactive === true) {
    const failure = { failed: true, failureReason: rejection, crashCause: seen.crashCause };
    return { method: 'completeTask', params: { guid, ...failure } };
  }
  if (rejection !== undefined)
    return {
      method: 'rejectTask',
      params: { guid, attempt, reason: rejection, crashCause: seen.crashCause },
    };
  if (outcome !== undefined) return { method: 'completeTask', params: { guid, ...outcome } };
  if (!seen.own || seen.granted) return undefined;
  return { method: 'startTask', params: { guid, attempt } };
}
