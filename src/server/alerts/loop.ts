/** The leader's alert loop. It detects incidents, and stores each message before sending it. */
import { isDeepStrictEqual } from 'node:util';
import type { AlertChannel, AlertState } from '../../model/alert.ts';
import type { ApiContext, Call } from '../context.ts';
import { diskAlertDetails } from '../hosts/inspection.ts';
import type { Incident } from '../incidents/incidents.ts';
import { lastLinesOf } from '../incidents/last-lines.ts';
import { leaderLoop, type Pass, type Term } from '../leader-loop.ts';
import { serverHealth } from '../quorum/server-health.ts';
import { put, write } from '../write.ts';
import { SendError } from './channels/sender.ts';
import { isMuted } from './core/audience.ts';
import { decide, type Situation } from './core/decide.ts';
import { isClosed, type Opened, withOpened } from './core/health.ts';
import { type History, observe } from './core/history.ts';
import { endTitle, lookAt } from './look.ts';
import { auditEvents } from './mutes.ts';
import { Outbox, type Result, withResults } from './outbox.ts';
import { alertStateIn, alertStateKey, alertStateOf, channelsOf, mutesOf, readTarget } from './records.ts';

/** A newly started server lacks cell reports and the trends derived from them, so it resolves nothing for this long. */
export const warmUpMs = 120_000;

export const alerter = leaderLoop({
  name: 'alerts',
  everyMs: 5_000,
  debounceMs: 20,
  maxDelayMs: 100,
  isNeeded: ({ alertChannels }) => alertChannels.size > 0,
  wakesOn: ({ alerts }) => alerts,
  begin,
});

function begin(context: ApiContext, { call, wake }: Term): Pass {
  const { replica, clock, alertSender: sender } = context;
  const { signal } = call;
  const outbox = new Outbox({
    ...context,
    sender,
    signal,
    wake,
    targetOf: ({ name }) => readTarget(context, name, signal),
    detailsOf: (incident) => diskAlertDetails(context, incident, signal),
    linesOf: (incident) => lastLinesOf(context, incident, signal),
  });
  const began = clock.monotonic();
  const readable = new WeakSet<AlertChannel>();
  let history: History<Incident> = new Map();
  let lookedAt: number | undefined;
  let writtenAt = 0;
  // While the replica is stale, another leader may have taken over. Without quorum, majority.ts sends the alerts.
  const isCurrent = (): boolean =>
    replica.staleReason === '' && replica.state.revision >= writtenAt && !signal.aborted;
  return async ({ sweep }) => {
    const isLook = sweep || lookedAt === undefined;
    const health = isLook ? await serverHealth(context, replica.state, signal) : undefined;
    const opened = isLook && isCurrent() ? await openNew(context, readable, signal) : [];
    await replica.untilCurrent();
    const { state } = replica;
    if (!isCurrent()) return;
    const [now, at] = [clock.now(), clock.monotonic()];
    if (health !== undefined) {
      const seen = lookAt(context, state, health, now);
      const stepMs = lookedAt === undefined ? undefined : at - lookedAt;
      history = observe(history, { ...seen, alerts: alertStateOf(state).alerts, stepMs, now });
      lookedAt = at;
    }
    const mutes = mutesOf(state, now);
    const situation: Situation<Incident> = {
      history,
      channels: channelsOf(state),
      isMuted: (alert) => isMuted(mutes, alert),
      mayResolve: at - began >= warmUpMs,
      endTitle: (alert) => endTitle(state, alert),
    };
    const { results } = outbox;
    const { revision, result } = await store(context, call, situation, results, opened);
    writtenAt = revision;
    if (isCurrent()) outbox.send(result, situation, results);
  };
}

/** Checks that channel URLs can be decrypted, so a restore without the key is noticed before the first outage. */
async function openNew(context: ApiContext, readable: WeakSet<AlertChannel>, signal: AbortSignal) {
  const { state } = context.replica;
  const unproven = channelsOf(state).filter(
    (one) => !readable.has(one) || isClosed(alertStateOf(state), one.id),
  );
  const tries = unproven.map(async (channel): Promise<Opened[]> => {
    const at = context.clock.now();
    try {
      await readTarget(context, channel.name, signal);
      readable.add(channel);
      return [{ channel, at, failure: undefined }];
    } catch (error) {
      // A store error is not a channel failure.
      return error instanceof SendError ? [{ channel, at, failure: error.message }] : [];
    }
  });
  return (await Promise.all(tries)).flat();
}

async function store(
  context: ApiContext,
  call: Call,
  situation: Situation,
  results: readonly Result[],
  opened: readonly Opened[],
) {
  const nextOf = (state: AlertState): AlertState =>
    decide(withResults(opened.reduce(withOpened, state), results), situation, context.rng);
  const known = alertStateOf(context.replica.state);
  if (isDeepStrictEqual(nextOf(known), known)) return { revision: 0, result: known };
  const events = results.flatMap(({ channel, outgoing: { message, ids }, failure }) => {
    const text = `sent: ${message.state === 'resolved' ? 'resolved' : message.severity}: ${message.title}`;
    const { code, subject, state, title } = message;
    const cause = {
      code,
      subject,
      isResolved: state === 'resolved',
      title,
      reason: message.text.slice(0, 300),
    };
    return failure === undefined && ids.length > 0
      ? auditEvents(context, call, channel.name, text, 'alert.sent', cause)
      : [];
  });
  return await write(context, call, [alertStateKey], ([record]) => {
    const next = nextOf(alertStateIn(record));
    return { puts: [put(alertStateKey, next), ...events], result: next };
  });
}
