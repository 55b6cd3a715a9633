/** A cluster with a mesh on hosts of test/rig, with this checkout's agent and wireguard-go. */
import { cpSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { foundCluster, type HostCluster, type HostClusterOptions, startHost } from './host-cluster.ts';
import { hastyEtcd } from './networking/network-hosts.ts';
import { skepProgram } from './program.ts';
import { type Rig, rigOf } from './rig.ts';
import { eventually } from './wait.ts';

const checkout = fileURLToPath(new URL('../../', import.meta.url)).replace(/\/$/, '');

export interface MeshHosts extends HostCluster {
  readonly rig: Rig;
  readonly options: HostClusterOptions;
  /** Returns the host's mesh address. */
  addressOf(host: string): Promise<string>;
  keyOf(host: string): Promise<string>;
  /** Whether a host can reach an address. A refused connection proves that it can. */
  reaches(from: string, address: string): Promise<boolean>;
  untilReaches(from: string, to: string): Promise<void>;
  /** The host whose key gets the packets for `to`. */
  nextHop(from: string, to: string): Promise<string | undefined>;
  /** Writes the settings of a host that joins through h1, and starts its agent. */
  join(host: string, how?: Partial<HostClusterOptions>): Promise<void>;
  untilLogged(host: string, words: string): Promise<void>;
  /** Returns the latest mesh log lines from all hosts. */
  logs(): Promise<string>;
}

export interface MeshOptions {
  /** How many hosts the rig has. */
  readonly count: number;
  /** The hosts that form the cluster. The first is the only server. */
  readonly hosts: readonly string[];
  readonly endpoints: readonly string[];
  /** h3 and h4 are behind NAT. */
  readonly internet?: boolean;
}

export const meshRig = (): Rig => rigOf({ name: `m${process.pid % 100_000}`, env: { RIG_SHARE: checkout } });

export async function meshHosts(
  rig: Rig,
  { count, hosts, endpoints, internet }: MeshOptions,
): Promise<MeshHosts> {
  const bundle = skepProgram.at(-1) ?? '';
  const program = [process.execPath, `/opt/skep/${basename(bundle)}`];
  const options = { rig, hosts, servers: 1, program, meshEndpoints: endpoints };
  const all = Array.from({ length: count }, (_, index) => `h${index + 1}`);
  await rig.run(['up', String(count), ...(internet ? ['--internet'] : [])]);
  await rig.run(['weigh', String(count * 4)]);
  for (const root of all.map((host) => rig.rootOf(host) ?? '')) {
    cpSync(dirname(bundle), join(root, 'opt/skep'), { recursive: true });
    writeFileSync(join(root, 'usr/local/sbin/etcd'), hastyEtcd, { mode: 0o755 });
  }
  const logs = async (): Promise<string> => {
    const tail = `grep -E 'mesh|skep agent|"(warn|error)"' /var/log/agent.log | tail -n 12 | cut -c 1-400; wg`;
    const said = await Promise.all(all.map((host) => rig.shell(host, tail, 10_000)));
    return said.map(({ stdout }, at) => `--- ${all[at]}\n${stdout}`).join('');
  };
  const cluster = await foundCluster(options).catch(async (cause: unknown) => {
    throw new Error(`${String(cause)}\n${await logs()}`, { cause });
  });
  return { ...cluster, ...looksAt(rig, all), rig, options, logs, join: joiner(options, cluster) };
}

function joiner(options: HostClusterOptions, cluster: HostCluster): MeshHosts['join'] {
  return async (host, how) => {
    const token = await cluster.insist(['token', 'create', '--role', 'cell']);
    const joining = { token, join: options.rig.addressOf('h1') };
    await startHost({ ...options, hosts: [...options.hosts, host], ...how }, host, joining);
    await cluster.startAgent(host);
  };
}

/**
 * Checks connectivity through the tunnel. The rig's switch also rejects undeliverable packets, so only a rejection
 * through the tunnel counts.
 */
export async function reachesInMesh(rig: Rig, from: string, address: string): Promise<boolean> {
  // With a socket as its input, bash would first run root's .bashrc, which can take longer than the time-out.
  const ask = `ip route get ${address} | grep -q 'dev skepwg' && timeout 5 bash --norc -c ': </dev/tcp/${address}/7454'`;
  return (await rig.shell(from, ask)).stderr.includes('Connection refused');
}

function looksAt(rig: Rig, all: readonly string[]) {
  const addressOf = async (host: string): Promise<string> =>
    (JSON.parse(await rig.must(host, 'cat /var/lib/skep/pki/mesh.json')) as { address: string }).address;
  const keyOf = async (host: string): Promise<string> =>
    (await rig.shell(host, 'wg show skepwg public-key')).stdout.trim();
  const reaches = (from: string, address: string) => reachesInMesh(rig, from, address);
  return {
    addressOf,
    keyOf,
    reaches,
    untilReaches: (from: string, to: string) =>
      eventually(`${from} reaches ${to}`, async () => {
        if (!(await reaches(from, await addressOf(to)))) throw new Error('no answer');
      }),
    async nextHop(from: string, to: string) {
      const address = `${await addressOf(to)}/32`;
      const lines = (await rig.must(from, 'wg show skepwg allowed-ips')).split('\n');
      const [key] = lines.map((line) => line.split(/\s/)).find((words) => words.includes(address)) ?? [];
      return all[(await Promise.all(all.map(keyOf))).indexOf(key ?? 'none')];
    },
    untilLogged: (host: string, words: string) =>
      eventually(`${host} logs "${words}"`, async () => {
        const log = await rig.must(host, 'cat /var/log/agent.log');
        if (!log.includes(words)) throw new Error(log.slice(-1_000));
      }),
  };
}
