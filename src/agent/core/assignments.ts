/**
 * What this cell must run, from the messages of all servers. Each server sends everything once and then only changes.
 * The newest revision of the store counts. An older message never replaces a newer one, unless the store was restored.
 */

import type { AssignedLrp, Assignments } from '../../api/cells/cell-protocol.ts';
import type { AssignedVolumes } from '../../api/volumes/volume-protocol.ts';
import type { Task } from '../../model/task.ts';

interface View {
  /** When the store was restored last; 0: never. After a restore, its revisions begin again. */
  readonly restoredAt: number;
  /** -1 until the first complete message. Then nothing is known, so nothing may be stopped. */
  readonly revision: number;
  /** By instance guid. */
  readonly lrps: ReadonlyMap<string, AssignedLrp>;
  /** By the name of the task. */
  readonly tasks: ReadonlyMap<string, Task>;
  readonly volumes: AssignedVolumes;
}

export interface Assigned extends View {
  /** What each server has told, by its address. */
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

/** Takes in one message. Returns the same object when the message changes nothing. */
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
