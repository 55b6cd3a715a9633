/** Diffs a cell's current assignments against those last sent to it. */

import type { AssignmentItem } from '../../../api/cells/assignment-item.ts';
import { type AssignedLrp, isSameHostname } from '../../../api/cells/cell-protocol.ts';
import { definitionOf } from '../../../model/desired-lrp.ts';
import type { Task } from '../../../model/task.ts';

/** The assignments last sent to a cell, by ID. */
export type SentAssignments = ReadonlyMap<string, AssignmentItem>;

export interface AssignmentDifference {
  readonly lrps: AssignedLrp[];
  readonly tasks: Task[];
  readonly gone: string[];
  /** Whether there is anything to send. */
  readonly changed: boolean;
}

/** Returns the items that are new or changed in `wanted`, and the IDs that are only in `sent`. */
export function diffAssignments(sent: SentAssignments, wanted: SentAssignments): AssignmentDifference {
  const lrps: AssignedLrp[] = [];
  const tasks: Task[] = [];
  for (const [id, item] of wanted) {
    if (isSame(sent.get(id), item)) continue;
    if ('lrp' in item) lrps.push(item.lrp);
    else tasks.push(item.task);
  }
  const gone = [...sent.keys()].filter((id) => !wanted.has(id));
  return { lrps, tasks, gone, changed: lrps.length + tasks.length + gone.length > 0 };
}

/**
 * Compares definitions by epoch and generation instead of revision, so scaling does not resend each of 100,000
 * instances.
 */
function isSame(told: AssignmentItem | undefined, item: AssignmentItem): boolean {
  if (told === item) return true;
  if (told?.revision !== item.revision) return false;
  if (!('lrp' in told && 'lrp' in item)) return true;
  const [before, after] = [told.lrp, item.lrp];
  return (
    before.secretsStamp === after.secretsStamp &&
    isSameHostname(before.hostname, after.hostname) &&
    definitionOf(before.desired) === definitionOf(after.desired)
  );
}
