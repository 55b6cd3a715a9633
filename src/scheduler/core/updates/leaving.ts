/**
 * Handles an old instance while its replacement starts. In drains, rebalances, restarts and updates alike, it stays
 * until the replacement is ready. Unlike in Diego, it also stays if the replacement crashes or cannot be placed,
 * because a working instance is better than none.
 */

import type { ActualLrp } from '../../../model/actual-lrp.ts';
import type { Application } from '../../../model/application-record.ts';
import type { DesiredLrp } from '../../../model/desired-lrp.ts';
import { takesOver } from '../../../model/instance-problem.ts';
import { isPrepared } from '../../../model/preparation.ts';
import { isOutdated, type Rollout } from '../../../model/rollout.ts';
import { isOpen } from '../../../store/core/claims.ts';
import { lrpToStart } from '../../../store/core/definitions.ts';
import { cellSpecKey, rebalanceKey, rolloutKey } from '../../../store/core/keys.ts';
import { activeRollout } from '../../../store/core/rollouts.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import type { ActualSlots, Versioned } from '../../../store/core/versioned.ts';
import { isLost } from '../cell-watch.ts';
import { cutShort, drainOf } from '../drain.ts';
import { cellInsteadOf } from '../plan/plan-cells.ts';
import { moveOf } from '../rebalance-step.ts';
import { lrpToPlace, writtenAlone } from '../volumes/storage.ts';
import {
  followedAt,
  isReady,
  type Moment,
  progressOf,
  type ReplacementHealth,
  stopGently,
} from './replacement.ts';
import { turnOf } from './rollout.ts';
import { canPrepare, mayStopNow } from './stop-first.ts';

/** Decides what to do with a desired index's evacuating record. */
export function leaving(moment: Moment, slots: ActualSlots, desired: DesiredLrp): ReplacementHealth {
  const { state, now } = moment;
  const record = slots.evacuating;
  if (record === undefined) return {};

  const { cellId, retire } = record.value;
  const rollout = turnOf(state, record.value);
  if (cellId === undefined || isLost(state, cellId)) return leavingLostCell(state, slots, record);
  if (retire !== undefined) return {};

  const { ordinary } = slots;
  const drain = drainOf(state, cellId);
  if (drain === undefined && ordinary !== undefined && isWantedBack(state, record.value, ordinary.value)) {
    const because = { code: 'returned', definition: record.value.definition ?? 1 } as const;
    // If the replacement is already serving, give its clients time to move off it.
    return isReady(state, ordinary.value)
      ? { decision: { kind: 'exchange', old: record, ordinary, because } }
      : { decision: { kind: 'recover', suspect: record, ordinary, because } };
  }
  if (ordinary !== undefined && isReady(state, ordinary.value) && !isOnTrial(rollout, ordinary.value)) {
    const lookAt = followedAt(moment, ordinary);
    if (lookAt !== undefined) return { dueAt: lookAt };
    return stopGently(moment, record, { code: 'replaced', cellId: ordinary.value.cellId });
  }

  // If any of these records is unreadable, the operator's intent is unknown, so do nothing.
  const keys = [cellSpecKey(cellId), rebalanceKey, rolloutKey(record.value.guid)];
  if (keys.some((key) => state.corrupt.has(key))) return {};
  if (drain !== undefined) {
    const cut = cutShort(drain, cellId, now);
    if (cut === undefined) {
      const step =
        drain.upkeep?.isStopping === true
          ? stopGently(moment, record, { code: 'drained', cellId })
          : handOverVolume(moment, record, ordinary?.value, desired);
      const dueAt = Math.min(step.dueAt ?? Infinity, drain.deadlineAt ?? Infinity);
      return step.decision !== undefined || dueAt === Infinity ? step : { dueAt };
    }
    const because = { ...cut, isUnreplaced: true };
    return { decision: { kind: 'retire', record, because, drainedBy: state.cellSpecs.get(cellId) } };
  }
  if (rollout !== undefined) {
    if (ordinary !== undefined && isReady(state, ordinary.value))
      return cutOver(moment, rollout, record, ordinary);

    // An instance that is already out of rotation continues to stop.
    const givesWay =
      record.value.turnedAwayAt !== undefined || isNextToGo(state, rollout, record.value.index);
    if (!givesWay || !mayStopNow({ state, rollout, desired }, record.value)) return {};
    return stopGently(moment, record, { code: 'gives-way' });
  }
  if (moveOf(state, record.value.instanceGuid) !== undefined) return {};

  return {
    decision: { kind: 'recover', suspect: record, ordinary, because: { code: 'stays', cellId } },
  };
}

/**
 * Takes the old instance out of rotation as soon as its replacement is ready, if the deployment is waiting to start
 * new versions that must not reach it. It keeps running, so that a rollback is instant.
 */
function cutOver(
  moment: Moment,
  { guid, change }: Rollout,
  record: Versioned<ActualLrp>,
  replacement: Versioned<ActualLrp>,
): ReplacementHealth {
  const { routable, domain } = record.value;
  const application = moment.state.applications.get(domain)?.value;
  const isReversible =
    change !== undefined && !(change.back ?? change.changedData) && change.onFailure !== 'pause';
  if (!routable || !isReversible || !application || !hasWaitingDependants(application, guid)) return {};

  const lookAt = followedAt(moment, replacement);
  const because = { code: 'replaced', cellId: replacement.value.cellId } as const;
  return lookAt === undefined ? { decision: { kind: 'turnAway', record, because } } : { dueAt: lookAt };
}

function hasWaitingDependants({ services, apply }: Application, guid: string): boolean {
  // Services are stored in dependency order.
  const users = new Set<string>();
  for (const service of services)
    if (service.guid === guid || service.needs.some((name) => users.has(name))) users.add(service.name);
  return apply.steps.some(
    ({ kind, name, action, state }) =>
      kind === 'service' && action === 'update' && state === 'waiting' && users.has(name),
  );
}

/**
 * A rollout evaluates its own replacements. An outdated replacement belongs to an earlier change, whose old instance
 * must leave before the rollout proceeds.
 */
const isOnTrial = (rollout: Rollout | undefined, replacement: ActualLrp): boolean =>
  rollout !== undefined && !isOutdated(rollout, replacement);

/** The cell may only be busy and its container still serving, so the old instance becomes suspect as usual. */
function leavingLostCell(
  state: ClusterState,
  { ordinary, suspect }: ActualSlots,
  record: Versioned<ActualLrp>,
): ReplacementHealth {
  const old = record.value;
  // It may still be writing, so keep the record to block its replacement.
  if (writtenAlone(state, old).length > 0) return {};

  const lostCell = old.cellId;
  const because = { code: 'cell-lost', cellId: lostCell } as const;
  const isReplaced = [ordinary, suspect].some((next) => next !== undefined && takesOver(next.value, old));
  if (isReplaced || (old.retire ?? old.turnedAwayAt) !== undefined)
    return { decision: { kind: 'delete', record, because, lostCell } };
  if (suspect === undefined) return { decision: { kind: 'suspect', record, because, lostCell } };

  // An index has only one suspect slot, so delete the replacement that was lost before it served.
  const { cellId } = suspect.value;
  if (!isLost(state, cellId) || writtenAlone(state, suspect.value).length > 0) return {};
  return { decision: { kind: 'delete', record: suspect, because: { ...because, cellId }, lostCell: cellId } };
}

export const prepareAgainMs = 60_000;

/**
 * Handles a drain in which the replacement is only waiting for the old instance to release a volume. The old instance
 * stops once the next cell is prepared. Failed preparations are retried, in case the cause was fixed.
 */
function handOverVolume(
  moment: Moment,
  record: Versioned<ActualLrp>,
  next: ActualLrp | undefined,
  desired: DesiredLrp,
): ReplacementHealth {
  const { state, now } = moment;
  const { cellId: from, preparation, turnedAwayAt, updatedAt } = record.value;
  if (from === undefined || next?.placementError?.cause?.code !== 'volume-in-use') return {};

  const work = lrpToPlace(state, lrpToStart(state, desired, next.index, next), next.index, next.home);
  const to = cellInsteadOf(state, record.value, work);
  if (to === undefined) return {};

  const because = { code: 'drained', cellId: from } as const;
  const isCurrent =
    preparation !== undefined && (preparation.cellId === to || isOpen(state, preparation.cellId));
  if (turnedAwayAt !== undefined || !canPrepare(state, to) || (isCurrent && isPrepared(preparation)))
    return stopGently(moment, record, because);
  if (isCurrent && preparation.isDone !== true) return {};
  if (isCurrent && now < updatedAt + prepareAgainMs) return { dueAt: updatedAt + prepareAgainMs };

  // Keep the last failure visible while the cell retries.
  const failure = preparation?.cellId === to ? preparation.failure : undefined;
  return { decision: { kind: 'prepare', record, because, preparation: { cellId: to, failure } } };
}

/**
 * Whether this instance should stop now to free capacity. Updates do this one at a time, because another replacement
 * could take the capacity and strand one that fits nowhere else.
 */
function isNextToGo(state: ClusterState, rollout: Rollout, index: number): boolean {
  if (rollout.stopsFirst !== true) return false;
  const slots = state.actual.get(rollout.guid);
  const isCrowded = (index: number): boolean =>
    progressOf(state, slots?.get(index)?.ordinary?.value) === 'nowhere';
  if (rollout.change === undefined) return isCrowded(index);
  return rollout.turns.find((turn) => isCrowded(turn.index))?.index === index;
}

/** Whether an update is rolling back to the old instance's definition while its replacement runs the failed one. */
function isWantedBack(state: ClusterState, old: ActualLrp, replacement: ActualLrp): boolean {
  const rollout = activeRollout(state, old.guid);
  if (rollout?.change === undefined) return false;
  return isOutdated(rollout, replacement) && !isOutdated(rollout, old);
}
