/** Tracks the progress of one instance's replacement in a rollout. */

import type { ActualLrp } from '../../../model/actual-lrp.ts';
import { requestWaitMsOf } from '../../../model/cell-spec.ts';
import { defaults } from '../../../model/defaults.ts';
import { type DesiredLrp, wantedInstances } from '../../../model/desired-lrp.ts';
import { type CellId, instanceName, type Millis } from '../../../model/ids.ts';
import {
  isOutdated,
  markOf,
  type Rollout,
  type RolloutProblem,
  type RolloutProblemCode,
} from '../../../model/rollout.ts';
import { containersOf, stopTimeMs } from '../../../model/sidecar-use.ts';
import { isOpen } from '../../../store/core/claims.ts';
import { lrpOf, runsOnce } from '../../../store/core/definitions.ts';
import { hasNoPlace, takesPart } from '../../../store/core/rollouts.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import type { ActualSlots } from '../../../store/core/versioned.ts';
import { cellInsteadOf, lackInPlaceOf, refusalInsteadOf } from '../plan/plan-cells.ts';
import { pausedCells } from '../storm.ts';
import { lrpToPlace } from '../volumes/storage.ts';
import { progressOf } from './replacement.ts';
import { awaitsPreparation, lacksImage, mayStopFirst, mustStopFirst } from './stop-first.ts';

/** The context shared by all rollout decisions. */
export interface Work {
  readonly state: ClusterState;
  readonly now: Millis;
  readonly rollout: Rollout;
  readonly desired: DesiredLrp;
}

export type TurnProgress =
  | { readonly kind: 'over' }
  | { readonly kind: 'going'; readonly dueAt?: Millis }
  /** The old instance keeps running while this cell prepares the replacement, which has its own deadline. */
  | { readonly kind: 'preparing'; readonly cellId: CellId; readonly dueAt?: undefined }
  /**
   * The replacement cannot be placed while the old instance runs. `dueAt` may have passed, because others can still
   * free capacity.
   */
  | { readonly kind: 'crowded'; readonly old: ActualLrp; readonly why: string; readonly dueAt: Millis }
  | { readonly kind: 'failed'; readonly problem: RolloutProblem };

export type Turn = Rollout['turns'][number];

const noSlots: ActualSlots = {};

export function turnProgress(work: Work, turn: Turn): TurnProgress {
  const { index, since, hadNone } = turn;
  const { state, now, rollout, desired } = work;
  if (!takesPart(state, desired, index)) return { kind: 'over' };

  const slots = state.actual.get(rollout.guid)?.get(index) ?? noSlots;
  const lrp = slots.ordinary?.value;
  const progress = progressOf(state, lrp);
  const isNew = lrp !== undefined && !isOutdated(rollout, lrp);
  if (isNew && progress === 'ready') return steadyFate(work, lrp);
  // A volume move or restore ends on its own, and is not the new definition's fault.
  if (lrp?.placementError?.cause?.code === 'volume-held') return { kind: 'going' };
  if ((hadNone === true || isBack(rollout, slots)) && hasNoPlace(rollout, lrp)) return { kind: 'over' };
  if (progress === 'pulling' || isHeld(state, slots)) return { kind: 'going' };

  // Exclude time without a leader, such as when all hosts are off.
  const led = Math.min(state.leader?.value.since ?? 0, now);
  const madeAt = isNew ? Math.min(lrp.since, now) : 0;
  // Allow for the old instance's stop grace period.
  const freeAt = lrp?.cellId === undefined || lrp.retire !== undefined ? stoppedBy(state, slots) : 0;
  const begunAt = Math.max(since, led, madeAt, freeAt);
  const dueAt = begunAt + timeoutOf(work, lrp);
  const crowded = crowdedBy(work, slots);
  const preparing = preparationOf(work, turn, crowded?.old ?? stoppingFirst(work, lrp));
  if (preparing !== undefined) return preparing;
  if (crowded !== undefined) return { kind: 'crowded', ...crowded, dueAt };
  return dueAt <= now ? { kind: 'failed', problem: lateOf(work, index, lrp) } : { kind: 'going', dueAt };
}

/** Returns the instance if it is running, outdated and must stop before its replacement starts. */
function stoppingFirst(work: Work, lrp: ActualLrp | undefined): ActualLrp | undefined {
  const isOld = lrp?.state === 'RUNNING' && isOutdated(work.rollout, lrp) && lrp.retire === undefined;
  return isOld && mustStopFirst(work, lrp) ? lrp : undefined;
}

function preparationOf(
  work: Work,
  { index, preparation }: Turn,
  old: ActualLrp | undefined,
): TurnProgress | undefined {
  const { state, desired } = work;
  if (old?.cellId === undefined || !awaitsPreparation(work, old) || !mayStopFirst(work, old))
    return undefined;

  const cellId =
    preparation?.cellId ??
    cellInsteadOf(state, old, lrpToPlace(state, desired, index, old.home)) ??
    old.cellId;
  if (preparation?.failure === undefined) return { kind: 'preparing', cellId };
  const text = `the replacement for ${instanceName(old.guid, index)} cannot start on ${cellId}, so the old instance was not stopped: ${preparation.failure}`;
  return { kind: 'failed', problem: problemOf('unprepared', text, index) };
}

/** A one-shot instance gets the same time limit as a pre-update command. */
function timeoutOf({ state, rollout }: Work, lrp: ActualLrp | undefined): number {
  const isWorking = lrp?.state === 'RUNNING' && !isOutdated(rollout, lrp) && runsOnce(state, lrp);
  return isWorking ? Math.max(rollout.timeoutMs, defaults.updateBeforeMs) : rollout.timeoutMs;
}

/**
 * Whether the LRP is rolling back to the definition that its evacuating instance still runs. Any wait for capacity then
 * belongs to the drain, not the rollout.
 */
const isBack = (rollout: Rollout, { evacuating }: ActualSlots): boolean =>
  rollout.change?.back !== undefined && evacuating !== undefined && !isOutdated(rollout, evacuating.value);

/** A replacement must stay ready for a while. An instance that predates the rollout already has. */
function steadyFate({ now, rollout, desired }: Work, lrp: ActualLrp): TurnProgress {
  if (lrp.rollout !== markOf(rollout) || lrp.state === 'COMPLETED') return { kind: 'over' };
  // It may have become ready long after it started. `updatedAt` reflects that change.
  const readyAt = rollout.change === undefined ? lrp.since : lrp.updatedAt;
  const steadyAt = readyAt + (rollout.change?.steadyMs ?? steadyMsOf(desired));
  const isFuture = readyAt > now + defaults.clockErrorMs;
  return steadyAt <= now || isFuture ? { kind: 'over' } : { kind: 'going', dueAt: steadyAt };
}

/**
 * How long a new instance must stay up. Without health checks, one that exits immediately would otherwise count as
 * ready.
 */
const steadyMsOf = ({ checks, readinessChecks }: DesiredLrp): number =>
  checks.length + readinessChecks.length > 0 ? 0 : defaults.rolloutSteadyMs;

/** Returns when the stopping instance's grace period ends, or 0 if none is stopping. */
function stoppedBy(state: ClusterState, { ordinary, evacuating }: ActualSlots): Millis {
  const old = ordinary?.value.retire === undefined ? evacuating?.value : ordinary.value;
  if (old?.retire === undefined) return 0;
  return old.retire.since + requestWaitMsOf(state.settings?.value) + stopTimeMs(lrpOf(state, old));
}

/** Whether the storm guard has paused its replacement. */
function isHeld(state: ClusterState, { suspect }: ActualSlots): boolean {
  const cellId = suspect?.value.cellId;
  return cellId !== undefined && pausedCells(state.roster?.value).has(cellId);
}

/** Returns the old instance whose capacity the replacement needs, and why it fits nowhere else. */
function crowdedBy(
  work: Work,
  { ordinary, evacuating }: ActualSlots,
): { readonly old: ActualLrp; readonly why: string } | undefined {
  const lrp = ordinary?.value;
  const first = stoppingFirst(work, lrp);
  if (first !== undefined)
    return mayStopFirst(work, first) ? undefined : { old: first, why: whyKept(work, first) };
  // Ignore placement errors from a different definition.
  const isTried = lrp?.state === 'UNCLAIMED' && !isOutdated(work.rollout, lrp);
  const why = isTried ? lrp.placementError?.message : undefined;
  const old = evacuating?.value;
  return why === undefined || old === undefined || old.retire !== undefined ? undefined : { old, why };
}

function whyKept({ state, rollout, desired }: Work, old: ActualLrp): string {
  const cell = `host ${old.cellId}`;
  if (lacksImage(rollout, old))
    return `${cell} does not have image ${containersOf<{ image: string }>(desired)
      .map(({ image }) => image)
      .join(' or ')} and could not pull it`;

  const work = lrpToPlace(state, desired, old.index, old.home);
  const refusal = work.storage && refusalInsteadOf(state, old, work);
  if (refusal !== undefined) return refusal.message;
  if (!isOpen(state, old.cellId)) return `${cell} is not accepting new instances`;
  return `${cell} lacks ${lackInPlaceOf(state, old, work) ?? 'room'}`;
}

export const problemOf = (code: RolloutProblemCode, text: string, index?: number): RolloutProblem => ({
  code,
  text,
  ...(index === undefined ? {} : { index }),
});

export function noPlace(work: Work, index: number, why: string): RolloutProblem {
  const { rollout, desired } = work;
  const isAlone = rollout.change?.stopFirst === false && wantedInstances(desired) === 1;
  const hint = isAlone ? '. Use --stop-first to stop the old instance first' : '';
  return problemOf(
    'no-place',
    `${instanceName(rollout.guid, index)} cannot be replaced: ${why}${hint}`,
    index,
  );
}

function lateOf(work: Work, index: number, lrp: ActualLrp | undefined): RolloutProblem {
  const why = lrp?.placementError?.message;
  if (why !== undefined) return noPlace(work, index, why);
  const seconds = Math.round(timeoutOf(work, lrp) / 1_000);
  const text = `the replacement of ${instanceName(work.rollout.guid, index)} was not ready within ${seconds} s`;
  const output = lrp?.checkOutput;
  return problemOf('late', output === undefined ? text : `${text}: ${output}`, index);
}
