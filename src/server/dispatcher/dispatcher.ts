/** Manages this server's cell connections, one per cell. Pushes assignment changes and opens streams to cells. */

import { linkCodes, type StreamRequest } from '../../api/cells/cell-protocol.ts';
import type { SinkReport } from '../../api/log-sinks/sink-protocol.ts';
import type { RoutingMessage } from '../../api/networking/service-list.ts';
import type { Clock } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Rng } from '../../base/core/rng.ts';
import type { Log } from '../../base/log.ts';
import type { Socket } from '../../base/socket.ts';
import type { CellPresence } from '../../model/cell.ts';
import { defaults } from '../../model/defaults.ts';
import type { CellId } from '../../model/ids.ts';
import { hasGuardedField } from '../../model/new-fields.ts';
import { isEarlierRelease } from '../../model/release.ts';
import type { Bbs } from '../../store/bbs.ts';
import type { ClusterState, Touched } from '../../store/core/state.ts';
import { refuseOutdated } from '../../store/core/version-gate.ts';
import type { Replica } from '../../store/replica.ts';
import { type CommitQueue, commitQueue, reportsAtOnce } from '../cell-commits.ts';
import { type CellEvents, createCellEvents } from '../cell-events.ts';
import type { CellContacts, Dispatcher, LateCell } from '../context.ts';
import type { LiveMetrics } from '../live-metrics.ts';
import { ServiceFeed } from '../networking/service-feed.ts';
import { EdgeFeed } from '../routes/feed.ts';
import type { Vault } from '../vault.ts';
import { CellContactTracker } from './cell-contacts.ts';
import { CellLink } from './cell-link.ts';
import { type StreamRoom, streamRoom } from './cell-streams.ts';
import { ReportQueue } from './report-queue.ts';
import { RoutingCells } from './routing-cells.ts';
import { endLeasesOfSilentHosts } from './silent-hosts.ts';

/** Rate limit across all cells. Each message costs the server 50 µs. */
const messagesPerSecond = 5_000;
const leastGatherMs = 10;

/** How long to batch a cell's changes: 10 ms with few cells, 250 ms with 1,250. */
function gatherMsFor(cellCount: number): number {
  return Math.max(leastGatherMs, (1_000 * cellCount) / messagesPerSecond);
}

export interface DispatcherOptions {
  readonly replica: Replica;
  readonly bbs: Bbs;
  readonly vault: Vault;
  readonly clusterId: string;
  /** The name of this server. */
  readonly server: string;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
  /** Called with each presence a cell reports, even if the store cannot save it. */
  readonly onPresence?: ((presence: CellPresence) => void) | undefined;
  /** Receives cell metrics. If unset, no metrics are requested. */
  readonly figures?: LiveMetrics | undefined;
}

export function createDispatcher(options: DispatcherOptions): Dispatcher & CellContacts {
  return new CellDispatcher(options);
}

class CellDispatcher implements Dispatcher, CellContacts {
  readonly edge: EdgeFeed;
  readonly #options: DispatcherOptions;
  readonly #lifetime = new AbortController();
  readonly #commits: CommitQueue;
  readonly #reports: ReportQueue;
  readonly #cellEvents: CellEvents;
  readonly #streams: StreamRoom;
  readonly #links = new Map<CellId, CellLink>();
  readonly #hearing: CellContactTracker;
  readonly #services: ServiceFeed;
  readonly #routing: RoutingCells;
  readonly #unsubscribe: () => void;

  constructor(options: DispatcherOptions) {
    this.#options = options;
    this.#commits = commitQueue(options.bbs, this.#lifetime.signal);
    this.#reports = new ReportQueue(options.clock, reportsAtOnce);
    this.#cellEvents = createCellEvents({ ...options, commits: this.#commits });
    this.#streams = streamRoom(options.clock, options.rng);
    this.#hearing = new CellContactTracker(options.clock);
    const silent = (): ReadonlySet<CellId> => this.#services.silent;
    const lookAtSilent = endLeasesOfSilentHosts({ ...options, signal: this.#lifetime.signal, silent });
    this.#services = new ServiceFeed({
      ...options,
      signal: this.#lifetime.signal,
      gatherMs: () => gatherMsFor(this.#links.size),
      onChange: () => {
        this.#routing.listed();
        lookAtSilent();
      },
    });
    this.edge = new EdgeFeed(options);
    this.#routing = new RoutingCells({ ...options, feed: this.#services });
    this.#unsubscribe = options.replica.subscribe((touched, state) => this.#wake(touched, state));
  }

  #wake(touched: Touched, state: ClusterState): void {
    this.#services.hear(touched, state);
    this.edge.hear(touched, state);
    if (touched.all || touched.cells.size > 0) this.#routing.presenceChanged();
    if (touched.all || touched.servers || touched.trust || touched.sinks) {
      for (const link of this.#links.values()) link.wake();
    }
    if (!touched.all) {
      for (const [cellId, keys] of touched.assignments) this.#links.get(cellId)?.wakeFor(keys);
      for (const cellId of touched.volumeCells) this.#links.get(cellId)?.wakeForVolumes();
      for (const cellId of touched.cells) this.#links.get(cellId)?.wakeForPresence();
    }
  }

  async serve(cellId: CellId, socket: Socket, { hasUnknownRelease = false } = {}): Promise<void> {
    const { replica, bbs, vault, clock, rng, clusterId, server, onPresence, figures } = this.#options;
    const log = this.#options.log.with({ cell: cellId });
    const signal = this.#untilEnd(cellId, socket);
    if (!(await this.#isReady(socket, log, signal))) return;
    this.#replaceOlder(cellId);
    const [commits, events] = [this.#commits, this.#cellEvents];
    const reports = new Map<string, Promise<void>>();
    const store = { replica, bbs, vault, commits, events };
    const context = { cellId, ...store, reports, onPresence, clock, rng, log, signal };
    const gatherMs = (): number => gatherMsFor(this.#links.size);
    const heard = (): void => this.#hearing.heard(cellId);
    const follow = (send: (text: string) => Promise<void>): Promise<void> =>
      this.#services.follow(send, signal);
    const routed = (message: RoutingMessage): void => {
      this.#services.accuse(cellId, message.silent);
      this.#routing.heard(cellId, message);
    };
    const services = { follow, routed };
    const link = new CellLink({
      context: { ...context, dispatcher: this },
      socket,
      hasUnknownRelease,
      reports: this.#reports,
      clusterId,
      server,
      gatherMs,
      heard,
      figures,
      services,
      edge: this.edge,
    });
    this.#links.set(cellId, link);
    this.#hearing.opened(cellId, socket);
    log.info('cell.link_opened');
    try {
      await link.run();
    } finally {
      const end = await socket.closed;
      if (this.#links.get(cellId) === link) {
        this.#links.delete(cellId);
        this.#hearing.ended(cellId, end.code === linkCodes.goingAway);
        this.#streams.abandon(cellId);
        this.#services.accuse(cellId, undefined);
        this.#routing.ended(cellId);
        this.edge.ended(cellId);
      }
      log.info('cell.link_ended', { code: end.code, reason: end.reason });
    }
  }

  /** Returns a signal that aborts when the connection or the dispatcher closes. */
  #untilEnd(cellId: CellId, socket: Socket): AbortSignal {
    const ended = new AbortController();
    const error = new SkepError('Unavailable', `host ${cellId} disconnected`);
    void socket.closed.then(() => ended.abort(error));
    return AbortSignal.any([ended.signal, this.#lifetime.signal]);
  }

  #replaceOlder(cellId: CellId): void {
    const older = this.#links.get(cellId);
    if (older === undefined) return;
    older.close(linkCodes.replaced, 'replaced by a newer connection from this host');
    this.#streams.abandon(cellId);
  }

  /** Waits for the replica to load. Until then, the cell would receive an empty assignment list. */
  async #isReady(socket: Socket, log: Log, signal: AbortSignal): Promise<boolean> {
    try {
      await this.#options.replica.waitFor(0, defaults.apiDeadlineMs, signal);
      return true;
    } catch (error) {
      log.warn('cell.link_refused', { reason: messageOf(error) });
      socket.close(linkCodes.unready, 'this server has not loaded the cluster state yet');
      return false;
    }
  }

  isConnected(cellId: CellId): boolean {
    return this.#links.has(cellId);
  }

  refusedHosts(): ReadonlyMap<CellId, string> {
    return new Map(
      [...this.#links].flatMap(([cellId, { refusedVersion }]) =>
        refusedVersion ? [[cellId, refusedVersion]] : [],
      ),
    );
  }

  unheard(
    present: Iterable<CellId>,
    options: { readonly signal: AbortSignal },
  ): Promise<ReadonlySet<CellId>> {
    return this.#hearing.unheard(present, options);
  }

  inForce(): number {
    return this.#routing.inForce();
  }

  onChange(listener: () => void): () => void {
    return this.#routing.onChange(listener);
  }

  cellsBehind(revision: number): CellId[] {
    return this.#routing.behind(revision);
  }

  unreached(): ReadonlyMap<CellId, readonly CellId[] | undefined> {
    return this.#services.unreached;
  }

  sinkReport(cellId: CellId): SinkReport | undefined {
    return this.#links.get(cellId)?.sinkReport;
  }

  lateCells(): readonly LateCell[] {
    return this.#routing.late();
  }

  async openStream(
    cellId: CellId,
    request: StreamRequest,
    { signal }: { readonly signal: AbortSignal },
  ): Promise<Socket> {
    const link = this.#links.get(cellId);
    if (link === undefined) {
      const message = `host ${cellId} is not connected to server ${this.#options.server}`;
      throw new SkepError('Unavailable', message, { hint: 'check whether the host is up: skep hosts' });
    }
    const version = this.#options.replica.state.cells.get(cellId)?.value.version ?? '';
    if (isEarlierRelease(version) && hasGuardedField('request', request))
      refuseOutdated({ name: cellId }, 'this request');

    const either = AbortSignal.any([signal, this.#lifetime.signal]);
    return await this.#streams.open(cellId, request, (message) => link.send(message), either);
  }

  acceptStream(streamId: string, socket: Socket, dialler?: string): void {
    this.#streams.accept(streamId, socket, dialler);
  }

  close(): void {
    this.#unsubscribe();
    this.#cellEvents.close();
    this.#routing.close();
    for (const link of this.#links.values()) {
      link.close(linkCodes.goingAway, 'the server is shutting down');
    }
    this.#lifetime.abort(new SkepError('Unavailable', `server ${this.#options.server} is shutting down`));
  }
}
