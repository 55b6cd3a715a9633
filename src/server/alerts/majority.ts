/**
 * Alerts that any server can send. Without quorum there is no leader, so each surviving server reports the loss once. A
 * full store, which also blocks writes, is reported here too. It uses the leader's logic, but keeps channels and alert
 * state on local disk.
 */
import { isDeepStrictEqual } from 'node:util';
import { withDeadline, within } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import { startLoop } from '../../base/loop.ts';
import type { AlertFacts, AlertState } from '../../model/alert.ts';
import type { ApiContext } from '../context.ts';
import type { Incident } from '../incidents/incidents.ts';
import { policyOf } from '../incidents/policy.ts';
import { storeFullProblems } from '../quorum/problems.ts';
import { type AlertSender, SendError } from './channels/sender.ts';
import { ChannelCopy, type CopyFile } from './copy.ts';
import { isMuted, mutesInForce } from './core/audience.ts';
import { decide, type Situation } from './core/decide.ts';
import { type History, observe } from './core/history.ts';
import { Outbox, withResults } from './outbox.ts';

/** How long to wait before reporting lost quorum: longer than an election or a server restart. */
export const lostAfterMs = 30_000;
/** The leader's loop refreshes member statuses within this time, so the cached result is reused. */
const statusAgeMs = 10_000;
const askDeadlineMs = 2_000;
const saveDeadlineMs = 2_000;
const refreshDeadlineMs = 20_000;

const late = (): SkepError => new SkepError('Timeout', 'request timed out');

/** Resolves when the signal has aborted, and the last write of the file has ended. */
export async function watchMajority(context: ApiContext, file: CopyFile, signal: AbortSignal): Promise<void> {
  const { replica, clock, alertSender } = context;
  const copy = new ChannelCopy(context, file);
  await copy.load(signal);
  const pace = { ...context, signal, debounceMs: 20, maxDelayMs: 100 };
  let isBehind = true;
  const refresh = startLoop({
    ...pace,
    name: 'alert-copy',
    everyMs: 60_000,
    async pass() {
      await replica.untilCurrent();
      isBehind = replica.staleReason !== '';
      if (!isBehind)
        await withDeadline(clock, refreshDeadlineMs, signal, late, (inner) => copy.refresh(inner));
    },
  });
  const look = looking({ context, copy, sender: alertSender, signal });
  const watch = startLoop({
    ...pace,
    name: 'majority',
    everyMs: 4_000,
    isOnBeat: true,
    async pass() {
      if (isBehind) refresh.wake();
      if (copy.content !== undefined) await look();
    },
  });
  const unsubscribe = replica.subscribe(({ all, alerts, servers }) => {
    if (all || alerts || servers) refresh.wake();
  });
  await Promise.all([refresh.done, watch.done]);
  unsubscribe();
}

const ofCluster = {
  severity: 'error',
  applications: [],
  affected: [],
  covers: [],
  isEvent: false,
} satisfies Partial<Incident>;

interface Watch {
  readonly context: ApiContext;
  readonly copy: ChannelCopy;
  readonly sender: AlertSender;
  readonly signal: AbortSignal;
}

function looking(watch: Watch): () => Promise<void> {
  const { context, copy } = watch;
  const { clock, replica, rng, log } = context;
  const save = async (state: AlertState): Promise<void> => {
    if (isDeepStrictEqual(state, copy.state)) return;
    copy.state = state;
    // Send even if saving fails, since a full disk may be the cause of the quorum loss.
    await within(clock, saveDeadlineMs, late, copy.save()).catch((error: unknown) =>
      log.warn('alert.copy_not_saved', { reason: messageOf(error) }),
    );
  };
  const outbox: Outbox = new Outbox({
    ...context,
    ...watch,
    // Save immediately: a poll takes seconds without quorum, and a restart in between would resend the message.
    wake: () => void save(withResults(copy.state, outbox.results)),
    async targetOf({ id }) {
      const target = copy.content?.channels.find(({ channel }) => channel.id === id)?.target;
      if (target === undefined) throw new SendError('the channel was removed');
      return target;
    },
    linesOf: async () => [],
  });
  let history: History<Incident> = new Map();
  let lookedAt = clock.monotonic();
  return async () => {
    const lost = await lostMajority(watch);
    const full = await fullStore(watch);
    const [now, at] = [clock.now(), clock.monotonic()];
    const { alerts } = copy.state;
    const incidents = [...lost, ...(full ?? [])];
    const isUnknown = (key: string): boolean => key === 'store.full' && full === undefined;
    history = observe(history, { incidents, alerts, isUnknown, stepMs: at - lookedAt, now });
    lookedAt = at;
    const mutes = mutesInForce(copy.content?.mutes ?? [], now);
    // The others had a leader meanwhile, so only this server was cut off. That leader has reported it.
    const wasAlone = ({ code, since }: AlertFacts): boolean =>
      code === 'quorum.lost' &&
      replica.staleReason === '' &&
      (replica.state.leader?.value.since ?? Infinity) < since + lostAfterMs;
    const situation: Situation<Incident> = {
      history,
      channels: copy.content?.channels.map(({ channel }) => channel) ?? [],
      isMuted: (alert) => isMuted(mutes, alert) || wasAlone(alert),
      mayResolve: true,
    };
    const { results } = outbox;
    const next = decide(withResults(copy.state, results), situation, rng);
    await save(next);
    outbox.send(next, situation, results);
  };
}

/**
 * Only the leader reports a full store, unless there is none, in which case every server does. Returns undefined if
 * unknown.
 */
async function fullStore({ context, copy, signal }: Watch): Promise<Incident[] | undefined> {
  const { replica, clock, server, memberStatuses: ask } = context;
  if (replica.staleReason !== '') return undefined;
  const isOpen = copy.state.alerts.some(({ key, isOver }) => key === 'store.full' && !isOver);
  const leader = replica.state.leader?.value.server ?? server;
  if (ask === undefined || (leader !== server && !isOpen)) return [];
  const statuses = await withDeadline(clock, askDeadlineMs, signal, late, (inner) =>
    ask({ signal: inner, maxAgeMs: statusAgeMs }),
  ).catch(() => undefined);
  if (statuses === undefined || statuses.size === 0) return undefined;
  return storeFullProblems(statuses).map(({ code, severity, short, text, hint }) => ({
    ...ofCluster,
    key: code,
    code,
    title: short,
    text: `${text}, and no other alerts can be sent`,
    hint,
    afterMs: policyOf(code, severity).afterMs,
  }));
}

async function lostMajority({ context, copy, signal }: Watch): Promise<Incident[]> {
  const { replica, clock, server, memberStatuses: ask } = context;
  await replica.untilCurrent();
  if (replica.staleReason === '') return [];
  const asked =
    ask &&
    withDeadline(clock, askDeadlineMs, signal, late, (inner) => ask({ signal: inner, checksVotes: true }));
  const statuses = await asked?.catch(() => undefined);
  // If any member has quorum, only this server is affected, and the leader reports it.
  if ([...(statuses?.values() ?? [])].some(({ keepsUp }) => keepsUp === true)) return [];
  const all = copy.content?.servers ?? [];
  const silent = all.flatMap((one) => (statuses?.has(one.memberId) === false ? one.server : []));
  const reason =
    silent.length > 0
      ? `etcd is not responding on ${someOf(silent, 7)} (${silent.length} of ${all.length} servers)`
      : `server ${server} is getting no response from etcd`;
  const incident: Incident = {
    ...ofCluster,
    key: 'quorum.lost',
    code: 'quorum.lost',
    title: `server ${server} has lost quorum`,
    text: `${reason}. Containers keep running. Until quorum is restored, Skep cannot apply changes, replace instances or send other alerts`,
    hint:
      ask === undefined
        ? 'check your etcd cluster'
        : "run 'systemctl start skep' on each unresponsive server. If most servers are permanently lost, run: skep server recover",
    afterMs: lostAfterMs,
  };
  return [incident];
}
