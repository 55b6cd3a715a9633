/**
 * The converger compares desired and actual state and decides what to change. It is stateless, so the same state yields
 * the same decisions.
 */

import { allAtOnce } from '../../base/core/steps.ts';
import type { LrpWork, Work } from '../../model/auction.ts';
import { defaults } from '../../model/defaults.ts';
import { type DesiredLrp, isWanted, wantedIndexes } from '../../model/desired-lrp.ts';
import type { CellId, Millis, ProcessGuid, TaskGuid } from '../../model/ids.ts';
import { lrpToStart } from '../../store/core/definitions.ts';
import { desiredKey, taskKey } from '../../store/core/keys.ts';
import { straysOfLrp } from '../../store/core/restore-plan.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { Versioned } from '../../store/core/versioned.ts';
import { isLost } from './cell-watch.ts';
import { type ConvergeContext, convergeIndex } from './converge-lrp.ts';
import { convergeTask, surplusFailures } from './converge-task.ts';
import type { Decision } from './decision.ts';
import { createDrainTurns, drainOfPastBoot, finishedDrain } from './drain.ts';
import { stepEveryCell } from './every-cell.ts';
import { stepRebalance } from './rebalance-step.ts';
import { type Scope, wholeLrp } from './scope.ts';
import { pausedCells } from './storm.ts';
import { stepRollout } from './updates/rollout.ts';
import { lrpToPlace, taskToPlace } from './volumes/storage.ts';

/** An index or task to recheck at a given time. */
export interface Due {
  readonly at: Millis;
  readonly what: DueKey;
}

export type DueKey =
  | { readonly kind: 'index'; readonly guid: ProcessGuid; readonly index: number }
  | { readonly kind: 'task'; readonly guid: TaskGuid };

export interface ConvergeInput {
  readonly state: ClusterState;
  readonly scope: Scope;
  readonly now: Millis;
  /** See `Moment`. Omitted if no host has service addresses. */
  readonly routes?: number | undefined;
}

export interface ConvergeResult {
  readonly decisions: readonly Decision[];
  /** Instances and tasks that need to be placed. */
  readonly work: readonly Work[];
  /** When to check again, even if nothing changes. */
  readonly due: readonly Due[];
}

interface Collected {
  readonly decisions: Decision[];
  readonly work: Work[];
  readonly due: Due[];
}

/** Indexes per step, which takes about 25 ms of CPU time. */
const indexesPerStep = 10_000;

export const converge = (input: ConvergeInput): ConvergeResult => allAtOnce(convergeSteps(input));

/**
 * Like `converge`, but yields so that a server with 250,000 instances stays responsive. The state may safely change
 * between steps, because each write compares the records it was based on, and changed records are re-evaluated.
 */
export function* convergeSteps(input: ConvergeInput): Generator<void, ConvergeResult> {
  const { state, scope, now, routes = Number.POSITIVE_INFINITY } = input;
  const into: Collected = { decisions: [], work: [], due: [] };
  let looked = 0;
  const paused = pausedCells(state.roster?.value);
  const turns = createDrainTurns(state);
  const context: ConvergeContext = { state, now, routes, paused, turns };
  into.decisions.push(...surplusFailures(context));
  into.decisions.push(...stepRebalance(state, now));
  for (const [guid, marked] of scope.all ? everyLrp(state) : scope.lrps) {
    const desired = state.desired.get(guid);
    const turns = convergeLrp(context, guid, desired, into);
    if (turns === undefined) continue;

    const indexes = marked.has(wholeLrp) ? everyIndex(state, guid, desired?.value) : withTurns(marked, turns);
    for (const index of indexes) {
      looked += 1;
      if (looked % indexesPerStep === 0) yield;
      convergeOneIndex(
        context,
        { guid, index, desired: desired?.value, hasTurn: turns.includes(index) },
        into,
      );
    }
  }

  for (const guid of scope.all ? state.tasks.keys() : scope.tasks) convergeOneTask(context, guid, into);
  for (const cellId of scope.all ? state.cellSpecs.keys() : scope.cells) convergeCell(state, cellId, into);
  return into;
}

const whole: ReadonlySet<number> = new Set([wholeLrp]);

/** Every name that has a definition, an instance or a rollout. */
function* everyLrp(state: ClusterState): Generator<readonly [ProcessGuid, ReadonlySet<number>]> {
  const { desired, actual, rollouts } = state;
  for (const guid of desired.keys()) yield [guid, whole];
  for (const guid of actual.keys()) if (!desired.has(guid)) yield [guid, whole];
  for (const guid of rollouts.keys()) if (!desired.has(guid) && !actual.has(guid)) yield [guid, whole];
}

const withTurns = (marked: ReadonlySet<number>, turns: readonly number[]): ReadonlySet<number> =>
  turns.length === 0 ? marked : new Set([...marked, ...turns]);

function convergeCell(state: ClusterState, cellId: CellId, into: Collected): void {
  const rebooted = drainOfPastBoot(state, cellId);
  if (rebooted !== undefined) {
    into.decisions.push({ kind: 'undrain', spec: rebooted, because: { code: 'rebooted' } });
    return;
  }
  const spec = finishedDrain(state, cellId);
  if (spec === undefined) return;
  into.decisions.push({ kind: 'finishDrain', spec, because: { code: 'empty' } });
}

// A shared index set for the common case of a single instance.
const onlyFirst: ReadonlySet<number> = new Set([0]);

/** Indexes that have a record or should have one. */
function everyIndex(
  state: ClusterState,
  guid: ProcessGuid,
  desired: DesiredLrp | undefined,
): ReadonlySet<number> {
  const known = state.actual.get(guid);
  if (desired?.instances === 1 && known?.size === 1 && known.has(0) && isWanted(desired, 0)) return onlyFirst;
  const indexes = new Set<number>(known?.keys());
  for (const index of desired === undefined ? [] : wantedIndexes(desired)) indexes.add(index);
  return indexes;
}

/**
 * Makes LRP-level decisions. Returns the indexes that a rollout is replacing, or undefined to skip the LRP's instances
 * in this pass.
 */
function convergeLrp(
  context: ConvergeContext,
  guid: ProcessGuid,
  desired: Versioned<DesiredLrp> | undefined,
  into: Collected,
): readonly number[] | undefined {
  const { state } = context;
  // If the LRP's record is unreadable, its desired state is unknown, so leave it alone.
  if (desired === undefined && state.corrupt.has(desiredKey(guid))) return undefined;

  const assigned = desired && stepEveryCell(state, desired);
  if (assigned !== undefined) {
    into.decisions.push(assigned);
    return undefined;
  }

  const rollout = stepRollout(state, guid, context.now);
  if (rollout.decision !== undefined) {
    // Writing this decision triggers a re-evaluation of the whole LRP.
    into.decisions.push(rollout.decision);
    return undefined;
  }

  if (rollout.dueAt !== undefined) {
    into.due.push({ at: rollout.dueAt, what: { kind: 'index', guid, index: wholeLrp } });
  }

  const removedAt = desired?.value.removedAt;
  if (desired !== undefined && removedAt !== undefined && !state.actual.has(guid)) {
    if (isEndingStrays(context, guid, removedAt)) return undefined;
    const definitions = [...(state.definitions.get(guid)?.values() ?? [])];
    into.decisions.push({ kind: 'forget', desired, definitions, because: { code: 'forgotten' } });
    return undefined;
  }
  return rollout.turns;
}

interface Index {
  readonly guid: ProcessGuid;
  readonly index: number;
  readonly desired: DesiredLrp | undefined;
  readonly hasTurn: boolean;
}

function convergeOneIndex(
  context: ConvergeContext,
  { guid, index, desired, hasTurn }: Index,
  into: Collected,
): void {
  const { state } = context;
  const verdict = convergeIndex(context, guid, index, desired);
  if (verdict.decisions.length > 0) into.decisions.push(...verdict.decisions);
  if (verdict.unclaimed && desired !== undefined) {
    const record = state.actual.get(guid)?.get(index)?.ordinary?.value;
    const work = lrpToPlace(state, lrpToStart(state, desired, index, record), index);
    into.work.push(hasTurn ? asRenewal(state, work) : work);
  }
  if (verdict.dueAt !== undefined) into.due.push({ at: verdict.dueAt, what: { kind: 'index', guid, index } });
}

/** Marks a workload as a rollout replacement. */
function asRenewal(state: ClusterState, work: LrpWork): LrpWork {
  const { guid, index } = work;
  const { suspect, evacuating } = state.actual.get(guid)?.get(index) ?? {};
  const turn = state.rollouts.get(guid)?.value.turns.find((turn) => turn.index === index);
  const ownsRoom = (suspect ?? evacuating) === undefined && turn !== undefined && turn.hadNone !== true;
  return { ...work, isRenewal: true, ...(ownsRoom ? { ownsRoom } : {}) };
}

/** Whether a cell still has to stop unknown containers of a removed LRP. */
function isEndingStrays({ state, now }: ConvergeContext, guid: ProcessGuid, removedAt: Millis): boolean {
  if (now - removedAt > defaults.stopDeadlineMs) return false;
  return straysOfLrp(state, guid, now).some(({ cellId }) => !isLost(state, cellId));
}

function convergeOneTask(context: ConvergeContext, guid: TaskGuid, into: Collected): void {
  const { state } = context;
  const task = state.tasks.get(guid);
  if (task === undefined || state.corrupt.has(taskKey(guid))) return;
  const verdict = convergeTask(context, task);
  if (verdict.decision !== undefined) into.decisions.push(verdict.decision);
  if (verdict.pending) into.work.push(taskToPlace(state, task.value));
  if (verdict.dueAt !== undefined) into.due.push({ at: verdict.dueAt, what: { kind: 'task', guid } });
}
