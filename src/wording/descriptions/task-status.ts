/** A task's state and the reason for it. Kept apart from its description, so that lists do not load zod. */

import type { TaskView } from '../../api/workloads/row-shapes.ts';
import { pullingWords } from '../../base/core/words.ts';
import { refusalText } from '../../model/refusal-text.ts';
import type { Task } from '../../model/task.ts';
import { callbackProblem } from '../../model/task-callback.ts';
import { taskFailureText } from '../workloads/crash-text.ts';

/** The state in one lower-case word. */
export function taskState(task: Task): string {
  if (task.state === 'COMPLETED' || task.state === 'RESOLVING') return task.failed ? 'failed' : 'completed';
  return task.state.toLowerCase();
}

/** Explains why the task failed or is not running yet. */
export function taskReason(task: TaskView): string {
  const callback = callbackProblem(task);
  if (task.failed) return taskFailureText(task) + (callback === undefined ? '' : `; ${callback}`);
  if (callback !== undefined) return callback;
  if (task.state !== 'PENDING') return task.step ?? pullingWords(task.pulling);
  return task.placementError ? refusalText(task.placementError) : (task.rejectionReason ?? '');
}
