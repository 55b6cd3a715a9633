/** The unit of work that a server assigns to a host. */
import type { Task } from '../../model/task.ts';
import type { AssignedLrp } from './cell-protocol.ts';

/** One instance or task that a cell must run. A server holds one for each, so it is kept small. */
export type AssignmentItem = {
  /** The instance guid, or the name of the task. `gone` lists these. */
  readonly id: string;
  /** The key and the revision of its record. */
  readonly key: string;
  readonly revision: number;
} & ({ readonly lrp: AssignedLrp } | { readonly task: Task });
