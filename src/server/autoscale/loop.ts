/**
 * Scales LRPs with their load, on the leader. The LRP record stores the last step. Later samples are only in memory, so
 * a new leader waits a full period before scaling down.
 */

import { messageOf } from '../../base/core/errors.ts';
import { type DesiredLrp, updateLrp } from '../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { openRollout } from '../../model/rollout.ts';
import { rolloutKey } from '../../store/core/keys.ts';
import type { Versioned } from '../../store/core/versioned.ts';
import { isAsleep } from '../../wording/workloads/autoscale-text.ts';
import type { ApiContext, Call } from '../context.ts';
import { leaderLoop, type Pass, type Term } from '../leader-loop.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';
import { lookEveryMs, type Step, stepAutoscale, type Watch } from './core/autoscale-step.ts';
import { situationOf, trafficOf } from './situation.ts';

export const autoscaler = leaderLoop({
  name: 'autoscale',
  everyMs: lookEveryMs,
  debounceMs: 0,
  maxDelayMs: 0,
  isNeeded: ({ autoscaleLrps }) => autoscaleLrps.size > 0,
  begin: follow,
});

function follow(context: ApiContext, term: Term): Pass {
  const { replica, dispatcher, clock } = context;
  const call = { ...term.call, actor: 'autoscaling' };
  const watches = new Map<ProcessGuid, Watch>();
  /** Remembers which route of each LRP had a request, because a report may be replaced between two samples. */
  const used = new Map<string, string>();

  /** Between the regular samples, only scales LRPs up from zero. */
  async function pass({ sweep }: { readonly sweep: boolean }): Promise<void> {
    const { state } = replica;
    const traffic = trafficOf(context);
    const writes: Promise<void>[] = [];
    for (const guid of new Set([...state.autoscaleLrps, ...watches.keys()])) {
      const record = state.desired.get(guid);
      if (!sweep && record?.value.instances !== 0) continue;
      const seen = record && situationOf(context, record.value, traffic);
      if (record === undefined || seen === undefined) {
        watches.delete(guid);
        continue;
      }
      const usedRoute = seen.usedRoute ?? used.get(guid);
      const { watch, step } = stepAutoscale({ ...seen, usedRoute }, watches.get(guid), clock.monotonic());
      watches.set(guid, watch);
      if (step !== undefined) writes.push(take(context, record, step, call));
    }
    if (sweep) used.clear();
    await Promise.all(writes);
  }

  const unsubscribe = dispatcher.edge.onReport(() => {
    for (const [guid, { route }] of trafficOf(context).visits) {
      used.set(guid, route);
      const lrp = replica.state.desired.get(guid as ProcessGuid)?.value;
      if (lrp !== undefined && isAsleep(lrp)) term.wake();
    }
  });
  call.signal.addEventListener('abort', () => unsubscribe?.(), { once: true });
  return pass;
}

/** Writes nothing if the LRP was changed concurrently. Never throws, because a backoff would keep clients waiting. */
async function take(
  context: ApiContext,
  { key, revision, value: lrp }: Versioned<DesiredLrp>,
  { to, text }: Step,
  call: Call,
): Promise<void> {
  const { guid } = lrp;
  try {
    await write(context, call, [key, rolloutKey(guid)], ([record, rollout]) => {
      if (
        record?.revision !== revision ||
        (to < lrp.instances && openRollout(decodeRecord('rollout', rollout)))
      )
        return { result: undefined };
      const at = context.clock.now();
      const next = { ...updateLrp(lrp, { instances: to }, at), autoscaled: { at, text } };
      const line = putEvent(context, call, { type: 'lrp.changed', subject: guid, message: text });
      return { puts: [put(key, next), line], result: undefined };
    });
  } catch (error) {
    if (!call.signal.aborted)
      context.log.warn('autoscale.step_failed', { guid, to, reason: messageOf(error) });
  }
}
