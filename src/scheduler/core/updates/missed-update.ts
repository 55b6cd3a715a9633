/** Catches up instances that missed an update because their host was down or drained until it ended. */

import type { ActualLrp } from '../../../model/actual-lrp.ts';
import { defaults } from '../../../model/defaults.ts';
import type { DesiredLrp } from '../../../model/desired-lrp.ts';
import type { Millis } from '../../../model/ids.ts';
import { isOutdated, type Rollout } from '../../../model/rollout.ts';
import { takesPart } from '../../../store/core/rollouts.ts';
import type { ClusterState } from '../../../store/core/state.ts';

export function missedUpdate(state: ClusterState, desired: DesiredLrp, now: Millis): Rollout | undefined {
  const { guid, generation, epoch } = desired;
  // Skip the search for LRPs that were never updated, which is most of them.
  const missed = state.definitions.has(guid) ? outdatedInstance(state, desired) : undefined;
  if (missed === undefined) return undefined;

  const id = `${epoch}-${generation}-${now}`;
  const common = { v: 1, guid, id, kind: 'update', by: 'brain', at: now, atOnce: 1 } as const;
  const previous = state.rollouts.get(guid)?.value;
  if (previous?.change?.to === generation && isUntested(state, previous)) {
    const { replacedAt: _replacedAt, ...checks } = previous.change;
    const change = { ...checks, from: missed.definition ?? 1, stopFirst: true };
    return { ...common, timeoutMs: previous.timeoutMs, turns: [], change };
  }

  const { updateSteadyMs: steadyMs, updateWatchMs: watchMs, updateTimeoutMs: timeoutMs } = defaults;
  const change = { from: generation, to: generation, steadyMs, watchMs, stopFirst: true };
  return { ...common, timeoutMs, turns: [], change };
}

/** Whether an update ended while every instance was unreachable. Its checks and rollback then apply to the catch-up. */
export function isUntested(state: ClusterState, rollout: Rollout): boolean {
  const { guid, kind, ended } = rollout;
  if (kind !== 'update' || ended?.done !== 0 || ended.problem !== undefined) return false;

  const placed = [...(state.actual.get(guid)?.values() ?? [])]
    .flatMap(({ ordinary, suspect, evacuating }) => [ordinary, suspect, evacuating])
    .flatMap((record) => record?.value ?? [])
    .filter((instance) => instance.state !== 'UNCLAIMED');
  return placed.length > 0 && placed.every((instance) => isOutdated(rollout, instance));
}

function outdatedInstance(state: ClusterState, desired: DesiredLrp): ActualLrp | undefined {
  for (const [index, { ordinary }] of state.actual.get(desired.guid) ?? []) {
    const { state: phase, retire, definition = 1 } = ordinary?.value ?? {};
    const isSettled = (phase === 'RUNNING' || phase === 'COMPLETED') && retire === undefined;
    if (isSettled && definition !== desired.generation && takesPart(state, desired, index))
      return ordinary?.value;
  }
  return undefined;
}
