/** Handlers for brain settings and rebalancing. */

import type { SettingsChange } from '../../api/cells/cell-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { type BrainSettings, defaultBrainSettings, requestWaitMsOf } from '../../model/cell-spec.ts';
import type { Millis } from '../../model/ids.ts';
import { requestRebalance } from '../../model/rebalance.ts';
import { rebalanceKey, settingsKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { currentState, type Handler } from '../context.ts';
import { planRebalance } from '../mounts/container-files.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';

const getSettings: Handler<'getSettings'> = async (context, _input, call) => {
  const state = await currentState(context, call.signal);
  return state.settings?.value ?? defaultBrainSettings;
};

/** Changes only the given fields. */
const updateSettings: Handler<'updateSettings'> = async (context, { body }, call) => {
  const state = await currentState(context, call.signal);
  const { revision, result } = await write(context, call, [settingsKey], ([record]) => {
    const before = decodeRecord('settings', record) ?? defaultBrainSettings;
    if (body.serviceRange !== undefined && body.serviceRange !== before.serviceRange)
      refuseOtherRange(state, before.serviceRange);
    const settings = changed(before, body, context.clock.now());
    if (JSON.stringify(settings) === JSON.stringify(before)) return { result: before };
    const message = `set ${Object.entries(body)
      .map(([name, value]) => `${name} to ${value}`)
      .join(', ')}`;
    const line = putEvent(context, call, { type: 'brain.settings', subject: 'brain', message });
    return { puts: [put(settingsKey, settings), line], result: settings };
  });
  return { revision, settings: result };
};

/** Changing the range would change every service address, which programs may have cached. */
function refuseOtherRange(state: ClusterState, range: string): void {
  const [first] = state.services.keys();
  if (first === undefined) return;
  const others = state.services.size - 1;
  const who = others === 0 ? `${first} has an address` : `${first} and ${others} more have addresses`;
  const message = `cannot change the service IP range ${range}, because ${who} in it`;
  throw new SkepError('InvalidStateTransition', message, {
    field: 'serviceRange',
    hint: 'the service IP range can only be changed while no service exposes ports',
  });
}

function changed(before: BrainSettings, change: SettingsChange, now: Millis): BrainSettings {
  const { stormConfirmForMs, ...plain } = change;
  const given = Object.fromEntries(Object.entries(plain).filter(([, value]) => value !== undefined));
  const { requestWaitSeconds, ...others } = { ...before, ...given };
  // Omit the default value, so that a later release can change it.
  const isDefault = requestWaitMsOf({ ...others, requestWaitSeconds }) === requestWaitMsOf(others);
  const next = isDefault ? others : { ...others, requestWaitSeconds };
  return stormConfirmForMs === undefined ? next : { ...next, stormConfirmedUntil: now + stormConfirmForMs };
}

// A rebalance is planned and stored here. The brain then carries out a few moves at a time.

/** Starts a rebalance, unless no move would help. Throws `ResourceConflict` while another is in progress. */
const rebalance: Handler<'rebalance'> = async (context, { body }, call) => {
  const state = await currentState(context, call.signal);
  const plan = await planRebalance(context, body.maxMoves, call);
  const { revision } = await write(context, call, [rebalanceKey], ([record]) => {
    const before = decodeRecord('rebalance', record);
    if (before !== undefined) {
      const message = `a rebalance is already in progress: ${before.moves.length} of ${before.asked} moves left`;
      const hint = "check its progress with 'skep status', or cancel it with 'skep rebalance --cancel'";
      throw new SkepError('ResourceConflict', message, { hint });
    }
    const next = requestRebalance(
      plan.moves,
      (guid, index) => state.actual.get(guid)?.get(index)?.ordinary?.value.instanceGuid,
      { by: call.actor, at: context.clock.now() },
    );
    if (next.moves.length === 0) return { result: undefined };
    const line = putEvent(context, call, {
      type: 'brain.rebalance',
      subject: 'brain',
      message: plan.summary,
    });
    return { puts: [put(rebalanceKey, next), line], result: undefined };
  });
  return { revision, plan };
};

/**
 * Deletes the record. The brain then decides for each move: if the replacement runs, the old instance stops, otherwise
 * it stays. Changes nothing when no rebalance is in progress.
 */
const stopRebalance: Handler<'stopRebalance'> = async (context, _input, call) => {
  const { revision, result } = await write(context, call, [rebalanceKey], ([record]) => {
    const before = decodeRecord('rebalance', record);
    if (before === undefined) return { result: { left: 0, asked: 0 } };
    const left = before.moves.length;
    const message = `rebalance cancelled with ${left} of ${before.asked} moves left`;
    const line = putEvent(context, call, { type: 'brain.rebalance', subject: 'brain', message });
    return { puts: [line], deletes: [rebalanceKey], result: { left, asked: before.asked } };
  });
  return { revision, ...result };
};

export const brainHandlers = { getSettings, updateSettings, rebalance, stopRebalance };
