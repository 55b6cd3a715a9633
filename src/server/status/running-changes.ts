/** Lists the operations in progress: restarts, updates, drains and a rebalance. */

import type { RunningChange } from '../../api/status/status-shapes.ts';
import { isPreparingDrain } from '../../model/pending-drain.ts';
import { phaseOf } from '../../model/rollout.ts';
import { rolloutCounts } from '../../store/core/rollouts.ts';
import type { ClusterState } from '../../store/core/state.ts';

/** Oldest first. A failed restart stays listed for a few minutes, so users can see why. */
export function runningChanges(state: ClusterState): RunningChange[] {
  return [...restarts(state), ...drains(state), ...rebalances(state)].sort((a, b) => a.at - b.at);
}

function restarts(state: ClusterState): RunningChange[] {
  return [...state.rollouts.values()].flatMap(({ value }) => {
    const { change } = value;
    const problem = value.ended?.problem ?? change?.pause?.problem ?? change?.back?.problem;
    const isExpected = problem === undefined || problem.code === 'stopped' || problem.code === 'aborted';
    if (value.ended !== undefined && isExpected) return [];
    const { kind, guid: name, by, at } = value;
    const { done, of } = rolloutCounts(state, value);
    const phase = phaseOf(value);
    const why = problem === undefined ? {} : { problem: problem.text };
    return [{ kind, name, done, of, by, at, phase, ...why }];
  });
}

function drains(state: ClusterState): RunningChange[] {
  return [...state.cellSpecs.values()].flatMap(({ value: spec }) => {
    const { cellId, pendingDrain } = spec;
    const drain = isPreparingDrain(spec) ? pendingDrain : spec.drain;
    const tasks = state.tasksByCell.get(cellId)?.size ?? 0;
    const left = (state.claimsByCell.get(cellId)?.size ?? 0) + tasks;
    if (drain === undefined || left === 0) return [];
    const of = Math.max(left, spec.drain?.instances ?? 0);
    return [{ kind: 'drain', name: cellId, done: of - left, of, by: drain.by, at: drain.at }];
  });
}

function rebalances({ rebalance }: ClusterState): RunningChange[] {
  if (rebalance === undefined) return [];
  const { by, at, asked, moves } = rebalance.value;
  return [{ kind: 'rebalance', name: '', done: asked - moves.length, of: asked, by, at }];
}
