/**
 * Collects `skep doctor` findings for this host (even if its agent is down), each server (queried directly) and the
 * cluster (as one server sees it). An unresponsive component is a finding, not an error.
 */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { hostChecks } from '../../agent/core/host-doctor.ts';
import type { CellView } from '../../api/endpoints.ts';
import { addressFrom } from '../../api/mesh/server-addresses.ts';
import { type Check, check } from '../../api/status/doctor-shapes.ts';
import type { Status } from '../../api/status/status-shapes.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { tcpProblem } from '../../base/node/tcp-probe.ts';
import { certificateFacts } from '../../base/node/x509-facts.ts';
import { askCellDoctors } from '../../client/cell-doctors.ts';
import { type Client, createClient } from '../../client/client.ts';
import { defaultConfigPath, loadStartedConfig } from '../../daemon/agent-config-file.ts';
import { cellOnlyField } from '../../daemon/cell-notice.ts';
import type { AgentConfig } from '../../daemon/core/agent-config.ts';
import { contextChecks } from '../../daemon/core/doctor-certificate.ts';
import { type ClusterFacts, clusterChecks, unjoinedCheck } from '../../daemon/core/doctor-cluster.ts';
import { reachChecks } from '../../daemon/core/doctor-store.ts';
import { hostCertificates } from '../../daemon/host-certificates.ts';
import { addressProblems } from '../../daemon/own-address.ts';
import { networkDoctor } from '../../daemon/router.ts';
import { memberChecks, probeThisHost } from '../../daemon/server-doctor.ts';
import { alertChecks } from '../alerts/doctor.ts';
import { isMesh, pathChecks } from '../mesh/paths.ts';
import { type Address, anotherServer, type Cli, defaultSocket } from '../session/cli.ts';

export interface CheckGroup {
  /** The group's title, such as `this host`, `server host-b` or `cluster`. */
  readonly name: string;
  readonly checks: readonly Check[];
}

export interface Examination {
  readonly at: number;
  readonly groups: readonly CheckGroup[];
  /** The status from one server, or undefined if none responds. */
  readonly status: Status | undefined;
  readonly cells: readonly CellView[];
  readonly config: AgentConfig | undefined;
}

const doctorDeadlineMs = 20_000;
const statusDeadlineMs = 5_000;

/** @param configPath the local agent's configuration file, or undefined for the default */
export async function examine(given: Cli, configPath: string | undefined): Promise<Examination> {
  const { config, problem } = configOf(configPath);
  const cli = toOwnAgent(given, config);
  const { status, cells, offsetMs, errorMs, failure, isCellOnly } = await askCluster(cli);
  const groups: CheckGroup[] = [];
  const offsets: { server: string; offsetMs: number; errorMs: number }[] = [];
  /** Servers and cells that reported about their own host. */
  const answered = new Set<string>();
  if (status !== undefined) offsets.push({ server: status.server, offsetMs, errorMs });
  for (const group of await Promise.all(
    (status?.servers ?? []).map((server) =>
      serverGroup(cli, config, server, status?.servers ?? [], server.server === status?.server),
    ),
  )) {
    groups.push({ name: group.name, checks: group.checks });
    if (group.offset !== undefined) answered.add(group.name);
    if (group.offset !== undefined && group.offset.server !== status?.server) offsets.push(group.offset);
  }
  const ids = cells.map(({ presence }) => presence.cellId);
  const { client, io, signal } = cli;
  for (const { cellId, checks } of await askCellDoctors({ client, clock: io.clock, signal }, ids)) {
    const server = groups.find(({ name }) => name === `server ${cellId}` && answered.has(name));
    if (server !== undefined) {
      // Only the host's cell reports the service networking checks.
      const network = checks.filter(({ id }) => id.startsWith('network.'));
      groups[groups.indexOf(server)] = { ...server, checks: [...server.checks, ...network] };
      continue;
    }
    groups.push({ name: `cell ${cellId}`, checks });
    if (checks.length > 1) answered.add(`cell ${cellId}`);
  }
  const isTold =
    config !== undefined && ['server', 'cell'].some((kind) => answered.has(`${kind} ${config.name}`));
  const isRemoteClient = status !== undefined && configPath === undefined && isClientOnly(cli, config);
  if (!isTold && !isRemoteClient)
    groups.unshift(await hostGroup({ cli, config, problem, failure, isCellOnly }));
  if (status !== undefined) {
    const checks = [...clusterChecks(factsOf(status, cells, offsets)), ...(await alertChecks(cli))];
    groups.push({ name: 'cluster', checks });
    const ports = await portChecks(cli);
    if (ports.length > 0) groups.push({ name: 'ports', checks: ports });
    const paths = isMesh(cells) ? await pathChecks(cli) : [];
    if (paths.length > 0) groups.push({ name: 'mesh', checks: paths });
  }
  const own = ownContext(cli);
  if (own.length > 0) groups.push({ name: 'your context', checks: own });
  return { at: cli.io.clock.now(), groups, status, cells, config };
}

/** A laptop that manages a cluster through a context needs neither an engine nor a data directory. */
const isClientOnly = ({ context, io }: Cli, config: AgentConfig | undefined): boolean =>
  context !== undefined && !io.exists(defaultConfigPath) && !io.exists(config?.socket ?? defaultSocket);

async function portChecks({ client, signal }: Cli): Promise<readonly Check[]> {
  try {
    return (await client.call('tryPorts', {}, { signal, deadlineMs: doctorDeadlineMs })).checks;
  } catch (error) {
    signal.throwIfAborted();
    return [check('ports', 'unknown', `could not test the ports between hosts: ${messageOf(error)}`)];
  }
}

function configOf(path: string | undefined): { config?: AgentConfig; problem: string } {
  try {
    return { config: loadStartedConfig(path), problem: '' };
  } catch (error) {
    return { problem: messageOf(error) };
  }
}

/**
 * Uses the local agent's socket, which is elsewhere for a non-root agent. An explicit server or context takes
 * precedence.
 */
function toOwnAgent(cli: Cli, config: AgentConfig | undefined): Cli {
  const { flags, context, io } = cli;
  const isNamed = Boolean(flags.server ?? context ?? io.env['SKEP_SERVER']);
  if (isNamed || config === undefined || config.socket === defaultSocket || !io.exists(config.socket))
    return cli;
  const address = { socketPath: config.socket };
  return {
    ...cli,
    address,
    client: createClient({ ...address, dial: io.dial, clock: io.clock, prove: io.prove }),
  };
}

/** Checks the context's client certificate. The local socket uses none. */
function ownContext({ context, io }: Cli): Check[] {
  if (context === undefined) return [];
  const { certificate, renewAt } = context.context;
  const { notBefore, notAfter } = certificateFacts(certificate);
  return contextChecks({ notBefore, endsAt: notAfter, renews: renewAt !== undefined }, io.clock.now());
}

interface ClusterAnswer {
  readonly status: Status | undefined;
  readonly cells: readonly CellView[];
  readonly offsetMs: number;
  readonly errorMs: number;
  /** Why no server responded. */
  readonly failure: string;
  /** The local agent responded but is not a server. */
  readonly isCellOnly: boolean;
}

async function askCluster({ client, context, io, signal }: Cli): Promise<ClusterAnswer> {
  try {
    const asked = io.clock.now();
    const status = await client.call('status', {}, { signal });
    const answered = io.clock.now();
    const cells: CellView[] = [];
    for (let after: string | undefined; ; ) {
      const page = await client.call(
        'listCells',
        { query: after === undefined ? {} : { after } },
        { signal },
      );
      cells.push(...page.rows);
      if (page.next === undefined) break;
      after = page.next;
    }
    const offsetMs = status.now - (asked + answered) / 2;
    return { status, cells, offsetMs, errorMs: (answered - asked) / 2, failure: '', isCellOnly: false };
  } catch (error) {
    signal.throwIfAborted();
    // The cluster is up but denies this user, which is not a problem with this host.
    if (context !== undefined && error instanceof SkepError && error.code === 'Unauthorized') throw error;
    const isCellOnly = error instanceof SkepError && error.field === cellOnlyField;
    const hint = isCellOnly ? `; ${error.hint}` : '';
    const failure = messageOf(error) + hint;
    return { status: undefined, cells: [], offsetMs: 0, errorMs: 0, failure, isCellOnly };
  }
}

interface ServerGroup extends CheckGroup {
  readonly offset:
    | { readonly server: string; readonly offsetMs: number; readonly errorMs: number }
    | undefined;
}

async function serverGroup(
  cli: Cli,
  config: AgentConfig | undefined,
  record: Status['servers'][number],
  all: Status['servers'],
  isAsked: boolean,
): Promise<ServerGroup> {
  const { io, signal } = cli;
  const { server } = record;
  const name = `server ${server}`;
  if (record.apiAddress === '') return { name, checks: [unjoinedCheck(server)], offset: undefined };
  const apiAddress = addressFrom(record, all, cli.client.isOnHost);
  if (apiAddress === undefined) {
    const value = 'the server is behind NAT, so its etcd can only be checked from a host in the cluster';
    return {
      name,
      checks: [check('agent', 'unknown', value, 'on a server, run: skep doctor')],
      offset: undefined,
    };
  }
  try {
    const { dial, clock, prove } = io;
    const client: Client = createClient({ ...wayTo(cli, config, apiAddress, isAsked), dial, clock, prove });
    const asked = io.clock.now();
    const { now } = await client.call('status', {}, { signal, deadlineMs: statusDeadlineMs });
    const errorMs = (io.clock.now() - asked) / 2;
    const told = await client.call('doctor', {}, { signal, deadlineMs: doctorDeadlineMs });
    const offset = { server, offsetMs: now - asked - errorMs, errorMs };
    return { name, checks: told.checks, offset };
  } catch (error) {
    signal.throwIfAborted();
    const remedy = `run 'systemctl start skep' on that host, or test the connection from this machine: nc -vz ${apiAddress.replace(/^\[?(.*?)\]?:(\d+)$/, '$1 $2')}`;
    return { name, checks: [check('agent', 'bad', messageOf(error), remedy)], offset: undefined };
  }
}

/**
 * Only this server can authenticate a local socket user. For other servers, use the host's certificate if its key is
 * readable.
 */
function wayTo(cli: Cli, config: AgentConfig | undefined, apiAddress: string, isAsked: boolean): Address {
  const way = anotherServer(cli.address, apiAddress);
  if (!('socketPath' in way)) return way;
  const tls = config === undefined ? undefined : hostCertificates(config);
  if (tls !== undefined) return { servers: [apiAddress], tls };
  return isAsked ? way : { baseUrl: `http://${apiAddress}` };
}

interface HostQuestion {
  readonly cli: Cli;
  readonly config: AgentConfig | undefined;
  /** Why the settings cannot be used. */
  readonly problem: string;
  /** Why the API did not respond. */
  readonly failure: string;
  readonly isCellOnly: boolean;
}

async function hostGroup({ cli, config, problem, failure, isCellOnly }: HostQuestion): Promise<CheckGroup> {
  const { signal } = cli;
  const checks: Check[] = [];
  if (isCellOnly) checks.push(check('agent', 'ok', failure));
  else if (failure !== '')
    checks.push(check('agent', 'bad', failure, 'systemctl start skep; journalctl -u skep -n 50'));
  if (config === undefined) {
    checks.push(check('config', 'bad', problem, 'fix the settings; see docs/reference/settings.md'));
    return { name: 'this host', checks };
  }
  if (!existsSync(config.dataDir)) {
    checks.push(
      check(
        'agent',
        failure === '' ? 'ok' : 'warn',
        `no agent has run on this host: ${config.dataDir} does not exist`,
      ),
    );
    return { name: 'this host', checks };
  }
  const ways = await Promise.all(
    config.join.map(async (address) => ({ what: 'a server', address, problem: await tcpProblem(address) })),
  );
  checks.push(...reachChecks(ways));
  if (failure !== '' && config.server && config.etcdEndpoints.length === 0) {
    checks.push(...(await memberChecks(config, signal)));
  }
  checks.push(
    ...hostChecks(await probeThisHost(config, agentPid(config), signal), await addressProblems(config)),
  );
  checks.push(...(await networkDoctor(config, undefined, signal)));
  return { name: 'this host', checks };
}

function agentPid({ dataDir }: AgentConfig): number | undefined {
  try {
    const pid = Number(readFileSync(join(dataDir, 'agent.pid'), 'utf8').trim());
    return existsSync(`/proc/${pid}/limits`) ? pid : undefined;
  } catch {
    // No agent is running or visible, so the checks use this process's limits.
    return undefined;
  }
}

function factsOf(
  status: Status,
  cells: readonly CellView[],
  offsetsMs: ClusterFacts['offsetsMs'],
): ClusterFacts {
  return {
    problems: status.problemList,
    servers: status.servers,
    cells: cells.map(({ presence }) => presence),
    offsetsMs,
  };
}
