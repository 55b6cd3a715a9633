/**
 * The server part of an agent: etcd (local or external), the replica, the API and dispatcher, and leader election. It
 * starts in the background, so the cell works without quorum. The API responds as soon as the cluster ID is known, and
 * reports what is missing.
 */

import { resticFileRepositories } from '../agent/host/restic-files.ts';
import { resticOptions } from '../agent/host/restic-program.ts';
import { secretDirectory } from '../agent/host/secret-directory.ts';
import { SkepError } from '../base/core/errors.ts';
import { tcpProblem } from '../base/node/tcp-probe.ts';
import { wsAccept } from '../base/node/ws-socket.ts';
import { x509Maker } from '../base/node/x509-maker.ts';
import { type Brain, createBrain } from '../scheduler/brain.ts';
import { BrainMetrics, readBrain } from '../scheduler/brain-metrics.ts';
import { DecisionTrace, type ExplainSink } from '../scheduler/decision-trace.ts';
import { createExplainer, createPlanner } from '../scheduler/planner.ts';
import type { CellContactSource, RouteWatch } from '../scheduler/ports.ts';
import { keepQuorum, type QuorumKeeperOptions, type ServerCertificates } from '../scheduler/quorum-keeper.ts';
import { createSurvivalWatch } from '../scheduler/survival-watch.ts';
import type { BrainOptions } from '../scheduler/term.ts';
import { nodeSender } from '../server/alerts/channels/node/node-sender.ts';
import { watchMajority } from '../server/alerts/majority.ts';
import { leavingOf } from '../server/auth/leave.ts';
import type { ApiContext } from '../server/context.ts';
import { createContext } from '../server/create-context.ts';
import { createDispatcher, type DispatcherOptions } from '../server/dispatcher/dispatcher.ts';
import { UnhealthyHosts } from '../server/dispatcher/unhealthy-hosts.ts';
import { systemGit } from '../server/gitops/git/system-git.ts';
import { createApi } from '../server/http/app.ts';
import { identifier } from '../server/http/identify.ts';
import { listenApi } from '../server/http/listen.ts';
import { localTickets } from '../server/http/local-tickets.ts';
import { meteredAccept, serveMetrics } from '../server/http/metrics.ts';
import { type ApiOptions } from '../server/http/options.ts';
import { groupIdOf, socketGroup } from '../server/http/unix-socket.ts';
import { CellImageLookup, type Asking as LookupContext } from '../server/images/images.ts';
import { leaderLoops } from '../server/leader-loops.ts';
import { LiveMetrics } from '../server/live-metrics.ts';
import { meshLinks } from '../server/mesh/path-handlers.ts';
import { MeshReports } from '../server/mesh/reports.ts';
import { readLrps } from '../server/metrics/lrp-metrics.ts';
import { serverOrders } from '../server/quorum/server-orders.ts';
import { nodeAcme } from '../server/routes/acme/node-acme.ts';
import { Monitor, type MonitorOptions } from '../server/status/monitor.ts';
import { readProblems } from '../server/status/problem-metrics.ts';
import { readServer } from '../server/status/server-metrics.ts';
import type { Bbs } from '../store/bbs.ts';
import type { LeaderTerm } from '../store/election.ts';
import { createReplica } from '../store/follow-replica.ts';
import type { Replica } from '../store/replica.ts';
import { alertCopyFile } from './alert-copy.ts';
import { startBackups } from './backups.ts';
import { renewServer, settleTrust } from './certificates.ts';
import { agreeClusterId, announceServer, persist } from './cluster-records.ts';
import type { AgentContext } from './context.ts';
import { hasRunThisRelease, readClusterId, writeClusterId } from './data-directory.ts';
import type { StoreAccess } from './etcd-member.ts';
import { type OwnMember, startMember } from './etcd-member.ts';
import type { HostCertificates } from './host-certificates.ts';
import { apiHostOf } from './mesh/enter.ts';
import { peerLinks } from './peer-links.ts';
import { removalBehind } from './removal.ts';
import { keepRenewed } from './renewal.ts';
import type { RunningServer } from './role.ts';
import { ownEtcdMetrics, serverDoctor } from './server-doctor.ts';
import { rememberServers } from './serving-file.ts';
import { keepTrust } from './trust-keeper.ts';
import { ServerVault } from './vault.ts';
import { keepVault } from './vault-keeper.ts';
import { refuseSkippingServer } from './version-gate.ts';

interface ServerContext extends AgentContext {
  /** Receives the decisions of the brain. */
  readonly explain: ExplainSink;
}

/** The dependencies that a server needs to run for leader. */
interface Candidacy {
  readonly store: StoreAccess;
  readonly ear: CellContactSource & RouteWatch;
  readonly context: ApiContext;
}

/** Starts the server in the background. The signal cancels pending waits, and `stop` completes the shutdown. */
export function startServer(context: ServerContext, signal: AbortSignal): RunningServer {
  return new Server(context, signal);
}

class Server implements RunningServer {
  readonly #context: ServerContext;
  readonly #signal: AbortSignal;
  readonly #campaign = new AbortController();
  readonly #replica = new AbortController();
  readonly #closers: (() => Promise<void>)[] = [];
  readonly failed: Promise<never>;
  #fail: (error: unknown) => void = () => undefined;
  readonly ready: Promise<void>;
  #becomeReady: () => void = () => undefined;
  readonly removed: Promise<string>;
  #beRemoved: (how: string) => void = () => undefined;
  #quorum: OwnMember | undefined;
  #booting: Promise<void>;
  #leading: Promise<void> = Promise.resolve();
  #listening = false;

  constructor(context: ServerContext, signal: AbortSignal) {
    this.#context = context;
    this.#signal = signal;
    this.failed = new Promise<never>((_, reject) => {
      this.#fail = reject;
    });
    this.ready = new Promise((resolve) => {
      this.#becomeReady = resolve;
    });
    this.removed = new Promise((resolve) => {
      this.#beRemoved = resolve;
    });
    // Avoid an unhandled rejection. Callers that await it still see the error.
    this.failed.catch(() => undefined);
    this.#booting = this.#guard(this.#boot());
  }

  async stop(): Promise<void> {
    this.#campaign.abort(new SkepError('Cancelled', 'the agent is stopping'));
    await this.#booting;
    await this.#leading;
    for (const close of this.#closers.reverse()) await close();
    this.#replica.abort(new SkepError('Cancelled', 'the agent is stopping'));
    await this.#quorum?.stop();
  }

  /** Makes a background failure fatal to the agent, unless the signal has already aborted. */
  async #guard(work: Promise<void>): Promise<void> {
    try {
      await work;
    } catch (error) {
      if (!this.#signal.aborted) this.#fail(error);
    }
  }

  async #boot(): Promise<void> {
    const { config, log } = this.#context;
    try {
      this.#quorum = await startMember(this.#context, this.#signal);
    } catch (error) {
      return this.#beRemoved(await removalBehind(error, this.#context, this.#signal));
    }
    void this.#quorum.removed(this.#signal).then(this.#beRemoved, () => undefined);
    const store = this.#quorum.store;
    const known = readClusterId(config.dataDir);
    const isAdmitted = hasRunThisRelease(config.dataDir);
    if (known !== undefined && isAdmitted) await this.#serve(store, known);
    await this.#quorum.ready(this.#signal);
    if (!isAdmitted)
      await this.#persist(() => refuseSkippingServer(store.bbs, this.#context.version, this.#signal));
    const { certificates } = this.#context;
    const clusterId = await agreeClusterId(store.bbs, this.#context, this.#signal, certificates?.clusterId);
    if (certificates !== undefined) {
      await this.#persist(() => settleTrust(this.#context, certificates, store.bbs, this.#signal));
      this.#keepRenewed(certificates, store.bbs);
    }
    if (known !== undefined && known !== clusterId) {
      throw new SkepError(
        'InvalidConfig',
        `etcd contains the state of cluster ${clusterId}, but this host belongs to ${known}`,
        {
          field: 'dataDir',
          hint: `use another data directory, or remove ${config.dataDir}/cluster.json to move this host to that cluster`,
        },
      );
    }
    await this.#persist(async () => writeClusterId(config.dataDir, clusterId));
    await this.#serve(store, clusterId);
    await announceServer(store.bbs, this.#context, await this.#quorum.memberId(this.#signal), this.#signal);
    log.info('server.ready', { clusterId });
    this.#becomeReady();
  }

  /** Retries a disk write for as long as the disk is full. */
  #persist(work: () => Promise<void>): Promise<void> {
    return persist(this.#context, this.#signal, work);
  }

  #keepRenewed(certificates: HostCertificates, bbs: Bbs): void {
    const renew = (): Promise<void> => renewServer(this.#context, certificates, bbs, this.#signal);
    void this.#guard(keepRenewed(certificates, renew, this.#context, this.#signal));
  }

  #keepTrust(bbs: Bbs, replica: Replica): void {
    const { config, certificates, clock, rng, log } = this.#context;
    if (certificates === undefined) return;
    const keeping = { server: config.name, certificates, bbs, replica, clock, rng, log };
    void this.#guard(keepTrust({ ...keeping, etcd: this.#quorum?.trust }, this.#signal));
  }

  #acme() {
    const { acme, name: server, dataDir } = this.#context.config;
    const lego = { server, maker: x509Maker, legoFolder: `${dataDir}/lego` };
    return nodeAcme({ ...this.#context, ...lego, nameServers: acme.nameServers, httpPort: 80 });
  }

  #outsideForHandlers(): Pick<
    Required<ApiContext>,
    'addressesOf' | 'checkProvider' | 'git' | 'repositories'
  > {
    const { config, clock } = this.#context;
    const reader = async () => (await import('../cli/git/reader/program.ts')).readerProgram;
    const folder = `${config.dataDir}/git`;
    const git = systemGit({
      folder,
      keys: secretDirectory({ socket: config.socket, dataDir: folder }),
      clock,
      reader,
    });
    const acme = this.#acme();
    const repositories = resticFileRepositories(resticOptions(this.#context, 'restic-store-cache'));
    return {
      addressesOf: (host) => acme.addresses(host),
      checkProvider: acme.checkProvider,
      git,
      repositories,
    };
  }

  #runLeaderLoops(api: Required<ApiContext>): void {
    const { dnsCommand } = this.#context.config.acme;
    const context = { ...api, maker: x509Maker, acme: this.#acme(), dnsCommand };
    for (const loop of leaderLoops) void this.#guard(loop.run(context, this.#campaign.signal));
  }

  #watchMajority(api: ApiContext): void {
    const file = alertCopyFile(this.#context.config.dataDir);
    const done = this.#guard(watchMajority(api, file, this.#campaign.signal));
    this.#closers.push(() => done);
  }

  #keepVault(bbs: Bbs, replica: Replica): ServerVault {
    const { config, clock, rng, log } = this.#context;
    const vault = new ServerVault({ bbs, server: config.name, dataDir: config.dataDir });
    // Wait until ready, since the store could still turn out to belong to another cluster.
    void this.#guard(
      this.ready.then(() => keepVault({ vault, bbs, replica, clock, rng, log }, this.#signal)),
    );
    return vault;
  }

  /** Opens the API and joins the leader election. Runs only once. */
  /** A host without a cell needs the other servers' addresses too, to find out that it was removed. */
  #rememberServers(replica: Replica): void {
    const remember = rememberServers(this.#context.config.dataDir, this.#context.log);
    replica.subscribe(({ all, servers }) => {
      if (all || servers)
        remember([...replica.state.servers.values()].map(({ value }) => value.apiAddress).sort());
    });
  }

  async #serve(store: StoreAccess, clusterId: string): Promise<void> {
    if (this.#listening) return;
    this.#listening = true;
    const { config, clock, rng, log, version, metrics, certificates } = this.#context;
    const replica = createReplica({ bbs: store.bbs, clock, log });
    void this.#guard(replica.run(this.#replica.signal));
    this.#keepTrust(store.bbs, replica);
    if (!config.cell.enabled) this.#rememberServers(replica);
    const figures = new LiveMetrics(clock);
    const vault = this.#keepVault(store.bbs, replica);
    const basics = { replica, bbs: store.bbs, clock, rng, log };
    const common = { ...basics, clusterId, server: config.name, figures, vault };
    const hosts = new UnhealthyHosts({
      replica,
      server: config.name,
      own: () => this.#context.lacks.troubles,
    });
    const dispatcher = createDispatcher({
      ...common,
      onPresence: (presence) => hosts.heard(presence),
    } satisfies Required<DispatcherOptions>);
    const { members, memberStatuses } = store;
    // After the first snapshot, reads work without the store and report their staleness.
    const ready = (): string | undefined =>
      replica.staleReason === undefined ? store.health() || 'loading the cluster state' : undefined;
    const folder = `${config.socket}.proof`;
    const tickets = localTickets({ folder, groupId: groupIdOf(socketGroup), clock, rng, log });
    const isOpen = certificates === undefined;
    const backups = startBackups(this.#context, { store, replica, clusterId, signal: this.#signal });
    this.#closers.push(() => backups.done);
    const options: Required<ApiOptions> = createContext({
      ...common,
      backups: backups.keeper,
      backupLock: vault,
      doctor: serverDoctor({ context: this.#context, store, replica, backups: backups.keeper, vault }),
      etcdFigures: members && (({ signal }) => ownEtcdMetrics(config, signal)),
      ...this.#planning(replica),
      tickets,
      certificates: isOpen ? undefined : x509Maker,
      identify: identifier({ ...common, isOpen, tickets, socketRoles: config.socketRoles }),
      dispatcher,
      mesh: this.#context.mesh && new MeshReports(this.#context.mesh.range, basics),
      unrestricted: undefined,
      troubledHosts: () => hosts.list(),
      monitor: this.#monitor({ ...common, dispatcher }),
      version,
      members,
      memberStatuses,
      peerLinks: members && peerLinks(members, this.#context),
      reach: tcpProblem,
      alertSender: nodeSender(clock),
      ready,
      ...this.#outsideForHandlers(),
      accept: meteredAccept(wsAccept, metrics),
    });
    const api = createApi(options);
    this.#runLeaderLoops(options);
    this.#watchMajority(options);
    this.#serveMetrics(api, options, store);
    this.#closers.push(async () => dispatcher.close());
    const listening = await listenApi(api, {
      socketPath: config.socket,
      socketGroup,
      host: apiHostOf(config),
      port: config.ports.api,
      log,
      tls: certificates && { source: certificates, replica, clock },
    });
    this.#closers.push(() => listening.close());
    this.#stand({ store, ear: dispatcher, context: options });
  }

  #monitor(options: Omit<MonitorOptions, 'authorities' | 'images'> & LookupContext): Monitor {
    const authorities = () => this.#context.certificates?.authorities;
    const monitor = new Monitor({ ...options, authorities, images: new CellImageLookup(options) });
    void this.#guard(this.ready.then(() => monitor.run(this.#signal)));
    return monitor;
  }

  #serveMetrics(api: ReturnType<typeof createApi>, context: ApiContext, store: StoreAccess): void {
    const { metrics, log } = this.#context;
    serveMetrics(api, { metrics, log });
    readServer(metrics, { ...context, health: () => store.health(), memberStatuses: store.memberStatuses });
    readProblems(metrics, context, this.#signal);
    readLrps(metrics, context);
  }

  #planning(replica: Replica) {
    const { clock, rng, log } = this.#context;
    const survival = createSurvivalWatch({ replica, clock, rng, log, signal: this.#replica.signal });
    return {
      planner: createPlanner(survival.cellsOf),
      explainer: createExplainer(),
      survives: () => survival.current(),
    };
  }

  /** Makes this server a candidate for leader. */
  #stand({ store, ear, context }: Candidacy): void {
    const { config, clock, rng, log, metrics, explain, certificates } = this.#context;
    const { replica } = context;
    const orders = serverOrders(context);
    const leaving: ServerCertificates | undefined = certificates && {
      leaving: (name, how) => leavingOf(context, name, how),
    };
    const brain = createBrain({
      bbs: store.bbs,
      replica,
      clock,
      rng,
      log,
      serverName: config.name,
      ear,
      routes: ear,
      servingSince: clock.monotonic(),
      observers: [new DecisionTrace(explain), new BrainMetrics(metrics)],
    } satisfies Required<BrainOptions>);
    readBrain(metrics, brain, replica);
    const { bbs, members, memberStatuses: statuses } = store;
    const ours = members === undefined || statuses === undefined ? undefined : { members, statuses };
    const links: QuorumKeeperOptions['links'] = (state) => meshLinks(state, context.mesh);
    const keeping = ours && { ...ours, bbs, replica, orders, links, certificates: leaving, clock, rng, log };
    const lead = (term: LeaderTerm): Promise<void> => {
      metrics.count('skep_brain_leaderships_total', {});
      return withKeeper(brain, keeping, term);
    };
    const campaign = store.election.campaign(lead, { signal: this.#campaign.signal });
    this.#leading = this.#guard(campaign);
  }
}

/** Runs the quorum keeper, which adds and replaces servers, for the brain's term. */
async function withKeeper(
  brain: Brain,
  keeping: QuorumKeeperOptions | undefined,
  term: LeaderTerm,
): Promise<void> {
  const over = new AbortController();
  const signal = AbortSignal.any([term.signal, over.signal]);
  const kept = keeping === undefined ? undefined : keepQuorum(keeping, { ...term, signal });
  try {
    await brain.lead(term);
  } finally {
    over.abort(new SkepError('Cancelled', 'this server is no longer the leader'));
    await kept;
  }
}
