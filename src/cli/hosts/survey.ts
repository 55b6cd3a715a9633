/** The read-only first half of `skep host add`: inspects the hosts and the cluster and builds the plan. */
import type { KeyObject } from 'node:crypto';
import { mapConcurrently } from '../../base/core/collections.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { plural } from '../../base/core/text.ts';
import { isLoopback, splitPort } from '../../model/address.ts';
import { escapeLines, escapeText, verbatim } from '../core/escape.ts';
import type { Cli } from '../session/cli.ts';
import { withAbsentHosts } from './absent.ts';
import { doorsOf, votes } from './core/facts.ts';
import {
  type AddPlan,
  type ClusterNow,
  getsRelease,
  type HostPlan,
  type HostPlanOptions,
  installWords,
  planHosts,
  type Refusal,
  refusalsOf,
} from './core/plan.ts';
import type { Network } from './core/ports-prose.ts';
import { checkScript } from './core/scripts.ts';
import { findEtcds, readEtcdRelease } from './find-etcd.ts';
import { awaitInstaller } from './install.ts';
import {
  cellsOf,
  fromAny,
  pinnedKeyOn,
  serverLogins,
  statusOf,
  type Visited,
  type Visits,
} from './members.ts';
import { closedPortsError, lookAtNetwork, obstaclesIn, shareNetwork } from './network.ts';
import { type Members, visitPresent } from './present.ts';
import { type Etcd, installerOf, ownProgram, type Program, programOfHost } from './release.ts';
import { withOuterAddress } from './ssh-target.ts';

/** sshd drops connections when more than ten logins are pending, and they may all pass through one jump host. */
const hostsAtOnce = 8;

export interface AddOptions extends HostPlanOptions {
  readonly destinations: readonly string[];
  readonly isNew: boolean;
  readonly via: string | undefined;
  /** Paths of etcd release archives. */
  readonly etcdFiles?: readonly string[] | undefined;
}

export interface Existing extends ClusterNow, Members {
  /** The `HOST:PORT` that new hosts join. */
  readonly join: string;
  /** Undefined if the cluster's releases are unsigned or signed with a user-managed key. */
  readonly key: KeyObject | undefined;
}

export interface Survey {
  readonly plan: AddPlan;
  readonly cluster: Existing | undefined;
  readonly network: Network;
  /** Undefined if no host needs a release. */
  readonly program: Program | undefined;
  /** One per architecture of the new hosts. */
  readonly etcds: readonly Etcd[];
}

/** Runs `work` on a few hosts at a time and returns the failures by host. */
export async function forHosts<T extends { readonly destination: string }>(
  cli: Cli,
  hosts: readonly T[],
  work: (host: T) => Promise<void>,
): Promise<Refusal[]> {
  const failed = new Map<T, SkepError>();
  await mapConcurrently(hosts, hostsAtOnce, (host) =>
    work(host).catch((error: unknown) => {
      failed.set(host, error instanceof SkepError ? error : new SkepError('Internal', messageOf(error)));
    }),
  );
  cli.signal.throwIfAborted();
  return hosts.flatMap((host) => {
    const error = failed.get(host);
    return error === undefined ? [] : [{ destination: host.destination, error }];
  });
}

export function printRefusals(cli: Cli, refusals: readonly Refusal[]): void {
  for (const { destination, error } of refusals) {
    cli.warn(verbatim(`${escapeText(destination)}: ${escapeLines(error.message).replaceAll('\n', '\n  ')}`));
    if (error.hint !== undefined) cli.warn(verbatim(escapeLines(`  hint: ${error.hint}`)));
  }
}

export function stopAt(cli: Cli, refusals: readonly Refusal[]): void {
  const [first] = refusals;
  if (first === undefined) return;
  printRefusals(cli, refusals);
  throw new SkepError(
    first.error.code,
    `${plural(refusals.length, 'host')} cannot be added, so nothing was changed`,
  );
}

export async function survey(cli: Cli, visits: Visits, options: AddOptions): Promise<Survey> {
  const namedEtcds = await Promise.all((options.etcdFiles ?? []).map(readEtcdRelease));
  cli.note(`Checking ${plural(options.destinations.length, 'host')}…`);
  const named = options.destinations.map((destination) => ({ destination }));
  const closed = await forHosts(cli, named, async ({ destination }) => {
    const host = await visits.visit(destination);
    if (!host.facts.isRunning) return;
    cli.note(`${destination}: waiting for a previous install.sh run to finish`);
    await awaitInstaller(cli, host.remote, () => undefined);
    await visits.revisit(host);
  });
  const open = options.destinations.filter((one) => !closed.some(({ destination }) => destination === one));
  const hosts = await Promise.all(open.map((destination) => visits.visit(destination)));
  const clusterId = await clusterIdOf(cli, visits, hosts, options);
  stopAt(cli, [...closed, ...refusalsOf(hosts, clusterId, options)]);
  const cluster =
    clusterId === undefined ? undefined : await existing(cli, visits, clusterId, hosts, options);
  const draft = await planOf(cli, visits, hosts, cluster, options);
  const plan = await withAbsentHosts(cli, draft, cluster?.server.remote);
  const fresh = plan.hosts.filter(getsRelease);
  if (fresh.length > 0) refuseLoopback(cluster);
  const isChanging = plan.hosts.some(({ action }) => action !== 'keep');
  const present = await visitPresent(cli, visits, isChanging ? cluster : undefined, hosts);
  const network = await lookAtNetwork(cli, visits, plan, present);
  const obstacles = obstaclesIn(network.tried, false);
  if (obstacles.length > 0 && !plan.ignoresClosedPorts) throw closedPortsError(cli, network, obstacles);
  if (fresh.length === 0) return { plan, cluster, network, program: undefined, etcds: [] };
  const program = await (cluster === undefined
    ? ownProgram(cli)
    : programOfHost(cluster.server.remote, cluster.server.facts.release));
  const joinsLater = network.peers.some((host) => host.getsRules && host.facts.cluster !== '');
  const scriptOf = (host: HostPlan): string =>
    checkScript(installWords(host, plan, cluster?.join), joinsLater);
  stopAt(cli, await forHosts(cli, fresh, (host) => checkHost(visits, host, scriptOf(host), program)));
  const etcds = await findEtcds(cli, {
    arches: [...new Set(fresh.flatMap(({ facts }) => facts.arch ?? []))],
    hosts: [...new Set([...(cluster === undefined ? [] : [cluster.server]), ...hosts])],
    places: ['own', 'package'],
    named: namedEtcds,
    running: cluster?.server.facts.etcd ?? '',
  });
  return { plan, cluster, network, program, etcds };
}

async function planOf(
  cli: Cli,
  visits: Visits,
  hosts: readonly Visited[],
  cluster: Existing | undefined,
  options: AddOptions,
): Promise<AddPlan> {
  const seen = await Promise.all(hosts.map((host) => withOuterAddress(cli, host)));
  // New hosts install the cluster's release, which may not support firewall rules.
  const leavesFirewalls = options.leavesFirewalls === true || cluster?.server.facts.knowsFirewall === false;
  const apart = planHosts(seen, cluster, { ...options, leavesFirewalls });
  const together = planHosts(seen, cluster, { ...options, leavesFirewalls, shareNetwork: true });
  return apart.hasMesh === together.hasMesh || (await shareNetwork(cli, visits, seen)) ? together : apart;
}

function refuseLoopback(cluster: Existing | undefined): void {
  if (cluster === undefined || !isLoopback(cluster.door)) return;
  const message = `the cluster listens only on ${cluster.door}, so no host can join it`;
  throw new SkepError('InvalidStateTransition', message, { hint: 'create a new cluster with --new' });
}

async function checkHost(visits: Visits, host: HostPlan, script: string, program: Program): Promise<void> {
  const { remote } = await visits.visit(host.destination);
  const { code, stderr } = await remote.run(script, { input: installerOf(program) });
  if (code === 0) return;
  const said = stderr.trim().replace(/^install\.sh: /, '');
  throw new SkepError('InvalidStateTransition', said.replace('--advertise-addr', '--address HOST=IP'));
}

/** Returns the current cluster's ID. Falls back to the cluster of a listed host, so an interrupted run can resume. */
async function clusterIdOf(
  cli: Cli,
  visits: Visits,
  hosts: readonly Visited[],
  { isNew, via }: AddOptions,
): Promise<string | undefined> {
  if (!isNew && cli.context !== undefined) return cli.context.context.clusterId;
  if (!isNew && 'socketPath' in cli.address)
    return (await cli.client.call('status', {}, { signal: cli.signal })).clusterId;
  if (via === undefined) return hosts.find(({ facts }) => facts.cluster !== '')?.facts.cluster;
  const { facts } = await visits.visit(via);
  if (facts.cluster !== '') return facts.cluster;
  throw new SkepError('InvalidRequest', `${via} is not part of a cluster`, {
    field: '--via',
    hint: 'remove --via',
  });
}

async function existing(
  cli: Cli,
  visits: Visits,
  clusterId: string,
  hosts: readonly Visited[],
  options: AddOptions,
): Promise<Existing> {
  const members = hosts.filter(({ facts }) => facts.cluster === clusterId);
  const ask = async (server: Visited): Promise<Existing> => {
    const [{ servers }, cells] = await Promise.all([statusOf(server.remote), cellsOf(server.remote)]);
    const voters = servers.filter(votes);
    const [join] = doorsOf([...voters.filter((one) => one.server === server.facts.name), ...voters]);
    if (join === undefined) throw new Error('the cluster has no leader');
    const names = servers.map((one) => one.server);
    return {
      id: clusterId,
      servers: names,
      hosts: [...new Set([...names, ...cells.present, ...cells.away])],
      running: [...voters.map((one) => one.server), ...cells.present],
      hasMesh: server.facts.hasMesh,
      door: splitPort(join)?.host ?? '',
      join,
      server,
      key: await pinnedKeyOn(server),
    };
  };
  const user = /^(?:ssh:\/\/)?(.*@)/.exec(options.destinations[0] ?? '')?.[1] ?? '';
  const isCurrent = !options.isNew && (cli.context !== undefined || 'socketPath' in cli.address);
  const destinations =
    options.via === undefined
      ? [
          ...members.map(({ destination }) => destination),
          ...(isCurrent ? await serverLogins(cli, clusterId, user) : []),
        ]
      : [options.via];
  const none = `cannot fetch the release for new hosts: no server in cluster ${clusterId} is reachable over SSH`;
  const hint =
    'specify a server with --via USER@HOST, or create another cluster with --new. If all hosts are lost, restore from a backup: skep host add --restore TARGET HOSTS';
  const found = await fromAny(cli, visits, { clusterId, destinations, none, hint, ask });
  if (found.key !== undefined || found.server.facts.pinned === '') return found;
  // A cell that was automatically promoted to server has no copy of the key.
  for (const destination of destinations) {
    const key = await visits.visit(destination).then(
      (host) => (host.facts.pinned === found.server.facts.pinned ? pinnedKeyOn(host) : undefined),
      () => undefined,
    );
    if (key !== undefined) return { ...found, key };
  }
  return found;
}
