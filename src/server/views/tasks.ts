/** The list of tasks. */

import { taskListState } from '../../model/display-state.ts';
import type { TaskGuid } from '../../model/ids.ts';
import type { Task } from '../../model/task.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { taskReason } from '../../wording/descriptions/task-status.ts';
import { taskHealth } from '../../wording/workloads/row-health.ts';
import { tasksTouched } from '../images/pulls.ts';
import { healthValues, rowFacts, type SourceContext } from './health.ts';
import { clipText, isInScope, noLabels, usedValues, type ViewSource } from './source.ts';

const taskOf = (state: ClusterState, guid: string): Task | undefined =>
  state.tasks.get(guid as TaskGuid)?.value;

function resultOf({ result, exitCode }: Task): string {
  if (result !== undefined && result !== '') return result;
  return exitCode === undefined ? '' : `exit ${exitCode}`;
}

export const tasksSource = (context: SourceContext): ViewSource => ({
  keyColumn: 'task',
  scopes: ['guid', 'cell', 'domain'],
  keys: (state, { guid }) => (guid === undefined ? state.tasks.keys() : [guid]),
  touched: tasksTouched,
  estimate: (state) => state.tasks.size,
  stateOf(state, guid, scope) {
    const task = taskOf(state, guid);
    return task === undefined || !isInScope(task, scope) ? undefined : taskListState(task);
  },
  healthOf(state, guid) {
    const task = taskOf(state, guid);
    return task && taskHealth(task, rowFacts(state, context)).health;
  },
  values(state, guid) {
    const task = taskOf(state, guid);
    if (task === undefined) return undefined;
    return {
      task: guid,
      state: taskListState(task),
      result: clipText(resultOf(task)),
      cell: task.cellId ?? '',
      memoryMb: task.memoryMb,
      image: clipText(task.image),
      reason: clipText(taskReason(task)),
      domain: task.domain,
      since: task.createdAt,
      ...usedValues(context.figures.of(task.cellId, task.attempt)),
      ...healthValues(taskHealth(task, rowFacts(state, context))),
    };
  },
  *measured(state, guid) {
    const { cellId, attempt } = taskOf(state, guid) ?? {};
    if (cellId !== undefined && attempt !== undefined) yield { cellId, instanceGuid: attempt };
  },
  *showing(state, cellId, containers) {
    const attempts = new Set(containers);
    for (const guid of state.tasksByCell.get(cellId) ?? []) {
      if (attempts.has(taskOf(state, guid)?.attempt ?? '')) yield guid;
    }
  },
  labels: (state, guid) => taskOf(state, guid)?.labels ?? noLabels,
});
