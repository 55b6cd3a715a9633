/** Converts an auction result into writes and events. */
import type { ClaimTerms } from '../../../model/actual-lrp.ts';
import type { Eviction, LrpWork, Placement } from '../../../model/auction.ts';
import type { ClusterEvent } from '../../../model/event.ts';
import { instanceName, type Millis } from '../../../model/ids.ts';
import type { Mutation } from '../../../store/core/records.ts';
import { rolloutMark } from '../../../store/core/rollouts.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { event, rejectedEvents, unplacedEvents } from '../brain-events.ts';
import type { DecisionOf } from '../decision.ts';
import {
  assignMutation,
  claimMutation,
  type MutationContext,
  refuseLrpMutation,
  refuseTaskMutation,
  withReplace,
} from '../mutations.ts';
import { withVolumes } from '../volumes/volume-claims.ts';
import { definitionOf, isLastTry, type Refused } from './refused.ts';
import { isLrp, type Waiting } from './waiting.ts';

export interface Placed {
  readonly waiting: Waiting;
  readonly placement: Placement;
}

export function placedMutation(
  state: ClusterState,
  { waiting, placement }: Placed,
  context: MutationContext,
): Mutation {
  const claim = isLrp(waiting)
    ? claimMutation(waiting.record, placement.cellId, context, termsOf(state, waiting.work))
    : assignMutation(waiting.record, placement.cellId, context.now);
  return withVolumes(state, whole(claim, waiting, context.now), placement, context);
}

/** Uses the workload's definition number, because the auction checked capacity for that definition. */
function termsOf(state: ClusterState, work: LrpWork): ClaimTerms {
  const { guid, rules, isOnEveryCell } = work;
  const sticky = rules.sticky || isOnEveryCell;
  return { sticky, rollout: rolloutMark(state, guid), definition: definitionOf(work) };
}

export function refusedMutation({ waiting, refusal, counts }: Refused, now: Millis): Mutation {
  if (!isLrp(waiting)) return refuseTaskMutation(waiting.record, refusal, counts, now);
  return whole(refuseLrpMutation(waiting.record, refusal, now, definitionOf(waiting.work)), waiting, now);
}

const whole = (mutation: Mutation, { replace }: Waiting, now: Millis): Mutation =>
  replace === undefined ? mutation : withReplace(mutation, replace, now);

/** The decisions that were written together with these claims or refusals. */
export const replacesOf = (written: readonly (Placed | Refused)[]): DecisionOf<'replace'>[] =>
  written.flatMap(({ waiting }) => waiting.replace ?? []);

/** Returns the events for committed placement failures. */
export function refusedEvents(written: readonly Refused[], now: Millis): ClusterEvent[] {
  const unplaced = (isMeant: (item: Refused) => boolean) =>
    written.filter(isMeant).map(({ waiting, refusal }) => ({ work: waiting.work, refusal }));
  const failed = unplaced(({ waiting, counts }) => counts && isLastTry(waiting));
  const rejected = unplaced(({ waiting, counts }) => counts && !isLastTry(waiting));
  const changed = unplaced(({ news }) => news);

  return [
    ...unplacedEvents(changed, now),
    ...rejectedEvents(rejected, now),
    ...failed.map(({ work, refusal }) =>
      event('task.completed', now, work.guid, `failed: ${refusal.message}`),
    ),
  ];
}

/** Retires the preempted instances. The preempting workload is placed once their capacity is free. */
export function evictionDecisions(
  state: ClusterState,
  evictions: readonly Eviction[],
): DecisionOf<'retire'>[] {
  return evictions.flatMap(({ guid, index, cellId, work }) => {
    const record = state.actual.get(guid)?.get(index)?.ordinary;
    if (record?.value.cellId !== cellId) return [];
    const by = instanceName(work.guid, work.index);
    return [{ kind: 'retire', record, because: { code: 'preempted', by, priority: work.priority } }];
  });
}
