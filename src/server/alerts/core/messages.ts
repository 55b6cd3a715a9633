/** Chooses a channel's next message, and records deliveries. */
import type { AlertMessage } from '../../../api/alerts/alert-message.ts';
import { shareOf } from '../../../base/core/share.ts';
import { type Alert, type AlertChannel, type AlertState, alertFactsSchema } from '../../../model/alert.ts';
import type { Millis } from '../../../model/ids.ts';
import { factsOf, type Situation } from './decide.ts';
import { presentIn } from './history.ts';

export interface Origin {
  readonly clusterId: string;
  readonly server: string;
  readonly now: Millis;
}

/** A channel can get a burst of this many messages, then one per `refillMs`. */
export const burstMax = 10;
export const refillMs = 60_000;
/** Part of the burst is reserved for new errors, so a flood of warnings cannot delay an outage alert. */
export const reservedForErrors = 3;
const listedMax = 20;

const headOf = ({ clusterId, server, now }: Origin) => ({
  cluster: clusterId,
  server,
  at: now,
  lastLines: [],
});

/** Builds a test or heartbeat message. */
export const ownMessage = (origin: Origin, id: string, text: string): AlertMessage => ({
  ...headOf(origin),
  id,
  state: 'test',
  code: 'alert.test',
  severity: 'warning',
  applications: [],
  title: 'Skep can reach this channel',
  text,
  affected: [],
});

const endId = ({ id }: Alert): string => `${id}-resolved`;

export interface Outgoing {
  readonly message: AlertMessage;
  /** The IDs of the alert messages that this one covers. */
  readonly ids: readonly string[];
  /** The key of the incident whose log lines to attach. */
  readonly key?: string;
}

function dueMessage(
  alert: Alert,
  step: string | undefined,
  situation: Situation,
  origin: Origin,
): Outgoing[] {
  if (step === 'ending') {
    const id = endId(alert);
    const facts = { ...alertFactsSchema.parse(alert), title: situation.endTitle?.(alert) ?? alert.title };
    return [{ message: { ...headOf(origin), ...facts, id, state: 'resolved' }, ids: [id] }];
  }
  const incident = presentIn(situation.history, alert.key);
  // A retry must not announce an incident that has since ended.
  if (step !== 'due' || situation.isMuted(alert) || (incident === undefined && !alert.isEvent)) return [];
  const { id, key, since, severity } = alert;
  const facts = incident?.severity === severity ? factsOf(incident, since) : alertFactsSchema.parse(alert);
  return [{ message: { ...headOf(origin), ...facts, id, state: 'firing' }, ids: [id], key }];
}

const rankOf = ({ message: { state, severity } }: Outgoing): number =>
  state === 'resolved' ? 2 : severity === 'error' ? 0 : 1;

function summary(first: Outgoing, all: readonly Outgoing[], origin: Origin): Outgoing {
  const messages = all.map(({ message }) => message);
  const ids = all.flatMap((one) => one.ids);
  const { id, state } = first.message;

  // Receivers drop a repeated ID, so a retry that covers other alerts needs a new one.
  const hash = (shareOf(ids.toSorted().join()) * 2 ** 32).toString(16);
  const message: AlertMessage = {
    ...headOf(origin),
    id: `${id}-and-${hash}`,
    state,
    code: 'alert.many',
    severity: messages.some(({ severity }) => severity === 'error') ? 'error' : 'warning',
    applications: [...new Set(messages.flatMap(({ applications }) => applications))],
    title: `${all.length} problems`,
    text: `These problems were grouped into one message because they ${state === 'firing' ? 'started' : 'were resolved'} at the same time.`,
    hint: 'skep alert ls',
    affected: messages.slice(0, listedMax).map(({ title }) => title),
    ...(all.length > listedMax && { more: all.length - listedMax }),
  };
  return { message, ids };
}

export interface Allowance {
  /** The channel's remaining rate limit tokens. */
  readonly tokens: number;
  /** The ID of the last failed message. Others are tried first, in case the receiver rejects only this one. */
  readonly failedId: string | undefined;
}

/** Sends new errors first. If the due alerts exceed the rate limit, combines them into a summary. */
export function nextMessage(
  state: AlertState,
  channel: AlertChannel,
  situation: Situation,
  { tokens, failedId }: Allowance,
  origin: Origin,
): Outgoing | undefined {
  const roomFor = (one: Outgoing): number => Math.floor(tokens) - (rankOf(one) === 0 ? 0 : reservedForErrors);
  const due = state.alerts
    .flatMap((alert) => dueMessage(alert, alert.channels[channel.id], situation, origin))
    .sort((a, b) => rankOf(a) - rankOf(b));
  const allowed = due.filter((one) => roomFor(one) > 0);
  const first = allowed.find(({ message }) => message.id !== failedId) ?? allowed[0];
  if (first === undefined) return undefined;
  const alike = due.filter(({ message }) => message.state === first.message.state);
  return alike.length > roomFor(first) ? summary(first, alike, origin) : first;
}

/** Records a delivery, ignoring messages about an alert's earlier state. */
export function withDelivery(state: AlertState, channelId: string, ids: readonly string[]): AlertState {
  const alerts = state.alerts.map((alert): Alert => {
    const { [channelId]: step, ...others } = alert.channels;
    if (step === 'due' && ids.includes(alert.id))
      return { ...alert, channels: { ...others, [channelId]: 'sent' } };
    return step === 'ending' && ids.includes(endId(alert)) ? { ...alert, channels: others } : alert;
  });
  return { ...state, alerts };
}
