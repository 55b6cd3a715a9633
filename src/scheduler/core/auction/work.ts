/** Instances and tasks that need a place, as the auction sees them. */

import type { LrpWork, TaskWork } from '../../../model/auction.ts';
import { cellOfIndex, type DesiredLrp } from '../../../model/desired-lrp.ts';
import type { CellId, TaskGuid } from '../../../model/ids.ts';
import { needsOf } from '../../../model/needs.ts';
import { type Limited, type Resources, reservedDiskMb, reservedMb } from '../../../model/resources.ts';
import { rootNeedsOf } from '../../../model/rootless.ts';
import type { Task } from '../../../model/task.ts';

const noPorts: readonly number[] = [];

/**
 * An index of an LRP that needs a place. `home` is the cell in its record, and counts only if the LRP is sticky. With one
 * instance on every cell, the LRP says which cell it is.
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

/** What an instance or a task takes from a cell. Sidecars take no slot. A limit of 0 reserves nothing. */
export function resourcesOf(limits: Limited): Resources {
  return { memoryMb: reservedMb(limits), diskMb: reservedDiskMb(limits), containers: 1 };
}
