/**
 * A complete API server for tests: in-memory store, replica, and a dispatcher whose cells are socket pairs controlled
 * by the test. Listens on a Unix socket and a free port. `close` cleans everything up.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { StreamRequest } from '../../src/api/cells/cell-protocol.ts';
import { packFrame } from '../../src/api/cells/stream-frames.ts';
import type { HeldImage } from '../../src/api/images/image-shapes.ts';
import type { Survives } from '../../src/api/status/plan-shapes.ts';
import { metricRegistry } from '../../src/base/core/metric-registry.ts';
import { silentLog } from '../../src/base/log.ts';
import { proveUser } from '../../src/base/node/prove-user.ts';
import { systemClock } from '../../src/base/node/system-clock.ts';
import { systemRng } from '../../src/base/node/system-rng.ts';
import { wsAccept, wsDial } from '../../src/base/node/ws-socket.ts';
import type { Socket } from '../../src/base/socket.ts';
import { type Client, createClient } from '../../src/client/client.ts';
import type { CellId } from '../../src/model/ids.ts';
import { createExplainer } from '../../src/scheduler/planner.ts';
import type { ApiContext, Dispatcher, ProblemMonitor } from '../../src/server/context.ts';
import { createApi } from '../../src/server/http/app.ts';
import { identifier } from '../../src/server/http/identify.ts';
import { type Listening, listenApi } from '../../src/server/http/listen.ts';
import { localTickets } from '../../src/server/http/local-tickets.ts';
import { serveMetrics } from '../../src/server/http/metrics.ts';
import { LiveMetrics } from '../../src/server/live-metrics.ts';
import type { Mutation } from '../../src/store/bbs.ts';
import { createReplica } from '../../src/store/follow-replica.ts';
import type { Replica } from '../../src/store/replica.ts';
import { testContext, testDispatcher, testMonitor } from './server-context.ts';
import { socketPair } from './socket-pair.ts';
import { type MemoryBbs, memoryBbs } from './store/memory/memory-bbs.ts';

export interface ApiServer {
  /** The server's context, for tests that run a leader loop. */
  readonly context: ApiContext;
  readonly bbs: MemoryBbs;
  readonly replica: Replica;
  readonly client: Client;
  readonly tcpClient: Client;
  readonly socketPath: string;
  readonly listening: Listening;
  /** The streams opened through the dispatcher, with the cell's end of each. */
  readonly opened: { cellId: CellId; request: StreamRequest; cell: Socket }[];
  readonly links: { cellId: CellId; socket: Socket }[];
  readonly streams: { streamId: string; socket: Socket }[];
  /** Metrics reported by cells. Empty unless a test adds some. */
  readonly figures: LiveMetrics;
  readonly signal: AbortSignal;
  notReady: string | undefined;
  /** Every cell's response to an image query. Null means unknown; undefined lets the query time out. */
  heldImage: HeldImage | null | undefined;
  /** The fault tolerance that `status` reports. */
  survives: Survives | undefined;
  /** Simulates a loss of quorum and waits until the server notices. */
  loseQuorum(): Promise<void>;
  /** Writes records and waits until the API shows them. */
  seed(mutation: Partial<Mutation>): Promise<void>;
  close(): Promise<void>;
}

/** The components that a test supplies, such as backups or the doctor. */
type ServerParts = Partial<Omit<ApiContext, 'monitor'> & Pick<Dispatcher, 'edge'>> & {
  readonly monitor?: Partial<ProblemMonitor>;
};

export async function startApiServer({ edge, monitor, ...more }: ServerParts = {}): Promise<ApiServer> {
  const folder = mkdtempSync(join(tmpdir(), 'skep-api-'));
  const abort = new AbortController();
  const clock = systemClock;
  const bbs = memoryBbs({ clock });
  const replica = createReplica({ bbs, clock, log: silentLog });
  const following = replica.run(abort.signal);
  const opened: ApiServer['opened'] = [];
  const links: ApiServer['links'] = [];
  const streams: ApiServer['streams'] = [];
  const dispatcher = testDispatcher({
    async serve(cellId, socket) {
      links.push({ cellId, socket });
      await socket.closed;
    },
    isConnected: () => true,
    async openStream(cellId, request) {
      const { left, right } = socketPair();
      if (isProjectSearch(request)) {
        await right.send(packFrame('stdout', Buffer.from(JSON.stringify({ hostname: cellId, volumes: [] }))));
      } else if (request.kind !== 'image' || state.heldImage === undefined) {
        opened.push({ cellId, request, cell: right });
      } else if (state.heldImage === null) right.close(1000, 'no engine');
      else await right.send(packFrame('stdout', Buffer.from(JSON.stringify({ held: state.heldImage }))));
      return left;
    },
    acceptStream: (streamId, socket) => void streams.push({ streamId, socket }),
    ...(edge && { edge }),
  });
  const figures = new LiveMetrics(clock);
  const socketPath = join(folder, 'skep.sock');
  const state: Pick<ApiServer, 'notReady' | 'survives' | 'heldImage'> = {
    notReady: undefined,
    survives: undefined,
    heldImage: undefined,
  };
  const tickets = localTickets({
    folder: `${socketPath}.proof`,
    groupId: undefined,
    clock,
    rng: systemRng,
    log: silentLog,
  });
  const context: Parameters<typeof createApi>[0] = testContext({
    tickets,
    identify: identifier({
      isOpen: true,
      clusterId: 'test-cluster',
      replica,
      clock,
      tickets,
      socketRoles: ['operator', 'console'],
    }),
    replica,
    bbs,
    dispatcher,
    figures,
    monitor: testMonitor(monitor),
    explainer: createExplainer(),
    survives: () => state.survives,
    clusterId: 'test-cluster',
    server: 'host-a',
    version: '0.0.0-test',
    clock,
    ready: () => state.notReady,
    accept: wsAccept,
    ...more,
  });
  const api = createApi(context);
  const metrics = metricRegistry(new Set(['server']));
  serveMetrics(api, { metrics, log: silentLog });
  const listening = await listenApi(api, {
    socketPath,
    socketGroup: 'no-such-group',
    host: '127.0.0.1',
    port: 0,
    log: silentLog,
  });
  const own = { dial: wsDial, clock };
  await replica.waitFor(0, 5_000, abort.signal);
  return {
    context,
    bbs,
    replica,
    client: createClient({ ...own, socketPath, prove: proveUser }),
    tcpClient: createClient({ ...own, baseUrl: `http://${listening.address}` }),
    socketPath,
    listening,
    opened,
    links,
    streams,
    figures,
    signal: abort.signal,
    get heldImage() {
      return state.heldImage;
    },
    set heldImage(image) {
      state.heldImage = image;
    },
    get notReady() {
      return state.notReady;
    },
    set notReady(reason) {
      state.notReady = reason;
    },
    get survives() {
      return state.survives;
    },
    set survives(survives) {
      state.survives = survives;
    },
    async loseQuorum() {
      bbs.setAvailable(false);
      while (replica.staleReason === '') await clock.sleep(20, abort.signal);
    },
    async seed(mutation) {
      const [outcome] = await bbs.commit([{ compare: [], puts: [], ...mutation }], { signal: abort.signal });
      if (!outcome?.committed) throw new Error('the records were not written');
      await replica.waitFor(outcome.revision, 5_000, abort.signal);
    },
    async close() {
      await listening.close();
      abort.abort(new Error('the test is over'));
      await following;
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

/** `skep up` looks for a Compose project before it creates a service. The fake hosts have none. */
function isProjectSearch(request: StreamRequest): boolean {
  if (request.kind !== 'volume' || request.ask.action !== 'foreign') return false;
  return request.ask.foreign.action === 'survey' && request.ask.foreign.project !== undefined;
}
