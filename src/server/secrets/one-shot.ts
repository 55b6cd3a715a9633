/** A new secret repeats no one-shot service. The service gets a new definition, and uses that at its next run. */
import { SkepError } from '../../base/core/errors.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { actualKey, desiredKey, rolloutKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { isApplying } from '../applications/records.ts';
import type { ApiContext, Call } from '../context.ts';
import { livingLrp } from '../lrps/lrps.ts';
import { recordsOf } from '../rows.ts';
import { firstDefinition, newDefinition } from '../updates/definitions.ts';
import { openRollout, type PinnedRequest, requestedUpdate } from '../updates/update-request.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';

/** All their records change in one transaction. */
const instancesMax = 50;

const instancesOf = (state: ClusterState, { guid }: DesiredLrp): ActualLrp[] =>
  [...(state.actual.get(guid)?.values() ?? [])].flatMap((slots) => [...recordsOf(slots)]);

const hasEnded = ({ state, isFinal }: ActualLrp): boolean =>
  state === 'COMPLETED' || (state === 'CRASHED' && isFinal === true);

/** How an LRP gets a new version. `later`: its run, or the apply that judges it, must end first. */
export function wayToNewVersion(
  state: ClusterState,
  lrp: DesiredLrp,
): 'update' | 'redefine' | 'later' | 'skip' {
  if (lrp.completes === undefined) return 'update';
  const instances = instancesOf(state, lrp);
  if (lrp.completes === 'must' && instances.some(({ cellId }) => cellId !== undefined)) return 'later';
  if (!instances.some(hasEnded)) return 'update';
  const application = state.applications.get(lrp.domain)?.value;
  if (application !== undefined && isApplying(application)) return 'later';
  return instances.every(hasEnded) && instances.length <= instancesMax ? 'redefine' : 'skip';
}

/** Stores the new definition. The instances count as having ended with it. */
export async function redefineEnded(
  context: ApiContext,
  lrp: DesiredLrp,
  request: PinnedRequest,
  call: Call,
): Promise<void> {
  const { state } = context.replica;
  const { guid } = lrp;
  const instanceKeys = instancesOf(state, lrp).map(({ index }) => actualKey(guid, index));
  await write(
    context,
    call,
    [desiredKey(guid), rolloutKey(guid), ...instanceKeys],
    ([record, rollout, ...others]) => {
      const desired = livingLrp(state, guid, record);
      const instances = others.flatMap((one) => decodeRecord('actual', one) ?? []);
      if (openRollout(decodeRecord('rollout', rollout)) !== undefined || !instances.every(hasEnded))
        throw new SkepError('ResourceConflict', `${guid} has just started another run`);
      const at = context.clock.now();
      const { next } = requestedUpdate(state, desired, undefined, request, at);
      const made = newDefinition(
        state,
        next,
        { at, by: call.actor, message: request.message },
        desired.generation,
      );
      const message = `service version ${next.generation} applies from the next run (${request.message})`;
      const puts = [
        ...firstDefinition(state, desired),
        made.put,
        put(desiredKey(guid), next),
        ...instances.map((one) => put(actualKey(guid, one.index), endedWith(one, next.generation, at))),
        putEvent(context, call, { type: 'lrp.changed', subject: guid, message }),
      ];
      return { puts, deletes: made.surplus, result: undefined };
    },
  );
}

const endedWith = (lrp: ActualLrp, definition: number, now: number): ActualLrp => ({
  ...lrp,
  definition,
  ...(lrp.state === 'COMPLETED' && lrp.completed && { completed: { ...lrp.completed, definition } }),
  updatedAt: now,
  modificationIndex: lrp.modificationIndex + 1,
});
