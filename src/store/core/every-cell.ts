/** Queries about LRPs that run one instance on every eligible cell, shared by the API and the brain. */

import { SkepError } from '../../base/core/errors.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { CellId } from '../../model/ids.ts';
import type { ClusterState } from './state.ts';

/** Counts the instances and tasks that must move if the cell is lost. `everyCell` instances wait for it instead. */
export function movableWork(state: ClusterState, cellId: CellId): number {
  let count = state.tasksByCell.get(cellId)?.size ?? 0;
  for (const { guid } of state.claimsByCell.get(cellId)?.values() ?? []) {
    if (!state.everyCellLrps.has(guid)) count += 1;
  }
  return count;
}

/** Throws `InvalidRequest` for an `everyCell` LRP, which cannot be scaled. */
export function refuseScaling({ guid, everyCell }: Pick<DesiredLrp, 'guid' | 'everyCell'>): void {
  if (everyCell !== true) return;
  const message = `${guid} runs one instance on every eligible host, so it cannot be scaled`;
  throw new SkepError('InvalidRequest', message, {
    field: 'instances',
    hint: `use placement tags to select the hosts. To set a fixed instance count: skep update ${guid} --no-every-cell -n N`,
  });
}
