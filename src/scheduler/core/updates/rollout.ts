/**
 * Replaces an LRP's instances a few at a time. `stepRollout` picks the instances and evaluates their replacements, and
 * `renewal` starts each replacement. leaving.ts then stops the old instance once the new one is ready, or keeps it if
 * the replacement fails.
 *
 * Restarts and updates share this code, which relies only on `isOutdated` and the policy in the record.
 */

import type { ActualLrp } from '../../../model/actual-lrp.ts';
import { defaults } from '../../../model/defaults.ts';
import type { DesiredLrp } from '../../../model/desired-lrp.ts';
import type { Millis, ProcessGuid } from '../../../model/ids.ts';
import type { MoveCause } from '../../../model/move-cause.ts';
import {
  endRollout,
  hasTurn,
  isOutdated,
  type Rollout,
  type RolloutProblem,
  targetOf,
} from '../../../model/rollout.ts';
import { withDataNotes } from '../../../store/core/changed-data.ts';
import { lrpAt } from '../../../store/core/definitions.ts';
import { rolloutKey } from '../../../store/core/keys.ts';
import { activeRollout, rolloutCounts } from '../../../store/core/rollouts.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { failUpdate, type UpdateStep } from '../../../store/core/updates.ts';
import type { ActualSlots, Versioned } from '../../../store/core/versioned.ts';
import type { DecisionOf, LrpDecision } from '../decision.ts';
import { isUntested, missedUpdate } from './missed-update.ts';
import { isReady, type Moment, type ReplacementHealth, stopGently } from './replacement.ts';
import { stepCommand } from './rollout-command.ts';
import { nextTurns } from './rollout-turns.ts';
import { mayStopNow, mustStopFirst } from './stop-first.ts';
import type { Work } from './turn-progress.ts';

interface RolloutVerdict {
  /** This must be written before anything else is decided about the LRP. */
  readonly decision?: DecisionOf<'stepRollout' | 'failTask'>;
  /** The indexes currently being replaced. */
  readonly turns: readonly number[];
  readonly dueAt?: Millis | undefined;
}

const noTurns: RolloutVerdict = { turns: [] };

/** The next step of the rollout of an LRP, if it has one. */
export function stepRollout(state: ClusterState, guid: ProcessGuid, now: Millis): RolloutVerdict {
  const record = state.rollouts.get(guid);
  const desired = state.desired.get(guid);
  const command = record === undefined ? {} : stepCommand(state, record.value, desired?.value, now);
  if (command.decision !== undefined) return { turns: [], decision: command.decision };
  if (desired === undefined || desired.value.removedAt !== undefined) {
    return record === undefined ? noTurns : decided(state, record, undefined);
  }

  if (record === undefined || record.value.ended !== undefined) {
    const missed = missedUpdate(state, desired.value, now);
    if (missed !== undefined) {
      const { key, revision } = record ?? { key: rolloutKey(guid), revision: 0 };
      return decided(state, { key, revision, value: missed }, { next: missed });
    }
  }
  if (record === undefined) return noTurns;

  const rollout = record.value;
  if (rollout.ended !== undefined) {
    if (isUntested(state, rollout)) return noTurns;
    const dueAt = rollout.ended.at + defaults.rolloutKeptMs;
    return dueAt <= now ? decided(state, record, undefined) : { turns: [], dueAt };
  }

  const noted = withDataNotes(state, desired.value, rollout);
  if (noted !== rollout) return decided(state, record, { next: noted });

  const work: Work = { state, now, rollout, desired: desired.value };
  const next = nextTurns(work);
  if ('code' in next) return failed(work, record, desired, next);

  const { turns, crowdedSince, stopsFirst, change = rollout.change } = next;
  if (next.isWaiting !== true && turns.length === 0) {
    return decided(state, record, { next: end(work, change?.back?.problem) });
  }

  const { crowdedSince: _since, stopsFirst: _first, ...rest } = rollout;
  const changed: Rollout = {
    ...rest,
    turns: [...turns],
    ...(change === undefined ? {} : { change }),
    ...(crowdedSince === undefined ? {} : { crowdedSince }),
    ...(stopsFirst === true ? { stopsFirst } : {}),
  };
  if (progressOf(changed) !== progressOf(rollout)) return decided(state, record, { next: changed });
  return { turns: rollout.turns.map(({ index }) => index), dueAt: next.dueAt ?? command.dueAt };
}

const progressOf = ({ turns, crowdedSince, stopsFirst, change }: Rollout): string =>
  JSON.stringify([turns, crowdedSince, stopsFirst, change]);

/** @param step undefined to delete the record */
function decided(
  state: ClusterState,
  rollout: Versioned<Rollout>,
  step: UpdateStep | undefined,
  desired?: Versioned<DesiredLrp>,
): RolloutVerdict {
  const { done: count, of } = rolloutCounts(state, step?.next ?? rollout.value);
  const because = { code: 'renewed', count, of } as const;
  const { next, lrp, failed: definition } = step ?? {};
  const redefined =
    lrp === undefined || desired === undefined ? {} : { redefined: { record: desired, value: lrp } };
  const failure = definition === undefined ? {} : { failed: definition };
  return { turns: [], decision: { kind: 'stepRollout', rollout, next, because, ...redefined, ...failure } };
}

/** Handles a failure by ending a restart, or by pausing or rolling back an update. */
function failed(
  work: Work,
  record: Versioned<Rollout>,
  desired: Versioned<DesiredLrp>,
  problem: RolloutProblem,
): RolloutVerdict {
  const { state, now, rollout } = work;
  const { change } = rollout;
  if (change === undefined || wouldRepeatFailure(work, change.from))
    return decided(state, record, { next: end(work, problem) });

  return decided(
    state,
    record,
    failUpdate(state, desired.value, { ...rollout, change }, { now, problem }),
    desired,
  );
}

/**
 * Whether the only instance had already failed with `noRestart` before the update, so that a rollback would rerun it.
 */
function wouldRepeatFailure({ state, rollout, desired }: Work, from: number): boolean {
  const hadNone = desired.instances === 1 && rollout.turns.some((turn) => turn.hadNone === true);
  return hadNone && rollout.change?.back === undefined && lrpAt(state, desired, from)?.noRestart === true;
}

const end = ({ state, now, rollout }: Work, problem?: RolloutProblem): Rollout =>
  endRollout(rollout, rolloutCounts(state, { ...rollout, turns: [] }), now, problem);

/** The rollout that replaces this instance now. */
export function turnOf(state: ClusterState, lrp: ActualLrp): Rollout | undefined {
  const rollout = turnAt(state, lrp);
  return rollout !== undefined && isOutdated(rollout, lrp) ? rollout : undefined;
}

function turnAt(state: ClusterState, { guid, index }: ActualLrp): Rollout | undefined {
  const rollout = state.rollouts.size === 0 ? undefined : activeRollout(state, guid);
  return rollout !== undefined && hasTurn(rollout, index) ? rollout : undefined;
}

function causeOf(rollout: Rollout): MoveCause {
  const definition = targetOf(rollout);
  if (definition === undefined) return { code: 'restarted', by: rollout.by };
  return { code: rollout.change?.back === undefined ? 'updated' : 'returned', definition };
}

/** Starts replacing an instance that the rollout has selected. The new one starts first if both can run at once. */
export function renewal(moment: Moment, slots: ActualSlots, desired: DesiredLrp): ReplacementHealth {
  const { state } = moment;
  const record = slots.ordinary;
  if (record === undefined || record.value.retire !== undefined) return {};

  const rollout = turnAt(state, record.value);
  if (rollout === undefined) {
    const isMissed = record.value.turnedAwayAt !== undefined;
    return isMissed ? { decision: { kind: 'welcomeBack', record, because: { code: 'not-replaced' } } } : {};
  }

  const because = causeOf(rollout);
  // Skip the backoff from earlier crashes, whichever definition it runs.
  if (record.value.state === 'CRASHED')
    return { decision: { kind: 'restart', record, because, isAfresh: true } };
  if (record.value.state === 'UNCLAIMED' || !isOutdated(rollout, record.value)) return {};
  if (record.value.state === 'COMPLETED')
    return { decision: { kind: 'restart', record, because, isAfresh: true } };
  if (record.value.state === 'CLAIMED') return { decision: { kind: 'retire', record, because } };
  // An earlier instance of this index is still evacuating and may be waiting for this one. This one is outdated, so
  // stop it unless it is ready.
  if (slots.evacuating !== undefined) {
    return isReady(state, record.value) ? {} : { decision: { kind: 'retire', record, because } };
  }

  const work = { state, rollout, desired };
  if (!mustStopFirst(work, record.value)) return { decision: { kind: 'evacuate', record, because } };
  return mayStopNow(work, record.value) ? stopGently(moment, record, because) : {};
}

/**
 * Handles a suspect whose cell reconnects while it is being replaced. It keeps serving, and its replacement continues.
 */
export function suspectIsRenewed(
  state: ClusterState,
  { suspect: record, evacuating }: ActualSlots,
  desired: DesiredLrp,
): LrpDecision | undefined {
  if (record?.value.state !== 'RUNNING' || record.value.retire !== undefined) return undefined;
  const rollout = evacuating === undefined ? turnOf(state, record.value) : undefined;
  if (rollout === undefined || mustStopFirst({ state, rollout, desired }, record.value)) return undefined;
  return { kind: 'evacuate', record, because: causeOf(rollout) };
}
