/**
 * Rereads pending workloads from the state when an auction starts. The earlier list only identifies which records to
 * check.
 */

import type { ActualLrp } from '../../../model/actual-lrp.ts';
import type { LrpWork, TaskWork } from '../../../model/auction.ts';
import { type DesiredLrp, isWanted } from '../../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../../model/ids.ts';
import { needsOf } from '../../../model/needs.ts';
import { reservedDiskMb, reservedMb } from '../../../model/resources.ts';
import type { Task } from '../../../model/task.ts';
import { hasMounts } from '../../../model/volume-use.ts';
import { lrpToStart } from '../../../store/core/definitions.ts';
import { activeRollout } from '../../../store/core/rollouts.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import type { Versioned } from '../../../store/core/versioned.ts';
import { isLost } from '../cell-watch.ts';
import type { DecisionOf } from '../decision.ts';
import { type MutationContext, replacement } from '../mutations.ts';
import { towardsTarget } from '../rebalance-step.ts';
import { besideOld, lrpToPlace, taskToPlace } from '../volumes/storage.ts';
import { lrpWork } from './work.ts';

/** A workload and its record, whose revision the claim compares. */
export type Waiting =
  | {
      readonly work: LrpWork;
      readonly record: Versioned<ActualLrp>;
      /** Not written yet. `record` is its new record, with the revision of the old one. */
      readonly replace?: DecisionOf<'replace'>;
    }
  | { readonly work: TaskWork; readonly record: Versioned<Task>; readonly replace?: never };

export function isLrp(waiting: Waiting): waiting is Extract<Waiting, { work: LrpWork }> {
  return waiting.work.kind === 'lrp';
}

/** Whether an LRP has only one instance, which is not on an online cell. This is true of most pending LRPs. */
export function isSingle(state: ClusterState, guid: ProcessGuid): boolean {
  const indexes = state.actual.get(guid);
  if (indexes?.size !== 1) return false;
  for (const { ordinary, suspect, evacuating } of indexes.values()) {
    if (ordinary === undefined || evacuating !== undefined || !isLost(state, ordinary.value.cellId))
      return false;
    if (suspect !== undefined && !isLost(state, suspect.value.cellId)) return false;
  }
  return true;
}

/**
 * Returns the listed instance's current state, or undefined if it no longer needs placing.
 *
 * @param heed adds the cells on which its LRP keeps crashing
 */
export function waitingLrp(
  state: ClusterState,
  listed: LrpWork,
  heed: (work: LrpWork) => LrpWork,
): Waiting | undefined {
  const { guid, index } = listed;
  const desired = state.desired.get(guid);
  const record = state.actual.get(guid)?.get(index)?.ordinary;
  if (desired === undefined || (state.corrupt.size > 0 && state.corrupt.has(desired.key))) return undefined;
  if (record?.value.state !== 'UNCLAIMED' || !isWanted(desired.value, index)) return undefined;

  const next = lrpToStart(state, desired.value, index, record.value);
  const { isRenewal = false, ownsRoom = false } = listed;
  const place = { ...(isRenewal ? { isRenewal } : {}), ...(ownsRoom ? { ownsRoom } : {}) };
  const plain = isAsListed(listed, next)
    ? listed
    : { ...besideOld(state, lrpToPlace(state, next, index, record.value.home)), ...place };
  return { work: heed(towardsTarget(state, plain)), record };
}

/** Whether the listed workload is still up to date. False if a quick check is inconclusive. */
function isAsListed(
  { rules, needs, priority, resources, fixedPorts, home, lastResort, storage, definition = 1 }: LrpWork,
  desired: DesiredLrp,
): boolean {
  if (definition !== desired.generation || desired.everyCell === true) return false;
  if (rules !== desired.placement || rules.sticky || priority !== desired.priority) return false;
  if (needs !== needsOf(desired) || storage !== undefined || hasMounts(desired)) return false;
  if (resources.memoryMb !== reservedMb(desired) || resources.diskMb !== reservedDiskMb(desired))
    return false;
  return fixedPorts.length + desired.fixedPorts.length === 0 && (home ?? lastResort) === undefined;
}

/**
 * Returns the replacement workload if its placement can share a write with `replace`, which saves one of three writes
 * when a cell is lost. Undefined if placement depends on the old instance, so `replace` must be written first.
 */
export function workOfReplace(state: ClusterState, { record }: DecisionOf<'replace'>): LrpWork | undefined {
  const { guid, index, cellId, home, definition = 1 } = record.value;
  const desired = state.desired.get(guid)?.value;
  const slots = state.actual.get(guid)?.get(index);
  if (desired === undefined || !isWanted(desired, index) || !isLost(state, cellId)) return undefined;
  if (slots?.ordinary !== record || slots.evacuating !== undefined) return undefined;
  if (definition !== desired.generation || activeRollout(state, guid) !== undefined) return undefined;
  return !hasMounts(desired) && desired.everyCell !== true ? lrpWork(desired, index, home) : undefined;
}

/** Returns the replacement's current state, or undefined if something changed and the converger must decide again. */
export function waitingReplacement(
  state: ClusterState,
  replace: DecisionOf<'replace'>,
  heed: (work: LrpWork) => LrpWork,
  { now, unique }: MutationContext,
): Waiting | undefined {
  const work = workOfReplace(state, replace);
  const { key, revision, value } = replace.record;
  return (
    work && { work: heed(work), record: { key, revision, value: replacement(value, now, unique()) }, replace }
  );
}

/** Returns the listed task's current state, or undefined if it no longer needs placing. */
export function waitingTask(state: ClusterState, { guid }: TaskWork): Waiting | undefined {
  const record = state.tasks.get(guid);
  if (record?.value.state !== 'PENDING' || record.value.cellId !== undefined) return undefined;
  return { work: taskToPlace(state, record.value), record };
}
