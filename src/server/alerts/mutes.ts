/** Mutes and unmutes alerts. */
import { problemKinds } from '../../api/status/problem-codes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { type Mute, mutesMax } from '../../model/alert.ts';
import type { CellId, ProcessGuid, TaskGuid } from '../../model/ids.ts';
import { volumeText } from '../../model/volume-use.ts';
import type { Put, StoredRecord } from '../../store/bbs.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../context.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';
import { isMuted, mutesInForce } from './core/audience.ts';
import { alertStateOf, mutesKey } from './records.ts';

export const auditEvents = (
  context: ApiContext,
  call: Call,
  subject: string,
  message: string,
  type: 'alert.changed' | 'alert.sent' = 'alert.changed',
  cause?: Parameters<typeof putEvent>[2]['cause'],
): Put[] => [putEvent(context, call, { type, subject, message, cause })];

export const isApplication = (state: ClusterState, name: string): boolean =>
  state.applications.has(name) || [...state.desired.values()].some(({ value }) => value.domain === name);

function isKnown(state: ClusterState, target: string): boolean {
  return (
    Object.hasOwn(problemKinds, target) ||
    state.desired.has(target as ProcessGuid) ||
    state.tasks.has(target as TaskGuid) ||
    state.schedules.has(target) ||
    state.alertChannels.has(target) ||
    state.sinks.has(target) ||
    state.cells.has(target as CellId) ||
    state.servers.has(target) ||
    state.edge.routes.has(target) ||
    [...state.volumes.all.values()].some(({ value }) => volumeText(value) === target) ||
    alertStateOf(state).alerts.some((alert) => isMuted([{ target }], alert)) ||
    isApplication(state, target)
  );
}

const mutesIn = ({ clock }: ApiContext, record: StoredRecord | undefined): Mute[] =>
  mutesInForce(decodeRecord('alertMutes', record)?.mutes ?? [], clock.now());

const muteAlerts: Handler<'muteAlerts'> = async (context, { body: { forMs, ...given } }, call) => {
  const state = await currentState(context, call.signal);
  const { target, reason } = given;
  const at = context.clock.now();
  const mute: Mute = { ...given, at, until: at + forMs, by: call.actor };
  const { revision } = await write(context, call, [mutesKey], ([record]) => {
    const others = mutesIn(context, record).filter((one) => one.target !== target);
    if (others.length >= mutesMax) {
      const hint = 'mute a whole application or a problem code instead';
      throw new SkepError('InvalidRequest', `a cluster can have at most ${mutesMax} mute rules`, { hint });
    }
    const message = `muted alerts until ${new Date(mute.until).toISOString()}${reason ? `: ${reason}` : ''}`;
    const events = auditEvents(context, call, target ?? 'alerts', message);
    return { puts: [put(mutesKey, { v: 1, mutes: [...others, mute] }), ...events], result: undefined };
  });
  const isTypo = target !== undefined && !isKnown(state, target);
  return {
    revision,
    mute,
    notes: isTypo
      ? [`${target} does not currently match any application, service, host, volume or problem code`]
      : [],
  };
};

const unmuteAlerts: Handler<'unmuteAlerts'> = async (context, { query: { target } }, call) => {
  const { revision, result } = await write(context, call, [mutesKey], ([record]) => {
    const all = mutesIn(context, record);
    const ended = all.filter((one) => target === undefined || one.target === target);
    if (ended.length === 0) {
      const message = target === undefined ? 'nothing is muted' : `no mute rule found for ${target}`;
      throw new SkepError('ResourceNotFound', message, { hint: 'to list mute rules: skep alert ls' });
    }
    const left = put(mutesKey, { v: 1, mutes: all.filter((one) => !ended.includes(one)) });
    return {
      puts: [left, ...auditEvents(context, call, target ?? 'alerts', 'unmuted alerts')],
      result: ended,
    };
  });
  return { revision, ended: result };
};

export const muteHandlers = { muteAlerts, unmuteAlerts };
