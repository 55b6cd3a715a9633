/**
 * Sends due alerts. Each channel has at most one message in flight and its own backoff, so channels never block each
 * other.
 */
import { backoffMs } from '../../base/core/backoff.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { AlertChannel, AlertState } from '../../model/alert.ts';
import type { Millis } from '../../model/ids.ts';
import type { ApiContext } from '../context.ts';
import type { Incident } from '../incidents/incidents.ts';
import { type AlertSender, type AlertTarget, SendError } from './channels/sender.ts';
import type { Situation } from './core/decide.ts';
import { withHealth } from './core/health.ts';
import { presentIn } from './core/history.ts';
import { burstMax, nextMessage, type Outgoing, ownMessage, refillMs, withDelivery } from './core/messages.ts';
import { withoutOutput } from './core/without-output.ts';

const retries = { firstMs: 5_000, maxMs: 120_000 };
export const retryAfterMaxMs = 600_000;
/** Consecutive failures before a channel is marked as failing. One is enough if it has never worked. */
export const failingAfter = 3;
/** Under a minute, because the next poll may come up to 5 s later. */
const heartbeatMs = 55_000;

export interface Result {
  readonly channel: AlertChannel;
  readonly outgoing: Outgoing;
  readonly at: Millis;
  /** Undefined if the message was delivered. */
  readonly failure: string | undefined;
}

export const withResults = (state: AlertState, results: readonly Result[]): AlertState =>
  results.reduce((before, { channel, outgoing, at, failure }) => {
    const next = failure === undefined ? withDelivery(before, channel.id, outgoing.ids) : before;
    return withHealth(next, channel, at, failure);
  }, state);

/** A channel's delivery state. `notBefore` and `filledAt` use the monotonic clock. */
interface Lane {
  /** When the channel was added. Replacing it resets the backoff. */
  addedAt: Millis;
  isSending: boolean;
  hasWorked: boolean;
  failures: number;
  failedId: string | undefined;
  notBefore: number;
  tokens: number;
  filledAt: number;
}

interface Options extends Pick<ApiContext, 'clock' | 'rng' | 'log' | 'clusterId' | 'server'> {
  readonly sender: AlertSender;
  readonly signal: AbortSignal;
  /** Called when there is a new result. */
  readonly wake: () => void;
  readonly targetOf: (channel: AlertChannel) => Promise<AlertTarget>;
  readonly linesOf: (incident: Incident) => Promise<string[]>;
  /** Sentences to append to the message, which only the affected host can provide. */
  detailsOf?(incident: Incident): Promise<string[]>;
}

export class Outbox {
  readonly #options: Options;
  readonly #lanes = new Map<string, Lane>();
  /** Log lines by alert ID, so all channels and retries share one request to the cell. */
  readonly #lines = new Map<string, Promise<string[]>>();
  #results: readonly Result[] = [];

  constructor(options: Options) {
    this.#options = options;
  }

  /** Delivery results that are not stored yet. Their channels are paused until then. */
  get results(): readonly Result[] {
    return this.#results;
  }

  /** @param stored the results already reflected in `state` */
  send(state: AlertState, situation: Situation<Incident>, stored: readonly Result[]): void {
    const { clock, clusterId, server } = this.#options;
    this.#results = this.#results.filter((result) => !stored.includes(result));
    keepOnly(this.#lines, state.alerts);
    keepOnly(this.#lanes, situation.channels);
    const origin = { clusterId, server, now: clock.now() };
    for (const channel of situation.channels) {
      const lane = this.#laneOf(channel);
      const isBusy = lane.isSending || this.#results.some((result) => result.channel.id === channel.id);
      if (isBusy || clock.monotonic() < lane.notBefore) continue;
      const outgoing =
        channel.kind === 'heartbeat'
          ? { message: ownMessage(origin, 'heartbeat', ''), ids: [] }
          : nextMessage(state, channel, situation, lane, origin);
      if (outgoing === undefined) continue;
      lane.isSending = true;
      lane.hasWorked = state.health[channel.id]?.sentAt !== undefined;
      void this.#deliver(channel, lane, outgoing, presentIn(situation.history, outgoing.key ?? ''));
    }
  }

  #laneOf({ id, addedAt }: AlertChannel): Lane {
    const now = this.#options.clock.monotonic();
    const fresh = { addedAt, hasWorked: false, failures: 0, failedId: undefined, notBefore: now };
    const lane = this.#lanes.get(id) ?? { ...fresh, isSending: false, tokens: burstMax, filledAt: now };
    if (lane.addedAt !== addedAt) Object.assign(lane, fresh);
    lane.tokens = Math.min(burstMax, lane.tokens + (now - lane.filledAt) / refillMs);
    lane.filledAt = now;
    this.#lanes.set(id, lane);
    return lane;
  }

  #linesOf(id: string, incident: Incident | undefined): Promise<string[]> {
    if (incident === undefined) return Promise.resolve([]);
    const lines = this.#lines.get(id) ?? this.#options.linesOf(incident);
    this.#lines.set(id, lines);
    return lines;
  }

  async #deliver(channel: AlertChannel, lane: Lane, outgoing: Outgoing, incident?: Incident): Promise<void> {
    const { clock, log, sender, signal, targetOf, wake } = this.#options;
    const { message } = outgoing;
    const began = clock.monotonic();
    let failure: string | undefined;
    try {
      const lines = channel.logLines ? this.#linesOf(message.id, incident) : [];
      const [target, lastLines] = await Promise.all([targetOf(channel), lines]);
      const details = (incident && (await this.#options.detailsOf?.(incident))) ?? [];
      const allowed = channel.logLines ? { ...message, lastLines } : withoutOutput(message);
      await sender.send(target, { ...allowed, text: [allowed.text, ...details].join('. ') }, signal);
      Object.assign(lane, { failures: 0, failedId: undefined, tokens: Math.max(0, lane.tokens - 1) });
      if (channel.kind === 'heartbeat') lane.notBefore = began + heartbeatMs;
      else log.info('alert.sent', { channel: channel.name, state: message.state, title: message.title });
    } catch (error) {
      if (signal.aborted) return;
      failure = this.#failed(channel, lane, message.id, error);
      if (lane.hasWorked && lane.failures < failingAfter) return;
    } finally {
      lane.isSending = false;
    }
    this.#results = [...this.#results, { channel, outgoing, at: clock.now(), failure }];
    wake();
  }

  /** Schedules a retry and returns the failure reason. */
  #failed({ name, kind }: AlertChannel, lane: Lane, id: string, error: unknown): string {
    const { clock, log, rng } = this.#options;
    // Hide the message of any other error, since it could contain the URL.
    const isSafe = error instanceof SendError || error instanceof SkepError;
    const reason = isSafe ? error.message : 'internal error';
    const askedMs = error instanceof SendError ? (error.retryAfterMs ?? 0) : 0;
    lane.failures += 1;
    lane.failedId = id;
    const ownMs = Math.min(
      backoffMs(retries, lane.failures, rng),
      kind === 'heartbeat' ? heartbeatMs : Infinity,
    );
    const waitMs = Math.max(ownMs, Math.min(askedMs, retryAfterMaxMs));
    lane.notBefore = clock.monotonic() + waitMs;
    log.warn('alert.not_sent', { channel: name, reason, waitMs });
    return reason;
  }
}

function keepOnly(map: Map<string, unknown>, wanted: readonly { readonly id: string }[]): void {
  for (const id of map.keys()) if (!wanted.some((one) => one.id === id)) map.delete(id);
}
