/** A cluster on the hosts of a rig, set up as an operator does it: TLS, a token for each host, agents as services. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Status } from '../../src/api/status/status-shapes.ts';
import { systemClock } from '../../src/base/node/system-clock.ts';
import { wsDial } from '../../src/base/node/ws-socket.ts';
import { type Client, createClient } from '../../src/client/client.ts';
import type { CliResult } from './e2e-cluster.ts';
import type { Rig } from './rig.ts';
import { settled } from './settled.ts';
import { eventually } from './wait.ts';

/** Started at every boot of the host. */
const hook = '/etc/rig-boot.d/agent';

export interface HostClusterOptions {
  readonly rig: Rig;
  /** All are cells. */
  readonly hosts: readonly string[];
  /** How many of them are servers too. */
  readonly servers: number;
  /** Node and the bundle, as the hosts see them. */
  readonly program: readonly string[];
  readonly memoryMb?: number;
  /** The cluster has a mesh. These hosts get an endpoint. */
  readonly meshEndpoints?: readonly string[] | undefined;
}

export interface HostCluster {
  readonly hosts: readonly string[];
  readonly servers: readonly string[];
  /** The command on a host, through the socket of its agent. Never throws for an exit status. */
  skep(args: readonly string[], host?: string): Promise<CliResult>;
  /** The same; its output. Throws when it fails. */
  insist(args: readonly string[], host?: string): Promise<string>;
  /** Through the socket of a server's agent. */
  api(host?: string): Client;
  /** Waits until a server leads and every host is a present cell. */
  whole(): Promise<void>;
  /** Waits until the agents have caught up after a fault or restart. @param running default: all hosts */
  settled(running?: readonly string[]): Promise<void>;
  /** To the agent of the host; KILL goes to its etcd too. Does not wait. */
  signalAgent(host: string, signal: 'KILL' | 'TERM'): Promise<void>;
  /** Starts the agent once an earlier one has ended. */
  startAgent(host: string): Promise<void>;
}

/** The agents run already, or `foundCluster` starts them. */
export function hostCluster({ rig, hosts, servers, program }: HostClusterOptions): HostCluster {
  const [first = ''] = hosts;
  const skep: HostCluster['skep'] = (args, host = first) => rig.attempt(['exec', host, ...program, ...args]);
  const api = (host = first): Client => {
    const root = rig.rootOf(host) ?? '';
    return createClient({
      socketPath: join(root, 'run/skep/skep.sock'),
      dial: wsDial,
      clock: systemClock,
      prove: (file, text) => writeFileSync(join(root, file), text, { flag: 'wx', mode: 0o600 }),
    });
  };
  return {
    hosts,
    servers: hosts.slice(0, servers),
    skep,
    async insist(args, host) {
      const { code, stdout, stderr } = await skep(args, host);
      if (code === 0) return stdout;
      throw new Error(`skep ${args.join(' ')} ended with ${code}: ${stderr}${stdout}`);
    },
    api,
    whole: () =>
      eventually('the cluster is whole', async () => {
        const { leader, cells } = await statusOf(api());
        if (leader === undefined || cells.present < hosts.length) {
          throw new Error(`${cells.present} cells are present; ${leader?.server ?? 'nobody'} leads`);
        }
      }),
    settled: (running = hosts) =>
      settled(() =>
        running.map((name) => ({
          name,
          client: hosts.slice(0, servers).includes(name) ? api(name) : undefined,
        })),
      ),
    async signalAgent(host, signal) {
      // The agent ends its etcd when it is asked to end; both are killed, as a kernel that is out of memory might.
      const etcd = signal === 'KILL' ? ' $(pidof etcd)' : '';
      await rig.must(host, `kill -s ${signal} $(cat /run/agent.pid)${etcd}`);
    },
    async startAgent(host) {
      await eventually(`the earlier agent of ${host} has ended`, async () => {
        const left = await rig.shell(host, 'kill -0 $(cat /run/agent.pid) 2>/dev/null || pidof etcd');
        if (left.code === 0) throw new Error('it runs');
      });
      await rig.run(['spawn', host, 'agent', hook]);
    },
  };
}

const limits = (deadlineMs = 5_000) => ({ signal: AbortSignal.timeout(2 * deadlineMs), deadlineMs });
/** Asked again at once when an agent that is starting does not answer. */
const statusOf = (client: Client): Promise<Status> => client.call('status', {}, limits(1_000));

/** Founds the cluster on fresh hosts, and waits until all of them are in it. */
export async function foundCluster(options: HostClusterOptions): Promise<HostCluster> {
  const { rig, hosts } = options;
  const cluster = hostCluster(options);
  const [first = '', ...others] = hosts;
  await startHost(options, first);
  await cluster.startAgent(first);
  await eventually('the first server leads', async () => {
    if ((await statusOf(cluster.api())).leader === undefined) throw new Error('nobody leads');
  });
  const joins = async (host: string, role: 'server' | 'cell'): Promise<void> => {
    const body = { role, ttlMs: 600_000, uses: 1 };
    const { token } = await cluster.api().call('createToken', { body }, limits());
    await startHost(options, host, { token, join: rig.addressOf(first) });
    await cluster.startAgent(host);
  };
  for (const host of others.filter((name) => cluster.servers.includes(name))) {
    await joins(host, 'server');
    // One after the other: etcd takes one new member at a time.
    await eventually(`${host} votes`, async () => {
      const { servers } = await statusOf(cluster.api());
      const found = servers.find(({ server }) => server === host);
      if (found?.health !== 'follower') throw new Error(found?.health ?? 'it is not there');
      if (found.apiAddress === '') throw new Error('its agent does not serve yet');
    });
  }
  await Promise.all(
    others.filter((name) => !cluster.servers.includes(name)).map((host) => joins(host, 'cell')),
  );
  await cluster.whole();
  return cluster;
}

interface Joining {
  readonly token: string;
  readonly join: string;
}

/** Writes the settings of an agent, and what starts it. */
export async function startHost(options: HostClusterOptions, host: string, joining?: Joining): Promise<void> {
  const { rig, hosts, servers, program, memoryMb = 2_048, meshEndpoints } = options;
  const address = rig.addressOf(host);
  const settings = {
    name: host,
    ...(meshEndpoints ? { mesh: meshEndpoints.includes(host) ? { endpoint: address } : {} } : { address }),
    server: hosts.indexOf(host) < servers,
    cell: { memoryMb },
    ...(joining && { join: [`${joining.join}:7400`], tokenFile: '/etc/skep/join-token' }),
  };
  const write = (path: string, text: string): string => `cat >${path} <<'END'\n${text}\nEND\n`;
  await rig.must(
    host,
    `umask 077; mkdir -p /etc/skep
${write('/etc/skep/agent.yaml', JSON.stringify(settings))}${write('/etc/skep/join-token', joining?.token.trim() ?? '')}${write(hook, `#!/bin/sh\necho $$ >/run/agent.pid\nMALLOC_ARENA_MAX=2 NODE_OPTIONS=--max-semi-space-size=4 exec ${program.join(' ')} agent`)}chmod 700 ${hook}`,
  );
}
