/** Pauses, resumes or rolls back an update. */

import { SkepError } from '../../base/core/errors.ts';
import type { Rollout, RolloutProblemCode } from '../../model/rollout.ts';
import { haltOf, openRollout } from '../../model/rollout.ts';
import { desiredKey, rolloutKey } from '../../store/core/keys.ts';
import {
  continueUpdate,
  failUpdate,
  pauseUpdate,
  returnUpdate,
  type UpdateStep,
} from '../../store/core/updates.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../context.ts';
import { livingLrp } from '../lookup.ts';
import { pauseFollowing } from '../records/gitops.ts';
import { rolloutView } from '../views/rollouts.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';

export const putsOf = ({ next, lrp, failed }: UpdateStep) => [
  put(rolloutKey(next.guid), next),
  ...(lrp === undefined ? [] : [put(desiredKey(next.guid), lrp)]),
  ...(failed === undefined ? [] : [put(failed.record.key, failed.value)]),
];

/** Fails an update, even if it has just succeeded. */
export async function recallUpdate(
  context: ApiContext,
  { guid, id }: Rollout,
  text: string,
  call: Call,
  code: RolloutProblemCode = 'earlier',
): Promise<void> {
  const { state } = context.replica;
  await write(context, call, [desiredKey(guid), rolloutKey(guid)], ([record, rolloutRecord]) => {
    const stored = decodeRecord('rollout', rolloutRecord);
    const change = stored?.change;
    if (stored?.id !== id || change === undefined || change.back !== undefined) return { result: undefined };
    if (haltOf(stored) !== undefined) return { result: undefined };

    const { ended: _ended, ...rollout } = stored;
    const back = { now: context.clock.now(), problem: { code, text } };
    const step = failUpdate(state, livingLrp(state, guid, record), { ...rollout, change }, back);
    const action = step.lrp ? `rolling back to version ${change.from}` : 'pausing the update';
    const message = `${action} because ${text}`;
    const line = putEvent(context, call, { type: 'lrp.changed', subject: guid, message });
    return { puts: [...putsOf(step), line], result: undefined };
  });
}

/** Gives an update that a failure has paused another attempt. */
export async function retryUpdate(context: ApiContext, guid: Rollout['guid'], call: Call): Promise<void> {
  if (haltOf(context.replica.state.rollouts.get(guid)?.value) === undefined) return;
  await steerUpdate(context, { params: { guid, order: 'continue' } }, call);
}

const steerUpdate: Handler<'steerUpdate'> = async (context, { params: { guid, order } }, call) => {
  const state = await currentState(context, call.signal);
  const keys = [desiredKey(guid), rolloutKey(guid)];
  const { revision, result } = await write<Rollout>(context, call, keys, ([record, rolloutRecord]) => {
    const desired = livingLrp(state, guid, record);
    const rollout = openRollout(decodeRecord('rollout', rolloutRecord));
    const change = rollout?.change;
    if (rollout === undefined || change === undefined) {
      throw new SkepError('ResourceNotFound', `no update of "${guid}" is in progress`, {
        hint: `to roll back to an earlier version: skep rollback ${guid}`,
      });
    }
    const { actor: by } = call;
    const now = context.clock.now();
    const isAgain = {
      pause: change.pause !== undefined && change.pause.problem === undefined,
      continue: change.pause === undefined,
      abort: change.back !== undefined && change.pause === undefined,
    }[order];
    if (isAgain) return { result: rollout };
    const steps: Readonly<Record<typeof order, () => UpdateStep>> = {
      pause: () => ({ next: pauseUpdate(rollout, change, { at: now, by }) }),
      continue: () => ({ next: continueUpdate(rollout, change) }),
      abort: () => {
        const problem = { code: 'aborted', text: `${by} requested a rollback` };
        return returnUpdate(state, desired, { ...rollout, change }, { now, by, problem });
      },
    };
    const step = steps[order]();
    const what = `the ${rollout.kind} to version ${change.to}`;
    const message = {
      pause: `${what} was paused`,
      continue: `${what} was resumed`,
      abort: `${what} was cancelled: rolling back to version ${change.from}`,
    }[order];
    const puts = [...putsOf(step), putEvent(context, call, { type: 'lrp.changed', subject: guid, message })];
    return { puts, result: step.next };
  });
  const domain = order === 'abort' ? state.desired.get(guid)?.value.domain : undefined;
  const notes = domain === undefined ? [] : await pauseFollowing(context, call, domain, 'rollback');
  return {
    revision,
    rollout: rolloutView(context.replica.state, result),
    ...(notes.length > 0 && { notes }),
  };
};

export const steerHandlers = { steerUpdate };
