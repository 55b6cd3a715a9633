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
  /** Every host runs a cell. */
  readonly hosts: readonly string[];
  /** How many of the hosts are also servers. */
  readonly servers: number;
  /** Node and the bundle, as the hosts see them. */
  readonly program: readonly string[];
  readonly memoryMb?: number;
  /** If set, enables the mesh and gives these hosts an endpoint. */
  readonly meshEndpoints?: readonly string[] | undefined;
}

export interface HostCluster {
  readonly hosts: readonly string[];
  readonly servers: readonly string[];
  /** Runs `skep` on a host through its agent's socket. Does not throw on a non-zero exit status. */
  skep(args: readonly string[], host?: string): Promise<CliResult>;
  /** Like `skep`, but returns stdout and throws on failure. */
  insist(args: readonly string[], host?: string): Promise<string>;
  /** Returns a client that uses a server's local socket. */
  api(host?: string): Client;
  /** Waits until there is a leader and every host is present. */
  whole(): Promise<void>;
  /** Waits until the agents have caught up after a fault or restart. @param running default: all hosts */
  settled(running?: readonly string[]): Promise<void>;
  /** Signals the host's agent without waiting. KILL is also sent to its etcd. */
  signalAgent(host: string, signal: 'KILL' | 'TERM'): Promise<void>;
  /** Starts the agent once the previous one has exited. */
  startAgent(host: string): Promise<void>;
}

/** Does not start the agents. Use `foundCluster` unless they are already running. */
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
      // On TERM, the agent stops etcd itself. KILL goes to both, as it might from the OOM killer.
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
/** Uses a short timeout, so that callers retry quickly while an agent is starting. */
const statusOf = (client: Client): Promise<Status> => client.call('status', {}, limits(1_000));

/** Bootstraps a cluster on fresh hosts and waits until all have joined. */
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
    // Join sequentially, because etcd accepts one new member at a time.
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

/** Writes an agent's settings and boot script. */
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
