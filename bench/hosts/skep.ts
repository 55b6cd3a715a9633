/** Skep on the hosts: the first three are servers, all are cells; TLS, tokens and a user, as an operator sets it up. */
import { readFileSync } from 'node:fs';
import { SkepError } from '../../src/base/core/errors.ts';
import { systemClock } from '../../src/base/node/system-clock.ts';
import { wsDial } from '../../src/base/node/ws-socket.ts';
import { parseContext } from '../../src/cli/core/context.ts';
import { tlsOf } from '../../src/cli/session/contexts.ts';
import { type Client, createClient } from '../../src/client/client.ts';
import { testImage } from '../../test/kit/e2e-cluster.ts';
import { foundCluster, type HostCluster } from '../../test/kit/host-cluster.ts';
import { readyOf } from '../../test/kit/routes/http-load.ts';
import { engineAt } from '../engine.ts';
import { desireMs, newEnvironment, type Updater, updateDelayMs } from './contender.ts';
import { addressOf, programOnHosts, rigHere, rootOf } from './rig.ts';

const limits = (ms: number) => ({ signal: AbortSignal.timeout(ms), deadlineMs: ms });

/** Bootstraps the cluster and waits until all hosts have joined. */
export async function skepOnHosts(hosts: readonly string[]): Promise<Updater> {
  const cluster = await foundCluster({ rig: rigHere(), hosts, servers: 3, program: programOnHosts() });
  const { servers } = cluster;
  const [first = ''] = hosts;
  await cluster.insist(['user', 'add', 'bench', '--role', 'admin', '--file', '/root/bench.json']);
  const context = parseContext(readFileSync(`${rootOf(first)}/root/bench.json`, 'utf8'), 'bench.json');
  const clientOf = (host: string): Client =>
    createClient({
      servers: [`${addressOf(host)}:7400`],
      tls: tlsOf(context),
      dial: wsDial,
      clock: systemClock,
    });
  const clients = new Map(servers.map((host) => [host, clientOf(host)]));
  const client = (host: string): Client => clients.get(host) ?? clientOf(host);
  return { name: 'skep', servers, ...questions(client), ...processes(cluster, client) };
}

type Questions = Omit<Updater, 'name' | 'servers' | 'stopProcesses' | 'startProcesses' | 'checkWhole'>;

function questions(client: (host: string) => Client): Questions {
  return {
    async desire(guid, instances, at) {
      const action = { kind: 'run' as const, args: ['httpd', '-f', '-p', '80', '-h', '/www'] };
      const body = { guid, instances, image: testImage, memoryMb: 16, ports: [80], stopGraceMs: 0, action };
      try {
        await client(at).call('desireLrp', { body }, limits(desireMs));
      } catch (error) {
        // An earlier call that timed out may have succeeded.
        if (!String(error).includes('exists')) throw error;
      }
    },
    async remove(guid, at) {
      try {
        await client(at).call('removeLrp', { params: { guid } }, limits(5_000));
      } catch (error) {
        if (!(error instanceof SkepError && error.code === 'ResourceNotFound')) throw error;
      }
    },
    async slots(guid, at) {
      const { rows } = await client(at).call('listInstances', { query: { guid } }, limits(1_000));
      return rows.flatMap(({ presence, index, cellId, state, netInfo }) =>
        presence === 'ORDINARY' && cellId !== undefined
          ? [{ index, host: cellId, running: state === 'RUNNING', port: netInfo?.ports[0]?.hostPort }]
          : [],
      );
    },
    async served(guid, at) {
      const { rows } = await client(at).call('listInstances', { query: { guid } }, limits(1_000));
      return readyOf(rows);
    },
    async update(guid, at) {
      const body = { change: { env: [newEnvironment] }, atOnce: 1, steadyMs: updateDelayMs };
      await client(at).call('startUpdate', { params: { guid }, body }, limits(5_000));
    },
    async renewed(guid, at) {
      const { rows } = await client(at).call('listInstances', { query: { guid } }, limits(1_000));
      return rows.filter(({ definition, routable }) => definition === 2 && routable).length;
    },
    async isLost(host, at) {
      const { rows } = await client(at).call('listCells', { query: {} }, limits(1_000));
      return !rows.some(({ presence }) => presence.cellId === host);
    },
    async leader(at) {
      const { leader } = await client(at).call('status', {}, limits(1_000));
      if (leader === undefined) throw new Error('nobody leads');
      return leader.server;
    },
    async containers(guid, host) {
      const filters = encodeURIComponent(JSON.stringify({ label: [`skep.guid=${guid}`] }));
      const path = `/containers/json?filters=${filters}`;
      const found = await engineAt(`${rootOf(host)}/run/docker.sock`, 'GET', path, undefined, 2_000);
      return (found as { Labels: Record<string, string> }[]).map(({ Labels }) =>
        Number(Labels['skep.index']),
      );
    },
  };
}

type Processes = Pick<Updater, 'stopProcesses' | 'startProcesses' | 'checkWhole'>;

function processes(
  { hosts, servers, signalAgent, startAgent }: HostCluster,
  client: (host: string) => Client,
): Processes {
  return {
    stopProcesses: signalAgent,
    startProcesses: startAgent,
    async checkWhole() {
      for (const host of servers) {
        const status = await client(host).call('status', {}, limits(2_000));
        const votes = status.servers.filter(({ health }) => health === 'leader' || health === 'follower');
        if (votes.length < servers.length || status.cells.present < hosts.length || status.stale !== '') {
          throw new Error(`${votes.length} servers, ${status.cells.present} cells ${status.stale}`);
        }
      }
    },
  };
}
