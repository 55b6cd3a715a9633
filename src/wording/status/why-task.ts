/** Explains a task's state and suggests a next step. */

import { atText, sinceText } from '../../api/moments.ts';
import { type CellPresence, pullOn, stepOn } from '../../model/cell.ts';
import { neverRan } from '../../model/crash-cause.ts';
import { defaults } from '../../model/defaults.ts';
import type { CellId } from '../../model/ids.ts';
import { lastCrash } from '../../model/old-reason.ts';
import type { Task } from '../../model/task.ts';
import { awaitsCallback, callbackProblem } from '../../model/task-callback.ts';
import { lastCrashText } from '../workloads/crash-text.ts';
import { type Explanation, explainRefusal } from './why-instance.ts';

interface Surroundings {
  readonly cells: ReadonlyMap<CellId, { readonly value: CellPresence }>;
  readonly leader: unknown;
}

export function explainTask(state: Surroundings, task: Task): Explanation {
  switch (task.state) {
    case 'PENDING':
      return explainPending(state, task);
    case 'RUNNING': {
      const progress = pullOn(state.cells, task.cellId, task.image);
      if (progress !== undefined)
        return { summary: `is on ${task.cellId}, which is pulling image ${task.image} (${progress})` };
      const lost = task.cellId !== undefined && !state.cells.has(task.cellId);
      const where = `has been running on ${task.cellId} ${sinceText(task.startedAt ?? task.updatedAt)}`;
      const step = stepOn(state.cells, task.cellId, task.attempt);
      if (step !== undefined) return { summary: `${where}; current step: ${step}` };
      return { summary: lost ? `${where}, but the host is not responding` : where };
    }
    case 'COMPLETED':
    case 'RESOLVING': {
      const ended = explainEnded(task);
      const callback =
        callbackProblem(task) ?? (awaitsCallback(task) ? 'its callback is being sent' : undefined);
      return callback === undefined ? ended : { ...ended, summary: `${ended.summary}; ${callback}` };
    }
  }
}

function explainPending(state: Surroundings, task: Task): Explanation {
  const since = sinceText(task.createdAt);
  const rejected =
    task.rejectionCount === 0
      ? ''
      : `; ${task.rejectionCount} of ${defaults.taskMaxRejections} start attempts failed, last error: ${task.rejectionReason ?? 'unknown reason'}`;
  if (task.cellId !== undefined) {
    return {
      summary: `is assigned to ${task.cellId}, which has not started it yet (waiting ${since})${rejected}`,
    };
  }
  if (task.placementError !== undefined) {
    const { summary, hint } = explainRefusal(task.placementError);
    return { summary: `has been unschedulable ${since}: ${summary}${rejected}`, ...(hint && { hint }) };
  }
  if (state.leader !== undefined) return { summary: `has been waiting to be scheduled ${since}${rejected}` };
  return {
    summary: `has been waiting to be scheduled ${since}${rejected}; the cluster has no leader, so nothing can be scheduled`,
    hint: 'check that the servers have quorum: skep status',
  };
}

function explainEnded(task: Task): Explanation {
  const when = atText(task.firstCompletedAt ?? task.updatedAt);
  const where = task.cellId === undefined ? '' : ` on ${task.cellId}`;
  if (!task.failed) return { summary: `completed${where} ${when}` };
  const { attempt, crashCause, failureReason: crashReason } = task;
  const hasRun = attempt !== undefined && !neverRan(lastCrash({ crashCause, crashReason }));
  return {
    summary: `failed${where} ${when}: ${lastCrashText({ crashCause, crashReason })}`,
    ...(hasRun ? { hint: `view its logs: skep task logs ${task.guid}` } : {}),
  };
}
