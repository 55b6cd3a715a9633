/**
 * Merges all servers' messages into what this cell must run. Each server sends a full list, then deltas. The highest
 * store revision wins, unless the store was restored.
 */

import type { AssignedLrp, Assignments } from '../../api/cells/cell-protocol.ts';
import type { AssignedVolumes } from '../../api/volumes/volume-protocol.ts';
import type { Task } from '../../model/task.ts';

interface View {
  /** The time of the last store restore, which resets revisions, or 0 if there was none. */
  readonly restoredAt: number;
  /** -1 until the first full message. Until then, nothing may be stopped. */
  readonly revision: number;
  /** The assigned instances, keyed by instance guid. */
  readonly lrps: ReadonlyMap<string, AssignedLrp>;
  /** The assigned tasks, keyed by name. */
  readonly tasks: ReadonlyMap<string, Task>;
  readonly volumes: AssignedVolumes;
}

export interface Assigned extends View {
  /** Each server's view, by address. */
  readonly views: ReadonlyMap<string, View>;
}

export const nothingKnown: Assigned = {
  restoredAt: 0,
  revision: -1,
  lrps: new Map(),
  tasks: new Map(),
  volumes: { records: [], discards: [] },
  views: new Map(),
};

/** Applies one assignments message. Returns the same object if nothing changed. */
export function foldAssignments(before: Assigned, server: string, message: Assignments): Assigned {
  const told = before.views.get(server);
  if (told === undefined && !message.full) return before;
  const view = foldView(message.full ? undefined : told, message);
  const views = new Map(before.views).set(server, view);
  return isOlder(view, before) ? { ...before, views } : { ...view, views };
}

function isOlder(view: View, than: View): boolean {
  if (view.restoredAt === than.restoredAt) return view.revision < than.revision;
  return view.restoredAt < than.restoredAt;
}

function foldView(before: View | undefined, message: Assignments): View {
  const lrps = new Map(before?.lrps);
  const tasks = new Map(before?.tasks);
  for (const gone of message.gone) {
    lrps.delete(gone);
    tasks.delete(gone);
  }
  for (const lrp of message.lrps) {
    if (lrp.actual.instanceGuid !== undefined) lrps.set(lrp.actual.instanceGuid, lrp);
  }
  for (const task of message.tasks) tasks.set(task.guid, task);
  const volumes = message.volumes ?? (before ?? nothingKnown).volumes;
  return { restoredAt: message.epoch ?? 0, revision: message.revision, lrps, tasks, volumes };
}
