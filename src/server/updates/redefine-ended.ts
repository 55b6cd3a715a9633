/** Gives a finished one-shot service a new definition without running it again. */

import { SkepError } from '../../base/core/errors.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { openRollout } from '../../model/rollout.ts';
import { actualKey, desiredKey, rolloutKey } from '../../store/core/keys.ts';
import type { ApiContext, Call } from '../context.ts';
import { livingLrp } from '../lookup.ts';
import { hasEnded, instancesOf } from '../secrets/one-shot.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';
import { firstDefinition, newDefinition } from './definitions.ts';
import type { PinnedRequest } from './update-request.ts';
import { requestedUpdate } from './update-request.ts';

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
