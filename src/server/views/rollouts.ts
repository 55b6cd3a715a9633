/** The progress of an update or restart, as the API returns it. */

import type { RolloutView } from '../../api/updates/rollout-routes.ts';
import type { Rollout } from '../../model/rollout.ts';
import { openPreparations, phaseOf } from '../../model/rollout.ts';
import { volumesToRestore } from '../../store/core/changed-data.ts';
import { rolloutCounts } from '../../store/core/rollouts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { haltAdvice } from '../mounts/halt-advice.ts';
import { dataAfterReturn } from '../mounts/undo-plan.ts';

export function rolloutView(state: ClusterState, rollout: Rollout): RolloutView {
  const { kind, id, by, at, atOnce, turns, ended, change } = rollout;
  const problem = ended?.problem ?? change?.pause?.problem ?? change?.back?.problem;
  const { done, skipped, of } = rolloutCounts(state, rollout);
  const isRestoring = volumesToRestore(state, rollout) !== undefined;
  const phase = isRestoring ? 'returning' : phaseOf(rollout);
  const until =
    phase === 'watching' && change !== undefined ? (change.replacedAt ?? at) + change.watchMs : undefined;
  const preparingOn = [...new Set(openPreparations(rollout))];
  const halt = isRestoring ? undefined : haltAdvice(state, rollout);
  const data = halt ? `${halt.text}. ${halt.hint}` : dataAfterReturn(state, rollout);
  return {
    kind,
    id,
    by,
    at,
    atOnce,
    done,
    of,
    skipped,
    turns: turns.map(({ index }) => index),
    phase,
    ...(preparingOn.length > 0 && { preparingOn }),
    ...(change === undefined ? {} : { from: change.from, to: change.to }),
    ...(change?.before === undefined ? {} : { before: change.before.task }),
    ...(until === undefined ? {} : { until }),
    ...(ended === undefined ? {} : { endedAt: ended.at }),
    ...(problem === undefined ? {} : { problem }),
    ...(data === undefined ? {} : { data }),
  };
}
