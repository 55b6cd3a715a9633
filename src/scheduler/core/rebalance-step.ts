/**
 * Executes a rebalance by starting moves and removing finished ones. Each move evacuates one instance, which runs until
 * its replacement is running on the target. Progress is derived from stored records alone.
 */

import type { LrpWork } from '../../model/auction.ts';
import { defaults } from '../../model/defaults.ts';
import { wantedInstances } from '../../model/desired-lrp.ts';
import type { InstanceGuid, Millis } from '../../model/ids.ts';
import type { RequestedMove } from '../../model/rebalance.ts';
import { isOpen } from '../../store/core/claims.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ActualSlots } from '../../store/core/versioned.ts';
import { faultyCellsOf } from './auction/last-resort.ts';
import type { Decision } from './decision.ts';
import { progressOf } from './updates/replacement.ts';

/** How many moves run at one time. */
export const movingMax = 5;

type Stage = 'waits' | 'moves' | 'over';

export function stepRebalance(state: ClusterState, now: Millis): Decision[] {
  const record = state.rebalance;
  if (record === undefined) return [];
  const kept: RequestedMove[] = [];
  const waiting: RequestedMove[] = [];
  for (const move of record.value.moves) {
    const stage = stageOf(state, move, now);
    if (stage !== 'over') kept.push(move);
    if (stage === 'waits') waiting.push(move);
  }

  const free = movingMax - (kept.length - waiting.length);
  const begun = waiting.slice(0, Math.max(0, free)).flatMap((move) => begin(state, move));
  if (kept.length === record.value.moves.length) return begun;
  const because = { code: 'moves-left', count: kept.length, of: record.value.asked } as const;
  return [...begun, { kind: 'progressRebalance', rebalance: record, moves: kept, because }];
}

function begin(state: ClusterState, { guid, index, from, to }: RequestedMove): Decision[] {
  const record = state.actual.get(guid)?.get(index)?.ordinary;
  if (record === undefined) return [];
  return [{ kind: 'evacuate', record, because: { code: 'rebalanced', from, to } }];
}

function stageOf(state: ClusterState, move: RequestedMove, now: Millis): Stage {
  const slots: ActualSlots = state.actual.get(move.guid)?.get(move.index) ?? {};
  if (slots.evacuating?.value.instanceGuid === move.instanceGuid) {
    return hasFailed(state, slots, now) ? 'over' : 'moves';
  }
  return mayBegin(state, slots, move, now) ? 'waits' : 'over';
}

/** Whether the replacement cannot be placed, crashed or timed out. If so, the old instance stays. */
function hasFailed(state: ClusterState, { ordinary }: ActualSlots, now: Millis): boolean {
  if (ordinary === undefined) return false;
  const progress = progressOf(state, ordinary.value);
  if (progress === 'starting') return now - ordinary.value.since > defaults.claimDeadlineMs;
  return progress === 'crashed' || progress === 'nowhere';
}

/** If anything relevant changed since the request, the move is dropped. The next rebalance can plan it again. */
function mayBegin(state: ClusterState, slots: ActualSlots, move: RequestedMove, now: Millis): boolean {
  const desired = state.desired.get(move.guid)?.value;
  const lrp = slots.ordinary?.value;
  if (desired === undefined || lrp?.state !== 'RUNNING' || lrp.retire !== undefined) return false;
  if (lrp.instanceGuid !== move.instanceGuid || move.index >= wantedInstances(desired)) return false;
  if (slots.suspect !== undefined || slots.evacuating !== undefined) return false;
  // The drain will move it anyway, to any cell with capacity.
  const isDrained = state.cellSpecs.get(move.from)?.value.drain !== undefined;
  const isLastResort = faultyCellsOf(state, move.guid, now).has(move.to);
  return isOpen(state, move.to) && !isDrained && !isLastResort && state.cells.has(move.from);
}

/** The move that an evacuating instance belongs to. */
export function moveOf(
  state: ClusterState,
  instanceGuid: InstanceGuid | undefined,
): RequestedMove | undefined {
  if (state.rebalance === undefined || instanceGuid === undefined) return undefined;
  return state.rebalance.value.moves.find((move) => move.instanceGuid === instanceGuid);
}

/** A replacement may go only to the target of its move. */
export function towardsTarget(state: ClusterState, work: LrpWork): LrpWork {
  if (state.rebalance === undefined) return work;
  const evacuating = state.actual.get(work.guid)?.get(work.index)?.evacuating;
  const move = moveOf(state, evacuating?.value.instanceGuid);
  return move === undefined ? work : { ...work, home: move.to };
}
