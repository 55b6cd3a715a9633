/**
 * The legal record transitions, restated independently of src/model. Each function returns the violation in one
 * record's change, if any. Source: reference/diego.md 1.2, 1.3 and 1.9.
 */
import type { ActualLrp } from '../../src/model/actual-lrp.ts';
import { wentDownWithHost } from '../../src/model/crash-cause.ts';
import { defaults } from '../../src/model/defaults.ts';
import type { DesiredLrp } from '../../src/model/desired-lrp.ts';
import type { Task } from '../../src/model/task.ts';

export interface ActualChange {
  readonly before: ActualLrp | undefined;
  readonly after: ActualLrp | undefined;
  /** The records that the same transaction replaces or deletes. */
  readonly taken: readonly ActualLrp[];
  /** Whether the previous record's cell is absent or drained. */
  readonly isLost: boolean;
  /** Whether the LRP runs to completion. */
  readonly isOneShot?: boolean;
  readonly now: number;
}

const holds = (lrp: ActualLrp): boolean => lrp.state === 'CLAIMED' || lrp.state === 'RUNNING';

export function actualFault(change: ActualChange): string | undefined {
  const { before, after } = change;
  if (after !== undefined) {
    const named = after.instanceGuid !== undefined && after.cellId !== undefined;
    if (holds(after) !== named) return `${after.state} with instance guid ${after.instanceGuid ?? 'none'}`;
  }
  if (before === undefined) return after && createdFault(change, after);
  if (after === undefined) return deletedFault(change, before);
  if (after.epoch !== before.epoch) return replacedFault(change, before, after);
  if (after.modificationIndex !== before.modificationIndex + 1) {
    return `modification index ${before.modificationIndex} → ${after.modificationIndex}`;
  }
  return movedFault(change, before, after);
}

/** A new record must be UNCLAIMED, or have moved from another key. */
function createdFault({ taken, isOneShot }: ActualChange, after: ActualLrp): string | undefined {
  // A suspect one-shot instance finished on a cell that has returned. A finished record has no instance guid.
  const hasEnded = after.state === 'COMPLETED' || (after.state === 'CRASHED' && after.isFinal === true);
  if (isOneShot && hasEnded && taken.some((lrp) => lrp.presence === 'SUSPECT' && holds(lrp)))
    return undefined;
  const moved = taken.some(
    (lrp) => lrp.instanceGuid !== undefined && lrp.instanceGuid === after.instanceGuid,
  );
  return after.state === 'UNCLAIMED' || moved ? undefined : `came into being ${after.state}`;
}

function deletedFault({ isLost, taken }: ActualChange, before: ActualLrp): string | undefined {
  if (!holds(before) || before.retire !== undefined || isLost || before.presence !== 'ORDINARY')
    return undefined;
  return taken.length > 1 ? undefined : `deleted while ${before.state} on a present cell, not retired`;
}

/**
 * Checks a record from a different epoch. It must be a returning suspect, or a fresh (possibly claimed) record
 * alongside a new suspect.
 */
function replacedFault(
  { isLost, taken }: ActualChange,
  before: ActualLrp,
  after: ActualLrp,
): string | undefined {
  const returned = taken.some((lrp) => lrp !== before && lrp.instanceGuid === after.instanceGuid);
  if (after.state !== 'UNCLAIMED' && returned) return undefined;
  const isFirstClaim =
    after.state === 'CLAIMED' && after.modificationIndex === 1 && after.cellId !== before.cellId;
  if (after.state !== 'UNCLAIMED' && !isFirstClaim) return `${after.instanceGuid} came from nowhere`;
  return isLost ? undefined : 'replaced although its cell is present';
}

/** The transitions caused by a new secret, an update, a restart, or a rollback to a completed definition. */
const oneShotMoves = new Set([
  'COMPLETED → COMPLETED',
  'CRASHED → CRASHED',
  'COMPLETED → UNCLAIMED',
  'UNCLAIMED → COMPLETED',
  'CRASHED → COMPLETED',
]);

function movedFault(
  { isLost, isOneShot, now }: ActualChange,
  before: ActualLrp,
  after: ActualLrp,
): string | undefined {
  const move = `${before.state} → ${after.state}`;
  const same = before.instanceGuid === after.instanceGuid && before.cellId === after.cellId;
  if (isOneShot && holds(before) && (after.state === 'COMPLETED' || after.state === 'CRASHED'))
    return undefined;
  if (isOneShot && oneShotMoves.has(move)) return undefined;
  switch (move) {
    case 'UNCLAIMED → UNCLAIMED':
    case 'UNCLAIMED → CLAIMED':
    case 'CRASHED → UNCLAIMED':
      return undefined;
    case 'CLAIMED → CLAIMED':
    case 'CLAIMED → RUNNING':
    case 'RUNNING → RUNNING':
      return same ? undefined : `${move} changes the instance`;
    case 'CLAIMED → UNCLAIMED':
    case 'RUNNING → UNCLAIMED':
      if (after.crashCount !== before.crashCount) return undefined;
      // A reboot resets the crash count, so a second reboot shows only in the crash history.
      if (wentDownWithHost(after.crashCause) && after.crashes?.at(-1)?.at !== before.crashes?.at(-1)?.at)
        return undefined;
      // A stopped instance with local data keeps a record that names its cell.
      if (before.retire !== undefined && (after.home ?? after.imageData?.cellId) === before.cellId)
        return undefined;
      if (before.crashReason !== after.crashReason || isLost) return undefined;
      if (after.crashCount === 1 && now - before.since > defaults.crashResetAfterMs) return undefined;
      return now - before.since > defaults.claimDeadlineMs ? undefined : `${move} for no reason`;
    case 'CLAIMED → CRASHED':
    case 'RUNNING → CRASHED':
      if (after.isFinal === true) return undefined;
      return after.crashCount >= defaults.crashImmediateRestarts ? undefined : `${move} too early`;
    default:
      return `${move} is no legal move`;
  }
}

export interface TaskChange {
  readonly before: Task | undefined;
  readonly after: Task | undefined;
  readonly isLost: boolean;
  /** Whether the task's deletion was requested. */
  readonly mayGo: boolean;
  /** Whether the same transaction moves this attempt to or from another task name. */
  readonly isRenamed: boolean;
  readonly now: number;
}

export function taskFault(change: TaskChange): string | undefined {
  const { before, after, isLost, mayGo, isRenamed, now } = change;
  if (before === undefined)
    return after?.state === 'PENDING' || isRenamed ? undefined : `came into being ${after?.state}`;
  if (after === undefined) {
    if (before.state !== 'COMPLETED' && before.state !== 'RESOLVING') return `deleted while ${before.state}`;
    const kept = now - (before.firstCompletedAt ?? 0);
    const mustStay = before.failed ? defaults.failedTaskKeptMs : defaults.taskKeptMs;
    // A schedule has its own retention for its runs' logs.
    return mayGo || before.schedule !== undefined || kept >= mustStay
      ? undefined
      : `deleted ${kept} ms after its completion`;
  }
  const move = `${before.state} → ${after.state}`;
  switch (move) {
    case 'PENDING → PENDING':
      return after.attempt === undefined ? undefined : 'PENDING with an attempt';
    case 'PENDING → RUNNING':
      return before.cellId === after.cellId && after.attempt !== undefined ? undefined : `${move} elsewhere`;
    case 'RUNNING → PENDING':
      return after.rejectionCount > before.rejectionCount ? undefined : `${move} without a rejection`;
    case 'RUNNING → COMPLETED':
      if (after.failureReason !== 'cell disappeared before completion') return undefined;
      return isLost ? undefined : 'failed for a lost cell that is present';
    case 'PENDING → COMPLETED':
      return after.failed ? undefined : `${move} with success`;
    case 'COMPLETED → RESOLVING':
    case 'RESOLVING → COMPLETED':
      return undefined;
    case 'COMPLETED → COMPLETED':
      return (after.seenAt ?? after.callbackError) === undefined ? `${move} without a reason` : undefined;
    case 'COMPLETED → PENDING': {
      const kept = now - (before.firstCompletedAt ?? 0);
      return isRenamed && kept >= defaults.taskKeptMs ? undefined : `lost its name ${kept} ms after its end`;
    }
    default:
      return `${move} is no legal move`;
  }
}

/** @param left how many actual records the LRP has */
export function desiredFault(
  before: DesiredLrp | undefined,
  after: DesiredLrp | undefined,
  left: number,
): string | undefined {
  if (after === undefined) {
    if (before?.removedAt === undefined) return 'deleted although nobody removed it';
    return left === 0 ? undefined : `deleted with ${left} instances left`;
  }
  if (before === undefined) return after.modificationIndex === 0 ? undefined : 'came back changed';
  if (before.removedAt !== undefined) return 'changed after it was removed';
  if (before.epoch !== after.epoch) return 'overwritten by another of the same name';
  const steps = after.modificationIndex - before.modificationIndex;
  // One update may change both the instance count and the definition. Each increments the index.
  const isBoth = before.instances !== after.instances && before.generation !== after.generation;
  return steps === 1 || (isBoth && steps === 2) ? undefined : `modification index rose by ${steps}`;
}

export function tellActual(lrp: ActualLrp | undefined): string {
  if (lrp === undefined) return 'none';
  const where = lrp.cellId === undefined ? '' : ` ${lrp.cellId}(${lrp.instanceGuid?.slice(0, 4)})`;
  const retire = lrp.retire === undefined ? '' : ' retire';
  const crash = lrp.crashCount === 0 ? '' : ` crash=${lrp.crashCount}`;
  const refusal = lrp.placementError === undefined ? '' : ` unplaced`;
  return `${lrp.state}${where}${retire}${crash}${refusal}`;
}

export function tellTask(task: Task | undefined): string {
  if (task === undefined) return 'none';
  const where = task.cellId === undefined ? '' : ` ${task.cellId}`;
  const attempt = task.attempt === undefined ? '' : `(${task.attempt.slice(0, 4)})`;
  const reason = task.failureReason === undefined ? '' : ` failed: ${task.failureReason}`;
  return `${task.state}${where}${attempt}${reason}`;
}
