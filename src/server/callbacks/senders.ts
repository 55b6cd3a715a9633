/** Which cells may send the callback of a task. */
import type { CellPresence } from '../../model/cell.ts';
import { cellLabels } from '../../model/cell-labels.ts';
import { meets, parseConstraint } from '../../model/constraint.ts';
import { isAllowed, rightsOf } from '../../model/container-rights.ts';
import { hostHas } from '../../model/host-features.ts';
import type { CellId } from '../../model/ids.ts';
import type { Task } from '../../model/task.ts';
import type { ClusterState } from '../../store/core/state.ts';

/**
 * Prefers the task's own cell, then those that its placement allows, then the rest, because an unplaceable task must
 * still report its failure. A cell reserved by a tag only sends for tasks with that tag.
 */
export function sendersOf({ cells, cellSpecs }: ClusterState, task: Task): CellId[] {
  const { tags, constraints = [] } = task.placement;
  const conditions = constraints.flatMap((text) => parseConstraint(text) ?? []);
  const rights = rightsOf({ privileged: false, networkMode: task.networkMode });
  const can = (cell: CellPresence): boolean =>
    cell.engine.ok &&
    hostHas(cell, 'stepTools') &&
    (task.service?.egress === undefined || hostHas(cell, 'serviceNetworking')) &&
    rights.every((right) => cell.allowed !== undefined && isAllowed(right, cell.allowed)) &&
    cell.requiredTags.every((tag) => tags.includes(tag));
  const rankOf = (cell: CellPresence): number => {
    if (cell.cellId === task.cellId) return 0;
    const labelled = { ...cell, labels: cellLabels(cell, cellSpecs.get(cell.cellId)?.value) };
    const hasTags = tags.every((tag) => cell.requiredTags.includes(tag) || cell.optionalTags.includes(tag));
    return hasTags && conditions.every((one) => meets(labelled, one)) ? 1 : 2;
  };
  return [...cells.values()]
    .flatMap(({ value }) => (can(value) ? { cellId: value.cellId, rank: rankOf(value) } : []))
    .sort((a, b) => a.rank - b.rank)
    .map(({ cellId }) => cellId);
}
