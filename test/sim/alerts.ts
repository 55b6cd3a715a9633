/**
 * Alert receivers and an independent observer of the cluster. Every lasting problem must be sent and resolved, no
 * server may send a message twice in one term, and there must be no alert storm. One channel always works; the other
 * has faults.
 */
import type { AlertMessage } from '../../src/api/alerts/alert-message.ts';
import { routes } from '../../src/api/endpoints.ts';
import { intBetween, type Rng } from '../../src/base/core/rng.ts';
import type { AlertSender } from '../../src/server/alerts/channels/sender.ts';
import { roomBeside } from '../../src/server/alerts/core/decide.ts';
import { alertStateIn, alertStateKey, channelKey } from '../../src/server/alerts/records.ts';
import { operations } from '../../src/server/http/operations.ts';
import { type Incident, incidentsOf } from '../../src/server/incidents/incidents.ts';
import { findProblems } from '../../src/server/status/problems.ts';
import { leaderKey } from '../../src/store/core/keys.ts';
import { type Behaviour, FakeSender } from '../kit/alerts/fake-sender.ts';
import type { Client } from './client.ts';
import type { Cluster } from './cluster.ts';
import type { Fault } from './faults.ts';
import type { SimProcess } from './process.ts';

const channels = ['steady', 'moody'] as const;
const lookEveryMs = 2_000;
/** Allows for the leader's polling interval and a write to a slow store. */
const slackMs = 20_000;
const majorityMs = 45_000;
const coverMs = 70_000;
const stormPerMinute = 15;
const moods: readonly Behaviour[] = [
  { does: 'accept', afterMs: 5_000 },
  { does: 'refuse' },
  { does: 'refuse', retryAfterMs: 30_000 },
  { does: 'hang' },
  { does: 'hang', takes: true },
];

/** Adds a long outage, because scripted faults are too short to trigger most alerts. */
export function longOutage(seed: number, untilMs: number): Fault[] {
  const kind = seed % 3 === 0 ? 'quorum-lost' : 'host-lost';
  return untilMs < 150_000 ? [] : [{ atMs: 60_000, forMs: 70_000, kind, pick: seed }];
}

class Receiver {
  /** The first arrival time of each message, by ID. */
  readonly arrivals = new Map<string, number>();
  readonly heard = new Set<string>();
  /** The keys of alerts whose resolution has not arrived. */
  readonly open = new Set<string>();
}

interface Stretch {
  readonly since: number;
  /** The period restarts when this value changes. */
  readonly under: string;
}

export class SimAlerts {
  readonly #cluster: Cluster;
  readonly #rng: Rng;
  readonly #receivers = new Map<string, Receiver>(channels.map((name) => [name, new Receiver()]));
  /** Every alert ever seen in the store, by ID. */
  readonly #stored = new Map<string, { readonly key: string; readonly isEvent: boolean }>();
  readonly #sent = new Set<string>();
  readonly #lasted = new Set<string>();
  readonly #coveredAt = new Map<string, number>();
  #stretches = new Map<string, Stretch>();
  #heartbeatAt = 0;

  constructor(cluster: Cluster, rng: Rng) {
    this.#cluster = cluster;
    this.#rng = rng;
  }

  start(client: Client): void {
    const { store, world } = this.#cluster;
    const missing = [...channels, 'heartbeat'].find((name) => store.get(channelKey(name)) === undefined);
    if (missing === undefined) this.#look();
    else if (client.open.size === 0) {
      const kind = missing === 'heartbeat' ? missing : 'webhook';
      const body = routes.addAlertChannel.body.parse({ name: missing, kind, url: `https://${missing}` });
      client.call(`alert add ${missing}`, (context, call) =>
        operations.addAlertChannel(context, { body }, call),
      );
    }
    world.clock.after(missing === undefined ? lookEveryMs : 500, () => this.start(client));
  }

  senderOf(process: SimProcess): AlertSender {
    return {
      send: (target, message, signal) => {
        const name = target.url.slice('https://'.length);
        const fake = new FakeSender(process.clock);
        const isMoody = name === 'moody' && process.clock.now() < this.#cluster.calmSince;
        const mood = isMoody ? moods[intBetween(this.#rng, 0, moods.length - 1)] : undefined;
        fake.behave(target.url, mood ?? { does: 'accept', afterMs: 200 });
        const answer = fake.send(target, message, signal);
        if (fake.delivered.length > 0 && process.isAlive) this.#receive(name, message, process.name);
        return answer;
      },
    };
  }

  #receive(name: string, message: AlertMessage, sender: string): void {
    const { world, fail, store } = this.#cluster;
    const now = world.clock.now();
    const receiver = this.#receivers.get(name);
    if (receiver === undefined) {
      this.#heartbeatAt = now;
      return;
    }
    const { id, state, title, code } = message;
    world.log.add('alert', `${sender} to ${name}: ${state} ${code}: ${title}`);
    const term = code === 'quorum.lost' ? '' : store.get(leaderKey)?.revision;
    if (name === 'steady' && this.#sent.has(`${sender} ${term} ${id}`))
      fail(`${sender} sends twice: ${title}`);
    if (name === 'steady') this.#sent.add(`${sender} ${term} ${id}`);
    if (receiver.arrivals.has(id)) return;
    receiver.arrivals.set(id, now);
    const lately = [...receiver.arrivals.values()].filter((at) => at > now - 60_000).length;
    if (lately > stormPerMinute) fail(`${name} got ${lately} messages in a minute`);
    for (const { key, isEvent } of this.#about(name, message)) {
      receiver.heard.add(key);
      if (state === 'firing' && !isEvent) receiver.open.add(key);
      else receiver.open.delete(key);
      const lastsMs = now - (this.#stretches.get(key)?.since ?? now);
      if (name === 'steady' && state === 'resolved' && lastsMs > 60_000)
        fail(`${key} lasts, but is resolved`);
    }
  }

  #about(name: string, { id, code, server, state }: AlertMessage) {
    if (code === 'quorum.lost') return [{ key: `quorum.lost ${server}`, isEvent: false }];
    const alerts = this.#readStore();
    if (code === 'alert.many') {
      const channel = JSON.parse(this.#cluster.store.get(channelKey(name))?.value ?? '{}') as { id: string };
      return alerts.filter((alert) => alert.channels[channel.id] === (state === 'firing' ? 'due' : 'ending'));
    }
    const alert = this.#stored.get(id.replace('-resolved', ''));
    if (alert === undefined) this.#cluster.fail(`the message ${id} left before it was stored`);
    return alert === undefined ? [] : [alert];
  }

  #readStore() {
    const { alerts } = alertStateIn(this.#cluster.store.get(alertStateKey));
    for (const alert of alerts) this.#stored.set(alert.id, alert);
    return alerts;
  }

  /** Returns undefined if there is no leader with an up-to-date replica. */
  #incidents(): Incident[] | undefined {
    const running = this.#cluster.servers.find(({ isLeading }) => isLeading)?.running;
    if (running === undefined || running.process.isPaused || running.api.replica.staleReason !== '') return;
    const [{ state }, now] = [running.api.replica, running.api.clock.now()];
    const health = { servers: [], statuses: undefined, reason: '' };
    return incidentsOf(state, findProblems(running.api, state, health, now), now);
  }

  #look(): void {
    const { world, servers, store } = this.#cluster;
    const now = world.clock.now();
    const stretches = new Map<string, Stretch>();
    const lasts = (key: string, under: string, enoughMs: number): void => {
      const before = this.#stretches.get(key);
      const since = before?.under === under ? before.since : now;
      stretches.set(key, { since, under });
      if (now - since < enoughMs || this.#lasted.has(key)) return;
      this.#lasted.add(key);
      world.log.add('alert', `is owed: ${key}`);
    };
    const alerts = this.#readStore();
    const takeRoom = roomBeside(alerts);
    for (const incident of this.#incidents() ?? []) {
      const { key, severity, afterMs, covers } = incident;
      for (const effect of covers) this.#coveredAt.set(effect, now);
      if (now - (this.#coveredAt.get(key) ?? 0) < coverMs) continue;
      const isStored = alerts.some((alert) => alert.key === key);
      if (!isStored && !takeRoom(incident)) continue;
      lasts(key, `${severity} ${store.get(leaderKey)?.revision}`, afterMs + slackMs);
    }
    for (const { name, running, alertCopy } of servers) {
      if (running === undefined || running.api.replica.staleReason === '' || !alertCopy) continue;
      const { process } = running;
      if (!process.isPaused)
        lasts(`quorum.lost ${name}`, `${process.name} ${process.disturbances}`, majorityMs);
    }
    this.#stretches = stretches;
  }

  /** The messages that the receivers are still owed. */
  get missing(): string[] {
    const present = new Set(this.#incidents()?.flatMap(({ key, covers }) => [key, ...covers]));
    const isSilent = this.#cluster.world.clock.now() - this.#heartbeatAt > 65_000;
    const lacks = [...this.#receivers].flatMap(([name, { heard, open }]) => {
      // A channel is not notified of its own failure. A server that was only partitioned drops the messages it could
      // not send.
      const isOwed = (key: string) =>
        key !== `alert.channel ${name}` && (name === 'steady' || !key.startsWith('quorum.'));
      return [
        ...[...this.#lasted]
          .filter((key) => isOwed(key) && !heard.has(key))
          .map((key) => `${name} never got ${key}`),
        ...[...open].filter((key) => !present.has(key)).map((key) => `${name} lacks the end of ${key}`),
      ];
    });
    return isSilent ? [...lacks, 'the heartbeat is silent'] : lacks;
  }
}
