/** What every handler gets, and the interfaces to the parts that the API uses but does not contain. */

import type { z } from 'zod';
import type { Caller } from '../api/access.ts';
import type { StreamRequest } from '../api/cells/cell-protocol.ts';
import type { RouteName, RouteOutput, routes } from '../api/endpoints.ts';
import type { SinkReport } from '../api/log-sinks/sink-protocol.ts';
import type { DnsProvider } from '../api/routes/dns-provider.ts';
import type { Doctor } from '../api/status/doctor-shapes.ts';
import type { PlacementScores } from '../api/status/placement-scores.ts';
import type { Plan, PlanRequest, Survives } from '../api/status/plan-shapes.ts';
import type { FoundProblem } from '../api/status/problem.ts';
import type { Shortfall } from '../api/status/shortfall.ts';
import { lackOf, type UnhealthyHost } from '../api/status/status-text.ts';
import type { CertificateMaker } from '../base/certificates.ts';
import type { Clock } from '../base/clock.ts';
import { SkepError } from '../base/core/errors.ts';
import type { Rng } from '../base/core/rng.ts';
import type { FileRepositories } from '../base/file-repository.ts';
import type { Log } from '../base/log.ts';
import type { Socket } from '../base/socket.ts';
import type { Refusal } from '../model/actual-lrp.ts';
import type { DesiredLrp } from '../model/desired-lrp.ts';
import type { CellId, Millis, ProcessGuid } from '../model/ids.ts';
import type { CommonHome } from '../model/storage.ts';
import type { Task } from '../model/task.ts';
import type { VolumeId } from '../model/volume-use.ts';
import type { Backups } from '../store/backup-keeper.ts';
import type { Bbs, Comparison, Fence } from '../store/bbs.ts';
import type { ClusterState } from '../store/core/state.ts';
import type { AskingStatuses, EtcdMetrics, MemberStatus, Members } from '../store/members.ts';
import type { Replica } from '../store/replica.ts';
import type { AlertSender } from './alerts/channels/sender.ts';
import type { Git } from './gitops/git.ts';
import type { ImageLookup } from './images/lookup.ts';
import type { LiveMetrics } from './live-metrics.ts';
import type { MeshReports } from './mesh/reports.ts';
import type { EdgeReports } from './routes/feed.ts';
import type { BackupLock, Vault } from './vault.ts';
import type { ViewHub } from './views/hub.ts';

// The connections between this server and the cells.

export interface Dispatcher {
  /** Serves the connection of one cell until it ends. A newer connection of the same cell ends the older one. */
  serve(cellId: CellId, socket: Socket): Promise<void>;
  isConnected(cellId: CellId): boolean;
  /**
   * Asks the cell to open a stream, and resolves with its connection. Throws `Unavailable` when the cell is not
   * connected here or does not answer in time.
   */
  openStream(
    cellId: CellId,
    request: StreamRequest,
    options: { readonly signal: AbortSignal },
  ): Promise<Socket>;
  /**
   * A cell opened a stream. It is closed if nobody waits for it, or if `dialler`, the cell in the certificate, is
   * another one than was asked.
   */
  acceptStream(streamId: string, socket: Socket, dialler?: string): void;
  /** Present cells whose hosts do not follow the list of services. Connections from there may go to old instances. */
  lateCells(): readonly LateCell[];
  /** Present cells whose rules do not follow this revision of the store yet. */
  cellsBehind?(revision: number): CellId[];
  /** Hosts that do not answer their neighbours, each with those that say so. Undefined: all hosts avoid it. */
  unreached?(): ReadonlyMap<CellId, readonly CellId[] | undefined>;
  /** What a connected cell has last said about sinks. */
  sinkReport?(cellId: CellId): SinkReport | undefined;
  /** What edge hosts say about their clients. */
  readonly edge?: EdgeReports;
  /** Ends all connections when the server stops. */
  close(): void;
}

export interface LateCell {
  readonly cellId: CellId;
  /** The revision that its rules follow; 0: it has none. */
  readonly revision: number;
  /** For how long it has confirmed nothing. */
  readonly forMs: Millis;
}

/** What the leader's brain asks about cells. The API itself does not use it. */
export interface CellContacts {
  /**
   * The cells among `present` that this server does not hear. The answer takes up to half a second. It does not say
   * that a cell is lost. Throws the reason of the signal.
   */
  unheard(present: Iterable<CellId>, options: { readonly signal: AbortSignal }): Promise<ReadonlySet<CellId>>;
  /**
   * The newest revision of the store that the rules of all hosts follow. Infinity: no host has service addresses. It
   * may fall, because a cell joins or a server starts. A cell that confirms nothing for 10 s holds up nobody.
   */
  inForce(): number;
  /** Calls the listener when `inForce` may have changed. Returns a function that ends this. */
  onChange(listener: () => void): () => void;
}

// The API must not import the scheduler. These two interfaces give it the answers of the brain: why an instance is
// where it is, and what would happen if.

interface ProblemMonitor {
  problems(state: ClusterState, now: Millis): FoundProblem[];
  /** Why none of the route's ready instances accepts connections. */
  whyUnreachable?(state: ClusterState, route: string): string | undefined;
}

interface Explainer {
  /** Why these services could not start again after the hosts were lost, given that their volumes fail over. */
  strandedAfterLoss(
    state: ClusterState,
    lost: ReadonlySet<CellId>,
    services: readonly DesiredLrp[],
  ): ReadonlyMap<ProcessGuid, Refusal>;
  /** The hosts that the service's placement rules allow, however full they are. */
  eligibleHosts(state: ClusterState, service: DesiredLrp): CellId[];
  /** Why the cell could not run the instances that mount these volumes. Undefined: it could. */
  obstacleOn(state: ClusterState, volumes: readonly VolumeId[], cellId: CellId): string | undefined;
  /** The best single host for the new volumes of these services. */
  commonHome(state: ClusterState, services: readonly DesiredLrp[]): CommonHome | undefined;
  /** Undefined when the instance is on no cell that is present, or is not wanted any more. */
  standing(state: ClusterState, guid: ProcessGuid, index: number, now: Millis): PlacementScores | undefined;
  /** Undefined unless something of that name was refused a place. */
  shortfall(
    state: ClusterState,
    name: { readonly guid: string; readonly index?: number | undefined },
    clock: Clock,
    signal: AbortSignal,
  ): Promise<Shortfall | undefined>;
}

/** What the brain can try. Of an update it gets the result, and not the request. */
export type Question =
  | Exclude<PlanRequest, { kind: 'update' }>
  /** Another number of instances, or one on every cell, but no other definition. */
  | { readonly kind: 'reshape'; readonly next: DesiredLrp }
  | (Replacing & {
      readonly kind: 'update';
      /** The LRP as it would be. */
      readonly next: DesiredLrp;
      /** The task that runs before any instance is replaced. */
      readonly before?: Task | undefined;
    })
  /** Several LRPs at once. With `update`, the instances are replaced. `isFirst`: it is removed before the others begin. */
  | {
      readonly kind: 'application';
      readonly commonHome?: CommonHome | undefined;
      readonly lrps: readonly {
        readonly next: DesiredLrp;
        readonly update?: Replacing | undefined;
      }[];
      readonly gone: readonly { readonly lrp: DesiredLrp; readonly isFirst: boolean }[];
    };

/** How an update would replace the instances. */
export interface Replacing {
  readonly atOnce: number;
  readonly stopFirst: boolean;
  readonly noOverlap: boolean | undefined;
  readonly canary: number | undefined;
}

interface Planner {
  /**
   * Tries it on a copy of the state and changes nothing. In a large cluster it takes seconds, in short steps.
   * Throws `ResourceNotFound` for unknown names, `Busy` while another plan is made, and the reason of the signal.
   */
  plan(state: ClusterState, question: Question, clock: Clock, signal: AbortSignal): Promise<Plan>;
}

/** Proves who the user on the local socket is. */
export interface Tickets {
  /**
   * A ticket that is valid once the user has created `file` with the ticket in it. Throws `Busy` when too many wait.
   */
  challenge(): { readonly file: string; readonly ticket: string };
  /** The user of the ticket. Undefined: it is not proved, has expired, or is unknown. */
  userOf(ticket: string): number | undefined;
}

/** Tests can omit the optional parts. The daemon's context is `Required`, so it cannot omit one by accident. */
export interface ApiContext {
  readonly replica: Replica;
  readonly bbs: Bbs;
  /** Absent with an etcd of your own, which Skep does not manage. */
  readonly members?: Members | undefined;
  /** The state of every member that answers within a second, by member id. */
  readonly memberStatuses?:
    | ((options: AskingStatuses) => Promise<ReadonlyMap<string, MemberStatus>>)
    | undefined;
  /** Absent with an external etcd. */
  readonly peerLinks?: PeerLinks | undefined;
  /** Why `host:port` cannot be reached. '' when it can. Absent: nobody tests the other agents. */
  readonly reach?: ((address: string) => Promise<string>) | undefined;
  /** The addresses of a name in the DNS. Throws when the name server gives no answer. */
  readonly addressesOf?: ((host: string) => Promise<string[]>) | undefined;
  /** Throws why the lego of this server cannot use the provider. */
  readonly checkProvider?: ((provider: DnsProvider, signal: AbortSignal) => Promise<void>) | undefined;
  /** Absent: this server follows no repository. */
  readonly git?: Git | undefined;
  /** Absent: this server sends no alerts. */
  readonly alertSender?: AlertSender | undefined;
  /** The backups of this server. Absent: the routes answer `Unavailable`. */
  readonly backups?: Backups | undefined;
  /** Runs restic on this server. Absent: it backs the cluster up to no target. */
  readonly repositories?: FileRepositories | undefined;
  readonly backupLock?: BackupLock | undefined;
  /** Checks the host and the store of this server. */
  readonly doctor?: ((call: { readonly signal: AbortSignal }) => Promise<Doctor>) | undefined;
  /** Metrics of this server's own etcd member. Absent with an etcd of your own. */
  readonly etcdFigures?: ((call: { readonly signal: AbortSignal }) => Promise<EtcdMetrics>) | undefined;
  /** What hosts lack now, beginning with this server. */
  readonly troubledHosts?: (() => readonly UnhealthyHost[]) | undefined;
  /** What the hosts of the mesh have last told this server, by name. Absent: the cluster has no mesh. */
  readonly mesh?: MeshReports | undefined;
  readonly dispatcher: Dispatcher;
  /** What containers and hosts use now. Absent: no cell is asked for it. */
  readonly figures?: LiveMetrics | undefined;
  /** The problems that need a history, such as a disk that fills up. */
  readonly monitor?: ProblemMonitor | undefined;
  /** For a user who is limited to one application: the whole cluster, which its failover verdict depends on. */
  readonly unrestricted?: ApiContext | undefined;
  /** Makes plans. Absent: nothing is checked before a drain. */
  readonly planner?: Planner | undefined;
  /** Which losses the cluster would survive. Undefined until it is worked out. */
  readonly survives?: (() => Survives | undefined) | undefined;
  /** Explains why an instance is where it is. */
  readonly explainer?: Explainer | undefined;
  /** Asks cells about images. */
  readonly images: ImageLookup;
  /** The open views. */
  readonly views: ViewHub;
  /** Signs certificates. Absent without TLS. */
  readonly certificates?: CertificateMaker | undefined;
  /** Encrypts secrets and passwords. */
  readonly vault?: Vault | undefined;
  /** Absent without a local socket. */
  readonly tickets?: Tickets | undefined;
  readonly clusterId: string;
  /** The name of this server. */
  readonly server: string;
  readonly version: string;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
}

/** One call: who makes it, and the signal that ends it. */
export interface Call {
  /** Who asks, for the event log: `uid 0 (unix socket)`, `127.0.0.1`. */
  readonly actor: string;
  /** For logs and events. Absent when the server acts by itself. */
  readonly requestId?: string | undefined;
  /** What is proved about the caller. Absent for calls of the server itself. */
  readonly caller?: Caller | undefined;
  /** `write` changes nothing when one of these records has changed. */
  readonly guards?: readonly Comparison[];
  /** The call ends before its first change. See `endDryRun`. */
  readonly isDryRun?: boolean;
  /** Of a leader loop. `write` throws `Fenced` when the term is over. */
  readonly fence?: Fence;
  readonly signal: AbortSignal;
}

type Checked<N extends RouteName, K extends 'params' | 'query' | 'body'> = (typeof routes)[N] extends {
  readonly [P in K]: infer S extends z.ZodType;
}
  ? { readonly [P in K]: z.output<S> }
  : unknown;

/** The input of a handler: params, query and body, checked and with defaults. */
export type HandlerInput<N extends RouteName> = Checked<N, 'params'> &
  Checked<N, 'query'> &
  Checked<N, 'body'>;

export type Handler<N extends RouteName> = (
  context: ApiContext,
  input: HandlerInput<N>,
  call: Call,
) => Promise<RouteOutput<N>>;

/** How long a call waits until this server's copy of the state is complete, or shows a write. */
export const replicaDeadlineMs = 2_000;

/** The state to answer from. Throws `Unavailable` while the server has not read it yet. */
export async function currentState(context: ApiContext, signal: AbortSignal): Promise<ClusterState> {
  const { replica } = context;
  if (replica.staleReason !== undefined) return replica.state;
  try {
    await replica.waitFor(0, replicaDeadlineMs, signal);
  } catch (error) {
    signal.throwIfAborted();
    const lack = lackOf(context.server, context.troubledHosts?.());
    const what = `server ${context.server} has not loaded the cluster state yet`;
    throw new SkepError('Unavailable', lack === undefined ? what : `${what}: ${lack.what}`, {
      hint:
        lack?.remedy ??
        'try again in a few seconds. If this persists, etcd has no quorum: check the agents on the other servers',
      cause: error,
    });
  }
  return replica.state;
}

/** Tests the connections between the servers' etcd members. */
export interface PeerLinks {
  /** Returns those of `peers` that this server cannot connect to. */
  probe(peers: readonly string[], signal: AbortSignal): Promise<string[]>;
  /** The same from any server. Undefined if that server cannot be asked. */
  probeFrom(
    source: { readonly server: string; readonly apiAddress: string },
    peers: readonly string[],
    signal: AbortSignal,
  ): Promise<string[] | undefined>;
}

/** Throws `Unavailable` on a server without a planner, and the errors of the planner. */
export async function planOf(
  { planner, clock, server }: ApiContext,
  state: ClusterState,
  question: Question,
  { signal }: Pick<Call, 'signal'>,
): Promise<Plan> {
  if (planner !== undefined) return planner.plan(state, question, clock, signal);
  throw new SkepError('Unavailable', `planning is not available on server ${server}`, {
    hint: 'try another server with --server HOST:PORT',
  });
}
