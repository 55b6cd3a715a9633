/**
 * The pre-update command. Nothing is replaced until it finishes. The brain cancels it if it times out or its update is
 * abandoned.
 */
import { defaults } from '../../../model/defaults.ts';
import type { DesiredLrp } from '../../../model/desired-lrp.ts';
import type { Millis } from '../../../model/ids.ts';
import type { MoveCause } from '../../../model/move-cause.ts';
import type { Rollout, RolloutChange, RolloutProblem } from '../../../model/rollout.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import type { DecisionOf } from '../decision.ts';
import { problemOf } from './turn-progress.ts';

interface CommandVerdict {
  readonly decision?: DecisionOf<'failTask'>;
  /** When the command times out. */
  readonly dueAt?: Millis;
}

/** Limits running time only. Waiting for a cell is already limited, as for every task. */
const limitOf = ({ timeoutMs }: Rollout): Millis => Math.max(defaults.updateBeforeMs, timeoutMs);

/** @param desired undefined when the LRP is gone */
export function stepCommand(
  state: ClusterState,
  rollout: Rollout,
  desired: DesiredLrp | undefined,
  now: Millis,
): CommandVerdict {
  const before = rollout.change?.before;
  if (before === undefined || before.isDone === true || rollout.ended !== undefined) return {};
  const task = state.tasks.get(before.task);
  if (task === undefined || (task.value.state !== 'PENDING' && task.value.state !== 'RUNNING')) return {};

  const cancelled = (because: MoveCause): CommandVerdict => ({
    decision: { kind: 'failTask', task, because },
  });
  if (desired === undefined || desired.removedAt !== undefined) return cancelled({ code: 'removed' });

  const back = rollout.change?.back;
  if (back?.by !== undefined) return cancelled({ code: 'asked', by: back.by });
  const { startedAt } = task.value;
  if (startedAt === undefined) return {};

  const limitMs = limitOf(rollout);
  const dueAt = startedAt + limitMs;
  return dueAt > now ? { dueAt } : cancelled({ code: 'task-late', minutes: Math.round(limitMs / 60_000) });
}

type Prepared =
  | { readonly kind: 'waits' }
  | { readonly kind: 'done'; readonly change: RolloutChange }
  | { readonly kind: 'failed'; readonly problem: RolloutProblem };

/** Returns the command's progress, or undefined if there is none or the update need not wait for it. */
export function commandOf(state: ClusterState, { change }: Rollout): Prepared | undefined {
  const before = change?.before;
  if (change === undefined || before === undefined || before.isDone === true || change.back !== undefined) {
    return undefined;
  }

  const failed = (text: string): Prepared => ({ kind: 'failed', problem: problemOf('before', text) });
  const task = state.tasks.get(before.task)?.value;
  if (task === undefined) {
    return failed(`the pre-update task ${before.task} was deleted before it finished`);
  }
  if (task.state !== 'COMPLETED' && task.state !== 'RESOLVING') return { kind: 'waits' };
  if (!task.failed) return { kind: 'done', change: { ...change, before: { ...before, isDone: true } } };
  const why = task.failureReason ?? 'reason unknown';
  return failed(`the pre-update command failed: ${why}. To see its output: skep task logs ${before.task}`);
}
