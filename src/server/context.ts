/** The context passed to every handler, and interfaces to the API's external dependencies. */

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
import { firstHostProblem, type UnhealthyHost } from '../wording/status/status-text.ts';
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
  serve(cellId: CellId, socket: Socket, options?: { readonly hasUnknownRelease: boolean }): Promise<void>;
  /** The versions of the connected hosts that are refused as too old. */
  refusedHosts(): ReadonlyMap<CellId, string>;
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
   * Accepts a stream from a cell. Closes it if no request is waiting, or if `dialler` (the cell in the certificate) is
   * not the cell that was asked.
   */
  acceptStream(streamId: string, socket: Socket, dialler?: string): void;
  /** Live cells that are behind on the service list. Their connections may go to old instances. */
  lateCells(): readonly LateCell[];
  /** Live cells whose network rules have not reached this store revision yet. */
  cellsBehind(revision: number): CellId[];
  /** Maps each unreachable host to the hosts that report it, or to undefined if all hosts avoid it. */
  unreached(): ReadonlyMap<CellId, readonly CellId[] | undefined>;
  /** A connected cell's latest sink report. */
  sinkReport(cellId: CellId): SinkReport | undefined;
  /** Traffic reports from the edge hosts. */
  readonly edge: EdgeReports;
  /** Ends all connections when the server stops. */
  close(): void;
}

export interface LateCell {
  readonly cellId: CellId;
  /** The revision of the cell's network rules, or 0 if it has none. */
  readonly revision: number;
  /** Time since the cell last confirmed a revision. */
  readonly forMs: Millis;
}

/** Cell connectivity, for the leader's brain. The API itself does not use it. */
export interface CellContacts {
  /**
   * The cells in `present` that do not respond to this server, which does not mean that they are lost. Takes up to half
   * a second. Throws if the signal aborts.
   */
  unheard(present: Iterable<CellId>, options: { readonly signal: AbortSignal }): Promise<ReadonlySet<CellId>>;
  /**
   * The latest store revision that every host's rules have applied, or Infinity if no host has service addresses. It
   * can decrease when a cell joins or a server starts. A cell that confirms nothing for 10 s is ignored.
   */
  inForce(): number;
  /** Calls the listener when `inForce` may have changed. Returns an unsubscribe function. */
  onChange(listener: () => void): () => void;
}

export interface ProblemMonitor {
  problems(state: ClusterState, now: Millis): FoundProblem[];
  /** Why none of the route's ready instances accepts connections. */
  whyUnreachable(state: ClusterState, route: string): string | undefined;
  /** Takes into account the images that too few hosts have. */
  withImageRisks(survives: Survives): Survives;
  /** Whether a service uses this tag, and only hosts have it. */
  isBuiltOnHosts(image: string): boolean;
}

// The API must not import the scheduler, so it gets placement explanations and dry runs through `Explainer` and
// `Planner`.

interface Explainer {
  /** Why these services could not start again after the hosts were lost, given that their volumes fail over. */
  strandedAfterLoss(
    state: ClusterState,
    lost: ReadonlySet<CellId>,
    services: readonly DesiredLrp[],
  ): ReadonlyMap<ProcessGuid, Refusal>;
  /** The hosts that the service's placement rules allow, however full they are. */
  eligibleHosts(state: ClusterState, service: DesiredLrp): CellId[];
  /** Why the cell could not run the instances that mount these volumes, or undefined if it could. */
  obstacleOn(state: ClusterState, volumes: readonly VolumeId[], cellId: CellId): string | undefined;
  /** The best single host for the new volumes of these services. */
  commonHome(state: ClusterState, services: readonly DesiredLrp[]): CommonHome | undefined;
  /** Returns undefined if the instance is not on a live cell or is no longer desired. */
  standing(state: ClusterState, guid: ProcessGuid, index: number, now: Millis): PlacementScores | undefined;
  /** Returns undefined unless the named workload could not be placed. */
  shortfall(
    state: ClusterState,
    name: { readonly guid: string; readonly index?: number | undefined },
    clock: Clock,
    signal: AbortSignal,
  ): Promise<Shortfall | undefined>;
}

/** What the brain can simulate. For an update, it takes the resulting LRP instead of the request. */
export type Question =
  | Exclude<PlanRequest, { kind: 'update' | 'rebalance' }>
  /** `pinned` lists the instances that must not move, such as `web/0`. */
  | { readonly kind: 'rebalance'; readonly maxMoves: number; readonly pinned?: readonly string[] }
  /** Changes the instance count or makes the LRP global, without changing its definition. */
  | { readonly kind: 'reshape'; readonly next: DesiredLrp }
  | (Replacing & {
      readonly kind: 'update';
      /** The LRP after the proposed change. */
      readonly next: DesiredLrp;
      /** The task that runs before any instance is replaced. */
      readonly before?: Task | undefined;
    })
  /**
   * Several LRPs at once. With `update`, the instances are replaced. With `isFirst`, the LRP is removed before the
   * others start.
   */
  | {
      readonly kind: 'application';
      readonly commonHome?: CommonHome | undefined;
      readonly preferredHost?: CellId | undefined;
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
   * Simulates the change on a copy of the state. Takes seconds in a large cluster, so it runs in short slices. Throws
   * `ResourceNotFound` for unknown names, `Busy` while another plan is running, or the signal's abort reason.
   */
  plan(state: ClusterState, question: Question, clock: Clock, signal: AbortSignal): Promise<Plan>;
}

/** Authenticates users on the local socket. */
export interface Tickets {
  /**
   * Returns a ticket that becomes valid once the user has written it to `file`. Throws `Busy` if too many are pending.
   */
  challenge(): { readonly file: string; readonly ticket: string };
  /** The ticket's user, or undefined if it is unverified, expired or unknown. */
  userOf(ticket: string): number | undefined;
}

/** The daemon's context is `Required`, so it cannot omit an optional member by accident. */
export interface ApiContext {
  readonly replica: Replica;
  readonly bbs: Bbs;
  /** Absent with an external etcd, which Skep does not manage. */
  readonly members?: Members | undefined;
  /** The state of every member that answers within a second, by member id. Absent with an external etcd. */
  readonly memberStatuses?:
    | ((options: AskingStatuses) => Promise<ReadonlyMap<string, MemberStatus>>)
    | undefined;
  /** Absent with an external etcd. */
  readonly peerLinks?: PeerLinks | undefined;
  /** Returns why `host:port` is unreachable, or '' if it is reachable. */
  readonly reach: (address: string) => Promise<string>;
  /** Resolves a DNS name. Throws if the name server does not respond. */
  readonly addressesOf: (host: string) => Promise<string[]>;
  /** Throws if this server's lego cannot use the provider. */
  readonly checkProvider: (provider: DnsProvider, signal: AbortSignal) => Promise<void>;
  /** Reads the Git repositories that applications follow. */
  readonly git: Git;
  readonly alertSender: AlertSender;
  /** This server's backups. */
  readonly backups: Backups;
  /** Runs restic on this server. */
  readonly repositories: FileRepositories;
  readonly backupLock: BackupLock;
  /** Checks the host and the store of this server. */
  readonly doctor: (call: { readonly signal: AbortSignal }) => Promise<Doctor>;
  /** Metrics of this server's etcd member. Absent with an external etcd. */
  readonly etcdFigures?: ((call: { readonly signal: AbortSignal }) => Promise<EtcdMetrics>) | undefined;
  /** Current host problems, starting with this server's. */
  readonly troubledHosts: () => readonly UnhealthyHost[];
  /** The latest report from each mesh host, by name. Absent if the cluster has no mesh. */
  readonly mesh?: MeshReports | undefined;
  readonly dispatcher: Dispatcher;
  /** Current resource usage of containers and hosts. */
  readonly figures: LiveMetrics;
  /** The problems that need a history, such as a disk that fills up. */
  readonly monitor: ProblemMonitor;
  /** Set only for a user who is limited to one application: the whole cluster, for its failover verdict. */
  readonly unrestricted?: ApiContext | undefined;
  /** Simulates changes. */
  readonly planner: Planner;
  /** Which failures the cluster would survive. Returns undefined until computed. */
  readonly survives: () => Survives | undefined;
  /** Explains placement. Absent for a user who is limited to one application, whose state is incomplete. */
  readonly explainer?: Explainer | undefined;
  /** Asks cells about images. */
  readonly images: ImageLookup;
  /** The open views. */
  readonly views: ViewHub;
  /** Signs certificates. Absent without TLS. */
  readonly certificates?: CertificateMaker | undefined;
  /** Encrypts secrets and passwords. */
  readonly vault: Vault;
  /** Authentication tickets for the local socket. */
  readonly tickets: Tickets;
  readonly clusterId: string;
  /** The name of this server. */
  readonly server: string;
  readonly version: string;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
}

/** A request's caller and abort signal. */
export interface Call {
  /** The caller as shown in the event log: `uid 0 (unix socket)`, `127.0.0.1`. */
  readonly actor: string;
  /** For logs and events. Absent for the server's own actions. */
  readonly requestId?: string | undefined;
  /** The authenticated caller. Absent for the server's own calls. */
  readonly caller?: Caller | undefined;
  /** The client sent no version. */
  readonly hasUnknownRelease?: boolean;
  /** `write` changes nothing when one of these records has changed. */
  readonly guards?: readonly Comparison[];
  /** The call ends before its first change. See `endDryRun`. */
  readonly isDryRun?: boolean;
  /** Set by leader loops. `write` throws `Fenced` once the term has ended. */
  readonly fence?: Fence;
  readonly signal: AbortSignal;
}

type Checked<N extends RouteName, K extends 'params' | 'query' | 'body'> = (typeof routes)[N] extends {
  readonly [P in K]: infer S extends z.ZodType;
}
  ? { readonly [P in K]: z.output<S> }
  : unknown;

/** A handler's validated params, query and body, with defaults applied. */
export type HandlerInput<N extends RouteName> = Checked<N, 'params'> &
  Checked<N, 'query'> &
  Checked<N, 'body'>;

export type Handler<N extends RouteName> = (
  context: ApiContext,
  input: HandlerInput<N>,
  call: Call,
) => Promise<RouteOutput<N>>;

/** How long a call waits for the replica to load or to reflect a write. */
export const replicaDeadlineMs = 2_000;

/** The state to answer from. Throws `Unavailable` while the server has not read it yet. */
export async function currentState(context: ApiContext, signal: AbortSignal): Promise<ClusterState> {
  const { replica } = context;
  if (replica.staleReason !== undefined) return replica.state;
  try {
    await replica.waitFor(0, replicaDeadlineMs, signal);
  } catch (error) {
    signal.throwIfAborted();
    const lack = firstHostProblem(context.server, context.troubledHosts());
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
  /** Runs `probe` on any server. Returns undefined if that server cannot be queried. */
  probeFrom(
    source: { readonly server: string; readonly apiAddress: string },
    peers: readonly string[],
    signal: AbortSignal,
  ): Promise<string[] | undefined>;
}

/** Simulates a change. See `Planner.plan` for its errors. */
export const planOf = (
  { planner, clock }: ApiContext,
  state: ClusterState,
  question: Question,
  { signal }: Pick<Call, 'signal'>,
): Promise<Plan> => planner.plan(state, question, clock, signal);
