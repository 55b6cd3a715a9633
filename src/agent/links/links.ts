/**
 * Maintains one connection to each server, reconnecting as needed. Requests go to the most reliable server and fail
 * over to the next.
 */

import {
  type Assignments,
  type CellRequestName,
  type CellRequestParams,
  type CellRequestResult,
  cellLinkPath,
  cellProtocolVersion,
  linkCodes,
  type MeasureOrder,
  type StreamRequest,
} from '../../api/cells/cell-protocol.ts';
import { type NamedMetrics } from '../../api/cells/metrics-message.ts';
import type { SinkList, SinkReport } from '../../api/log-sinks/sink-protocol.ts';
import type { Routing, ServicesMessage } from '../../api/networking/service-list.ts';
import { releaseHeader } from '../../api/paths.ts';
import type { EdgeMessage, TrafficMessage } from '../../api/routes/edge-shapes.ts';
import { type Clock, pause, whenAborted, withDeadline } from '../../base/clock.ts';
import { backoffMs } from '../../base/core/backoff.ts';
import { errorCatalogue, messageOf, SkepError } from '../../base/core/errors.ts';
import type { Rng } from '../../base/core/rng.ts';
import type { Log } from '../../base/log.ts';
import type { Dial } from '../../base/socket.ts';
import { defaults } from '../../model/defaults.ts';
import { currentRelease } from '../../model/release.ts';
import { type Connection, openConnection, type UnaskedMessage } from './connection.ts';
import { inTurn } from './in-turn.ts';
import { dialDeadlineMs, dialTooLate, failed, type Link, newLink, noServer } from './link.ts';
import { newestOnly } from './newest-only.ts';

/** Much shorter than the presence lease: cells must reconnect before a newly started server declares them lost. */
const reconnect = { firstMs: 100, maxMs: 1_000 } as const;
/** Pings distinguish a busy server, which still responds, from one that has lost power. */
const silenceMs = 1_500;
const pingAfterMs = 500;
/** These requests can safely go to two servers. The store compares records, so only one of them is written. */
const reports: ReadonlySet<CellRequestName> = new Set([
  'started',
  'crashed',
  'stopped',
  'startTask',
  'completeTask',
  'rejectTask',
]);

export interface LinksOptions {
  readonly cellId: string;
  /** Initial servers, as `host:port`. The others are discovered through them. */
  readonly servers: readonly string[];
  /** Undefined until a server has reported it. */
  readonly clusterId: string | undefined;
  readonly dial: Dial;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
  readonly signal: AbortSignal;
  /** Called when a connection becomes usable, so failed requests can be retried. */
  onLive(): void;
  /** Receives the trust epoch that certificates should have. May be called repeatedly. */
  onTrust?: ((epoch: number) => void) | undefined;
  /** Receives the addresses of all servers. May be called repeatedly. */
  onServers?: ((servers: readonly string[]) => void) | undefined;
  onAssignments(address: string, message: Assignments): void;
  onOpen(address: string, streamId: string, request: StreamRequest): void;
  /** Called when a client is watching the metrics of these containers. */
  onMeasure(order: MeasureOrder): void;
  /** Receives the list of services, after `tellRouting` has asked for it. */
  onServiceList?: ((address: string, message: ServicesMessage) => void) | undefined;
  /** Called when a live connection closes. */
  onDown?: ((address: string) => void) | undefined;
}

export interface LinkStatus {
  readonly address: string;
  readonly live: boolean;
  /** Why the connection does not work. */
  readonly reason: string | undefined;
}

export interface RequestHow {
  readonly signal: AbortSignal;
  /** Applies separately to each server tried. */
  readonly deadlineMs?: number;
}

/** True if the error is final, false if a retry or another server may succeed. */
export function isDefinite(error: unknown): error is SkepError {
  if (!(error instanceof SkepError)) return false;
  const undecided =
    errorCatalogue[error.code].retryable || error.code === 'Internal' || error.code === 'Fenced';
  return !undecided && error.code !== 'Cancelled';
}

export class Links {
  readonly #options: LinksOptions;
  readonly #links = new Map<string, Link>();
  readonly #runs = new Set<Promise<void>>();
  /** Other addresses of servers that are connected already. */
  readonly #aliases = new Set<string>();
  /** The servers of the cluster, from the last list. */
  #listed: ReadonlySet<string> = new Set();
  #clusterId: string | undefined;
  /** The latest one-way message of each type. */
  readonly #told = new Map<string, string>();
  /** Receives the list of routes, after `traffic` has asked for it. */
  onEdge: ((message: EdgeMessage) => void) | undefined;
  /** Receives the sink list from each server. May be called repeatedly. */
  onSinks: ((sinks: SinkList) => void) | undefined;
  /** Resolves when the signal has aborted and all connections have ended. */
  readonly done: Promise<void>;

  constructor(options: LinksOptions) {
    this.#options = options;
    this.#clusterId = options.clusterId;
    for (const address of options.servers) this.#add(address);
    this.done = whenAborted(options.signal).then(async () => {
      await Promise.all(this.#runs);
    });
  }

  get clusterId(): string | undefined {
    return this.#clusterId;
  }

  get status(): LinkStatus[] {
    return [...this.#links.values()].map(({ address, live, reason }) => ({ address, live, reason }));
  }

  /**
   * Tries servers in turn until one gives a final response. If a server sends nothing for 1.5 s after a report, the
   * next one is tried in parallel. Throws a final error, or the last error if none was final, in which case the caller
   * retries later.
   */
  async request<N extends CellRequestName>(
    method: N,
    params: CellRequestParams<N>,
    { signal, deadlineMs = deadlineOf(method) }: RequestHow,
  ): Promise<CellRequestResult<N>> {
    const all = [...this.#links.values()];
    const live = all.filter((link) => link.live).sort((a, b) => a.penalty - b.penalty);
    const [first, ...others] = live.flatMap((link) => {
      const { connection } = link;
      if (connection === undefined) return [];
      const ask = () => this.#ask(link, connection.request(method, params, { deadlineMs, signal }), signal);
      const silence = (over: AbortSignal) => this.#untilSilent(link, connection, over);
      return [{ ask, silence: reports.has(method) ? silence : undefined }];
    });
    if (first === undefined) throw noServer(all);
    return inTurn([first, ...others], (error) => signal.aborted || isDefinite(error));
  }

  /** Adds servers discovered by other means, in case all known servers are gone. Does nothing while a link is live. */
  meet(servers: readonly string[]): void {
    if ([...this.#links.values()].some(({ live }) => live)) return;
    this.#listed = new Set([...this.#listed, ...servers]);
    for (const address of servers) this.#add(address);
  }

  /** Sends metrics to the servers that want them. A slow server misses some samples. */
  tellFigures(message: NamedMetrics): void {
    const { of, ...figures } = message;
    const names = message.isAll ? of.join(' ') : undefined;
    for (const link of this.#links.values()) {
      const { connection, live, takesFigures, isTelling } = link;
      if (connection === undefined || !live || !takesFigures || isTelling) continue;
      const text = JSON.stringify(names !== undefined && names === link.named ? figures : message);
      link.named = names ?? link.named;
      link.isTelling = true;
      const sent = (): void => {
        link.isTelling = false;
      };
      connection.tell(text).then(sent, sent);
    }
  }

  /**
   * Reports this host's rules revision to all servers, and first thing on any later connection. Servers only send their
   * service list after the first call.
   */
  tellRouting(routing: Routing): void {
    const text = JSON.stringify({ type: 'routing', ...routing });
    if (text !== this.#told.get('routing')) this.#tell('routing', text);
  }

  tellTraffic(message: TrafficMessage): void {
    this.#tell(message.type, JSON.stringify(message));
  }

  tellSinks(report: SinkReport): void {
    const text = JSON.stringify(report);
    if (text !== this.#told.get(report.type)) this.#tell(report.type, text);
  }

  #tell(type: string, text: string): void {
    this.#told.set(type, text);
    for (const link of this.#links.values()) link.tell?.(text, type);
  }

  async #ask<R>(link: Link, answer: Promise<R>, signal: AbortSignal): Promise<R> {
    try {
      const result = await answer;
      link.penalty = 0;
      return result;
    } catch (error) {
      if (!signal.aborted && !isDefinite(error)) failed(link, error, this.#options.clock.monotonic());
      throw error;
    }
  }

  /** Waits until the server has been silent for too long. Later requests then try other servers first. */
  async #untilSilent(link: Link, connection: Connection, signal: AbortSignal): Promise<void> {
    const { clock } = this.#options;
    const askedAt = clock.monotonic();
    for (;;) {
      const silentMs = clock.monotonic() - Math.max(askedAt, connection.heardAt);
      if (silentMs >= silenceMs) break;
      const isLong = silentMs >= pingAfterMs;
      if (isLong) connection.ping();
      if (!(await pause(clock, (isLong ? silenceMs : pingAfterMs) - silentMs, signal))) return;
    }
    link.penalty += 1;
  }

  #add(address: string): void {
    if (this.#links.has(address) || this.#aliases.has(address)) return;
    const link = newLink(address);
    this.#links.set(address, link);
    const run = this.#keepOpen(link).finally(() => this.#runs.delete(run));
    this.#runs.add(run);
  }

  #drop(link: Link, reason: string): void {
    this.#links.delete(link.address);
    link.connection?.close(reason);
    link.stop.abort();
  }

  async #keepOpen(link: Link): Promise<void> {
    const { clock, rng } = this.#options;
    const signal = AbortSignal.any([this.#options.signal, link.stop.signal]);
    let failures = 0;
    while (!signal.aborted) {
      const wasLive = await this.#serve(link, signal);
      if (!this.#isWanted(link.address)) return this.#drop(link, 'the server has left the cluster');
      failures = wasLive ? 1 : failures + 1;
      await pause(clock, backoffMs(reconnect, failures, rng), signal);
    }
  }

  /** Opens a connection and serves it until it closes. Returns true if it became live. */
  async #serve(link: Link, signal: AbortSignal): Promise<boolean> {
    const { address } = link;
    const { cellId, clock, dial } = this.#options;
    const url = `ws://${address}${cellLinkPath}?cell=${encodeURIComponent(cellId)}&protocol=${cellProtocolVersion}`;
    try {
      const socket = await withDeadline(
        clock,
        dialDeadlineMs,
        signal,
        () => dialTooLate(address),
        (inner) => dial(url, { signal: inner, headers: { [releaseHeader]: currentRelease } }),
      );
      const connection = openConnection({
        socket,
        address,
        clock,
        onMessage: (message) => this.#receive(link, message),
      });
      link.connection = connection;
      const stop = (): void => connection.close('the agent is shutting down', linkCodes.goingAway);
      signal.addEventListener('abort', stop, { once: true });
      const reason = await connection.done;
      signal.removeEventListener('abort', stop);
      return this.#down(link, reason);
    } catch (error) {
      return this.#down(link, messageOf(error));
    }
  }

  /** Marks the link as down and returns whether it was live. */
  #down(link: Link, reason: string): boolean {
    const wasLive = link.live;
    const isNews = link.reason !== reason && !this.#options.signal.aborted && !link.stop.signal.aborted;
    const said = { server: link.address, reason };
    // Expected at boot, when the cell connects before the host's own server is ready.
    if (isNews && link.server === undefined) this.#options.log.info('link.waits', said);
    else if (isNews) this.#options.log.warn('link.down', said);
    const none = { connection: undefined, named: undefined, tell: undefined };
    Object.assign(link, { ...none, live: false, reason });
    if (wasLive) this.#options.onDown?.(link.address);
    return wasLive;
  }

  #receive(link: Link, message: UnaskedMessage): void {
    switch (message.type) {
      case 'welcome':
        return this.#welcome(link, message);
      case 'assignments':
        return this.#options.onAssignments(link.address, message);
      case 'open':
        return this.#options.onOpen(link.address, message.streamId, message.request);
      case 'measure':
        return this.#options.onMeasure(message);
      case 'edge':
        return this.onEdge?.(message);
      case 'services':
        return this.#options.onServiceList?.(link.address, message);
    }
  }

  #welcome(link: Link, welcome: Extract<UnaskedMessage, { type: 'welcome' }>): void {
    const { clusterId, server, servers, trust, figures: takesFigures = false } = welcome;
    if (this.#clusterId !== undefined && this.#clusterId !== clusterId) {
      const message = `server ${link.address} belongs to cluster ${clusterId}, but this host belongs to cluster ${this.#clusterId}`;
      const hint =
        "configure the server addresses of this host's cluster, or purge the host's data to join a different cluster";
      throw new SkepError('InvalidConfig', message, { hint });
    }
    this.#clusterId = clusterId;
    if (!link.live) this.#options.log.info('link.up', { server: link.address });
    Object.assign(link, { server, live: true, reason: undefined, penalty: 0, takesFigures });
    this.#startRouting(link);
    this.#dropAliases(link, servers);
    this.#listed = new Set(servers);
    for (const address of servers) this.#add(address);
    this.#options.onServers?.(servers);
    if (trust !== undefined) this.#options.onTrust?.(trust);
    if (welcome.sinks !== undefined) this.onSinks?.(welcome.sinks);
    this.#options.onLive();
  }

  /** Idempotent, because a server sends `welcome` more than once. */
  #startRouting(link: Link): void {
    const { connection } = link;
    if (connection === undefined || link.tell !== undefined) return;
    link.tell = newestOnly((text) => connection.tell(text));
    for (const [type, text] of this.#told) link.tell(text, type);
  }

  /** False for a server that has left the cluster, so the cell does not reconnect to it. */
  #isWanted(address: string): boolean {
    if (this.#listed.size === 0) return true;
    return this.#listed.has(address) || this.#options.servers.includes(address);
  }

  /**
   * A server keeps one connection per cell, so links to two addresses of the same server would keep displacing each
   * other.
   */
  #dropAliases(link: Link, servers: readonly string[]): void {
    for (const other of this.#links.values()) {
      if (other === link || !other.live || other.server !== link.server) continue;
      const alias = servers.includes(link.address) ? other : link;
      this.#aliases.add(alias.address);
      this.#drop(alias, 'duplicate connection to the same server');
    }
  }
}

function deadlineOf(method: CellRequestName): number {
  return reports.has(method) ? defaults.cellReportDeadlineMs : defaults.cellRequestDeadlineMs;
}
