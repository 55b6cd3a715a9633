/** Pause, resume and rollback transitions for updates, used by both the brain and operator requests. */

import { type Definition, definedBy } from '../../model/definition.ts';
import { type DesiredLrp, redefineLrp } from '../../model/desired-lrp.ts';
import type { Millis } from '../../model/ids.ts';
import { withPublishedPortsOf } from '../../model/port-alias.ts';
import type { Rollout, RolloutChange, RolloutProblem } from '../../model/rollout.ts';
import { changedDataOf } from './changed-data.ts';
import { lrpAt } from './definitions.ts';
import type { ClusterState } from './state.ts';
import type { Versioned } from './versioned.ts';

export interface UpdateStep {
  readonly next: Rollout;
  /** The LRP with its new desired definition, if that changes. */
  readonly lrp?: DesiredLrp;
  /** The definition that has failed, with the reason. */
  readonly failed?: { readonly record: Versioned<Definition>; readonly value: Definition };
}

interface Back {
  readonly now: Millis;
  readonly problem: RolloutProblem;
  /** The operator who asked for it. */
  readonly by?: string;
}

/** Pauses an update, so that no more instances are replaced until an operator decides. */
export function pauseUpdate(rollout: Rollout, change: RolloutChange, pause: RolloutChange['pause']): Rollout {
  return { ...rollout, turns: [], change: { ...change, pause } };
}

/** Resumes a paused update. If a problem paused it, earlier crashes are ignored from now on. */
export function continueUpdate(rollout: Rollout, { pause, canary, ...rest }: RolloutChange): Rollout {
  const code = pause?.problem?.code;
  const isCanary = code === 'canary' || canary === undefined;
  const round = code === undefined || code === 'canary' ? {} : nextRound(rest);
  return { ...rollout, change: { ...rest, ...(isCanary ? {} : { canary }), ...round } };
}

const nextRound = ({ round = 0 }: Pick<RolloutChange, 'round'>) => ({ round: round + 1 });

/** Handles a failure. The update pauses if the old version would start on changed data, and rolls back otherwise. */
export function failUpdate(
  state: ClusterState,
  desired: DesiredLrp,
  rollout: Rollout & { readonly change: RolloutChange },
  { now, problem }: Omit<Back, 'by'>,
): UpdateStep {
  const changedData = changedDataOf(state, desired, rollout, true);
  if (changedData === undefined && rollout.change.onFailure !== 'pause')
    return returnUpdate(state, desired, rollout, { now, problem });

  const change = { ...rollout.change, ...(changedData && { changedData }) };
  return { next: pauseUpdate(rollout, change, { at: now, problem }) };
}

/**
 * Rolls back to the previous definition. Pauses instead if it is already rolling back or has no previous definition. A
 * repeated operator request retries the rollback.
 */
export function returnUpdate(
  state: Pick<ClusterState, 'definitions' | 'actual'>,
  desired: DesiredLrp,
  rollout: Rollout & { readonly change: RolloutChange },
  { now, problem, by }: Back,
): UpdateStep {
  const { change } = rollout;
  const who = by === undefined ? {} : { by };
  if (change.back !== undefined && by !== undefined) return { next: continueUpdate(rollout, change) };

  const before = lrpAt(state, desired, change.from);
  if (change.back !== undefined || before === undefined || change.from === change.to) {
    return { next: pauseUpdate(rollout, change, { at: now, ...who, problem }) };
  }

  const { pause: _pause, replacedAt: _replaced, canary: _canary, ...kept } = change;
  const { crowdedSince: _crowded, stopsFirst: _stops, ...rest } = rollout;
  const { atOnce = rollout.atOnce, steadyMs = change.steadyMs, noOverlap } = change.backPace ?? {};
  const next = {
    ...rest,
    atOnce,
    turns: [],
    change: {
      ...kept,
      ...nextRound(kept),
      steadyMs,
      ...(noOverlap !== undefined && { noOverlap }),
      back: { at: now, ...who, problem },
    },
  };
  const republished = withPublishedPortsOf(desired, change.from, change.portAliases);
  const lrp = redefineLrp(republished, definedBy(before), change.from, now);
  const record = state.definitions.get(desired.guid)?.get(change.to);
  if (record === undefined) return { next, lrp };

  const failed = {
    at: now,
    text: problem.text,
    ...(neverRan(state, rollout, problem) && { neverRan: true }),
  };
  return { next, lrp, failed: { record, value: { ...record.value, failed } } };
}

/** Whether it is certain that no container of the new definition has touched any data. */
function neverRan(
  { actual }: Pick<ClusterState, 'actual'>,
  rollout: Rollout,
  { code }: RolloutProblem,
): boolean {
  const { kind, guid, change } = rollout;
  if (kind !== 'update' || change?.before !== undefined || !['unprepared', 'no-place'].includes(code))
    return false;
  return [...(actual.get(guid)?.values() ?? [])].every(({ ordinary, suspect, evacuating }) => {
    const lrp = ordinary?.value;
    const hasNoPlace = lrp?.state === 'UNCLAIMED' && evacuating !== undefined;
    return suspect === undefined && lrp !== undefined && (hasNoPlace || lrp.definition !== change?.to);
  });
}
