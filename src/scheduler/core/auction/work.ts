/** Converts pending instances and tasks into auction workloads. */

import type { LrpWork, TaskWork } from '../../../model/auction.ts';
import { cellOfIndex, type DesiredLrp } from '../../../model/desired-lrp.ts';
import type { CellId, TaskGuid } from '../../../model/ids.ts';
import { needsOf } from '../../../model/needs.ts';
import { type Limited, type Resources, reservedDiskMb, reservedMb } from '../../../model/resources.ts';
import { rootNeedsOf } from '../../../model/rootless.ts';
import type { Task } from '../../../model/task.ts';

const noPorts: readonly number[] = [];

/**
 * Builds the workload for an LRP index. `home` comes from its record and only applies to sticky LRPs. With `everyCell`,
 * the LRP determines the cell.
 */
export function lrpWork(desired: DesiredLrp, index: number, home?: CellId): LrpWork {
  const { guid, placement, priority, fixedPorts, generation } = desired;
  const ports = fixedPorts.length === 0 ? noPorts : fixedPorts.map(({ hostPort }) => hostPort);
  const resources = resourcesOf(desired);
  const work: LrpWork = {
    kind: 'lrp',
    guid,
    index,
    resources,
    rules: placement,
    needs: needsOf(desired),
    priority,
    fixedPorts: ports,
    ...(generation === 1 ? {} : { definition: generation }),
  };
  const own = cellOfIndex(desired, index);
  if (own !== undefined) return { ...work, home: own, isOnEveryCell: true };
  return placement.sticky && home !== undefined ? { ...work, home } : work;
}

export function taskWork(guid: TaskGuid, task: Task): TaskWork {
  return {
    kind: 'task',
    guid,
    resources: resourcesOf(task),
    rules: task.placement,
    needs: needsOf(task),
    rootNeeds: rootNeedsOf(task),
  };
}

/**
 * The resources that an instance or task reserves. Sidecars use no container slot, and a limit of 0 reserves nothing.
 */
export function resourcesOf(limits: Limited): Resources {
  return { memoryMb: reservedMb(limits), diskMb: reservedDiskMb(limits), containers: 1 };
}
