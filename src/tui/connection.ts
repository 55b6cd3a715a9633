/**
 * Chooses the server for the terminal UI. It starts with the given server and polls its status. If that fails, it
 * cycles through the cluster's servers indefinitely.
 */

import { addressFrom } from '../api/mesh/server-addresses.ts';
import type { Status } from '../api/status/status-shapes.ts';
import { type Clock, pause } from '../base/clock.ts';
import { backoffMs } from '../base/core/backoff.ts';
import { messageOf } from '../base/core/errors.ts';
import type { Rng } from '../base/core/rng.ts';
import type { Client } from '../client/client.ts';
import type { Connection } from './core/page.ts';

/** The poll interval while connected. */
const statusEveryMs = 2_000;
/** A slower server is treated as down, since another may respond faster. */
const statusDeadlineMs = 3_000;
const retry = { firstMs: 250, maxMs: 3_000 };

export interface ConnectionOptions {
  /** The client for the address that the operator specified. */
  readonly first: Client;
  /** Creates a client for another server's advertised address. */
  connect(apiAddress: string): Client;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly signal: AbortSignal;
  onStatus(status: Status, skewMs: number): void;
  onConnection(connection: Connection): void;
  /** Called after failing over to another server. */
  onMoved(from: string, to: string, reason: string): void;
}

export interface ClusterConnection {
  /** The client in use. */
  readonly client: Client;
  /** Triggers an immediate heartbeat after a feed breaks. */
  suspect(): void;
  /** Resolves on reconnection to any server, or after `ms`. */
  change(ms: number, signal: AbortSignal): Promise<void>;
}

/** Starts polling immediately and runs until the signal aborts. */
export function startConnection(options: ConnectionOptions): ClusterConnection {
  const { clock, rng, signal } = options;
  const servers = new Servers(options);
  const waiting = new Set<() => void>();
  let wake = (): void => undefined;

  async function beat(): Promise<void> {
    const askedAt = clock.now();
    try {
      const status = await servers.client.call('status', {}, { signal, deadlineMs: statusDeadlineMs });
      if (servers.heard(status, askedAt)) for (const resume of waiting) resume();
    } catch (error) {
      if (!signal.aborted) servers.failed(error);
    }
  }

  async function run(): Promise<void> {
    while (!signal.aborted) {
      await beat();
      const { failures, known } = servers;
      // Try each server once before backing off.
      const isRound = failures > 0 && failures <= known;
      const ms = failures === 0 ? statusEveryMs : isRound ? 0 : backoffMs(retry, failures, rng);
      const waiting = new AbortController();
      wake = () => waiting.abort();
      await pause(clock, ms, AbortSignal.any([signal, waiting.signal]));
    }
  }

  void run();
  return {
    get client() {
      return servers.client;
    },
    suspect() {
      // While disconnected, keep to the backoff schedule however many feeds break.
      if (servers.failures === 0) wake();
    },
    change: (ms, stop) => changed(clock, waiting, ms, stop),
  };
}

async function changed(clock: Clock, waiting: Set<() => void>, ms: number, stop: AbortSignal): Promise<void> {
  if (stop.aborted) return;
  await new Promise<void>((resolve) => {
    const end = (): void => {
      waiting.delete(end);
      timer.cancel();
      stop.removeEventListener('abort', end);
      resolve();
    };
    const timer = clock.after(ms, end);
    waiting.add(end);
    stop.addEventListener('abort', end, { once: true });
  });
}

/** Tracks the known servers, the one in use and the last reported connection state. */
class Servers {
  readonly #options: ConnectionOptions;
  #client: Client;
  #name: string;
  /** Failover order: the other servers, then the current one. The initial client is tried after these. */
  #ring: readonly string[] = [];
  #next = 0;
  #failures = 0;
  #everHeard = false;
  /** Why the server in use stopped answering. Later failures are those of other servers. */
  #firstFailure = '';
  #told: Connection;

  constructor(options: ConnectionOptions) {
    this.#options = options;
    this.#client = options.first;
    this.#name = options.first.address;
    this.#told = { server: this.#name, state: 'connecting', since: options.clock.now(), reason: '' };
  }

  get client(): Client {
    return this.#client;
  }
  /** The number of consecutive failures. */
  get failures(): number {
    return this.#failures;
  }
  get known(): number {
    return this.#ring.length;
  }

  /** Records a response. Returns true if it ends a run of failures. */
  heard(status: Status, askedAt: number): boolean {
    const { clock, onStatus, onMoved } = this.#options;
    const isBack = this.#failures > 0;
    const [was, lost] = [this.#name, this.#firstFailure];
    const isMove = isBack && this.#everHeard && was !== status.server;
    this.#name = status.server;
    this.#ring = ringOf(status, this.#options.first.isOnHost === true);
    this.#next = 0;
    this.#everHeard = true;
    this.#failures = 0;
    this.#tell({ state: 'connected', reason: status.stale });
    onStatus(status, status.now - (askedAt + clock.now()) / 2);
    if (isMove) onMoved(was, this.#name, lost);
    return isBack;
  }

  /** Records a failure and moves to the next server, if another is known. */
  failed(error: unknown): void {
    if (this.#failures === 0) this.#firstFailure = messageOf(error);
    this.#failures += 1;
    this.#tell({ state: this.#everHeard ? 'lost' : 'connecting', reason: messageOf(error) });
    if (this.#ring.length === 0) return;
    const address = this.#ring[this.#next];
    this.#next = (this.#next + 1) % (this.#ring.length + 1);
    this.#client = address === undefined ? this.#options.first : this.#clientFor(address);
  }

  /** Treats an invalid address as unreachable and falls back to the initial client. */
  #clientFor(address: string): Client {
    try {
      return this.#options.connect(address);
    } catch (error) {
      this.#tell({ state: this.#told.state, reason: messageOf(error) });
      return this.#options.first;
    }
  }

  #tell({ state, reason }: Pick<Connection, 'state' | 'reason'>): void {
    const before = this.#told;
    const isSame = before.state === state && (before.reason === '') === (reason === '');
    if (isSame && before.server === this.#name && before.reason === reason) return;
    const since = isSame ? before.since : this.#options.clock.now();
    this.#told = { state, reason, server: this.#name, since };
    this.#options.onConnection(this.#told);
  }
}

/** Lists the other servers first, so the current one is retried last. */
function ringOf({ server: own, servers }: Status, isOnHost: boolean): readonly string[] {
  const ordered = [
    ...servers.filter(({ server }) => server !== own),
    ...servers.filter(({ server }) => server === own),
  ];
  return ordered.flatMap((one) => addressFrom(one, servers, isOnHost) ?? []);
}
