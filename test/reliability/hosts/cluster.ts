/**
 * Connects to the rig's cluster over TLS with its own context. Also starts and stops agents, through systemd or by
 * imitating it.
 */

import { cpSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Status } from '../../../src/api/status/status-shapes.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { wsDial } from '../../../src/base/node/ws-socket.ts';
import { type Context, parseContext } from '../../../src/cli/core/context.ts';
import { tlsOf } from '../../../src/cli/session/contexts.ts';
import { type Client, createClient } from '../../../src/client/client.ts';
import { eventually, within } from '../../kit/wait.ts';
import { addressOf, fileOn, must, rig, rootOf, shell } from './rig.ts';
import type { StoreFiles } from './store-watch.ts';

export const servers = ['h1', 'h2', 'h3'] as const;
export const hosts = [...servers, 'h4', 'h5'] as const;

export interface Cluster {
  readonly context: Context;
  readonly store: StoreFiles;
  /** Returns a client that uses only this server. */
  client(server: string): Client;
  status(server: string, deadlineMs?: number): Promise<Status>;
  /** Returns the first status that names a leader and is not stale. */
  anyStatus(): Promise<Status>;
  /** Waits until every host is up, every cell is present, and every server is an up-to-date voter. */
  whole(withinMs?: number): Promise<void>;
}

export const hasSystemd = (host: string): boolean => existsSync(fileOn(host, 'run/systemd/system'));

/** Creates an admin context on h1, and copies that server's store certificates into `folder`. */
export async function openCluster(folder: string): Promise<Cluster> {
  // Use a unique name, because the cluster may be reused between runs.
  const name = `run-${Date.now().toString(36)}`;
  await must('h1', `rm -f run.json; skep user add ${name} --role admin --console --file run.json`);
  const root = rootOf('h1') ?? '';
  const context = parseContext(readFileSync(join(root, 'root/run.json'), 'utf8'), 'run.json');
  const store = { ca: join(folder, 'store-ca.pem'), pair: join(folder, 'store.pem') };
  cpSync(join(root, 'var/lib/skep/pki/store-ca.pem'), store.ca);
  cpSync(join(root, 'var/lib/skep/pki/store.pem'), store.pair);
  const clients = new Map<string, Client>(
    servers.map((server) => [
      server,
      createClient({
        servers: [`${addressOf(server)}:7400`],
        tls: tlsOf(context),
        dial: wsDial,
        clock: systemClock,
      }),
    ]),
  );
  const client = (server: string): Client => {
    const found = clients.get(server);
    if (found === undefined) throw new Error(`${server} is no server`);
    return found;
  };
  const status = (server: string, deadlineMs = 3_000): Promise<Status> =>
    client(server).call('status', {}, { signal: AbortSignal.timeout(deadlineMs + 1_000), deadlineMs });
  const anyStatus = async (): Promise<Status> => {
    const reasons: string[] = [];
    for (const server of servers) {
      try {
        const said = await status(server, 2_500);
        if (said.leader !== undefined && said.stale === '') return said;
        reasons.push(`${server}: ${said.stale || 'nobody leads'}`);
      } catch (error) {
        reasons.push(`${server}: ${String(error)}`);
      }
    }
    throw new Error(reasons.join('; '));
  };
  return { context, store, client, status, anyStatus, whole: (withinMs = 90_000) => whole(status, withinMs) };
}

async function whole(status: Cluster['status'], withinMs: number): Promise<void> {
  await within(withinMs, 'the cluster is whole', async () => {
    for (const server of servers) {
      const { cells, leader, stale, servers: known } = await status(server);
      if (leader === undefined || stale !== '') throw new Error(`${server}: ${stale || 'nobody leads'}`);
      const voters = known.filter(
        ({ health, apiAddress }) => apiAddress !== '' && (health === 'leader' || health === 'follower'),
      );
      if (voters.length < servers.length) throw new Error(`${server} sees ${voters.length} voters`);
      if (cells.present < hosts.length) throw new Error(`${server} sees ${cells.present} cells`);
      if (cells.engineDown > 0) throw new Error(`${server} sees ${cells.engineDown} engines down`);
    }
  });
}

/** Sends a signal to the agent and, by default, to its etcd. */
export async function signalAgent(
  host: string,
  name: 'KILL' | 'STOP' | 'CONT' | 'TERM',
  etcdToo = true,
): Promise<void> {
  const etcd = etcdToo ? ' $(pidof etcd || true)' : '';
  await must(host, `kill -s ${name} $(cat /run/skep/agent.pid)${etcd}`);
}

export async function startAgent(host: string): Promise<void> {
  if (hasSystemd(host)) await must(host, 'systemctl start skep');
  else await rig('spawn', host, 'skep-boot', '/etc/rig-boot.d/skep');
}

/** Stops the agent and its etcd gracefully, and waits for them to exit. */
export async function stopAgent(host: string): Promise<void> {
  if (hasSystemd(host)) return void (await must(host, 'systemctl stop skep'));
  await signalAgent(host, 'TERM', false);
  await eventually(`the agent of ${host} has ended`, async () => {
    const left = await shell(host, 'kill -0 $(cat /run/skep/agent.pid) 2>/dev/null || pidof etcd');
    if (left.code === 0) throw new Error('it runs');
  });
}
