/** Finds a pre-update command that is still running. */

import { SkepError } from '../../base/core/errors.ts';
import type { Rollout } from '../../model/rollout.ts';
import type { ClusterState } from './state.ts';

/**
 * Returns the current update's unfinished pre-update command. A superseding update must wait for it, and may not start
 * a second one.
 */
export function unfinishedTask(
  { tasks }: ClusterState,
  running: Rollout | undefined,
  hasOwn: boolean,
): NonNullable<Rollout['change']>['before'] {
  const before = running?.change?.before;
  const state = before === undefined ? undefined : tasks.get(before.task)?.value.state;
  if (before?.isDone === true || (state !== 'PENDING' && state !== 'RUNNING')) return undefined;
  if (!hasOwn) return before;
  const message = `the pre-update command of the current update has not finished: task ${before?.task}`;
  throw new SkepError('ResourceConflict', message, {
    field: 'before',
    hint: `wait for the task to finish, or cancel it: skep task cancel ${before?.task}`,
  });
}
