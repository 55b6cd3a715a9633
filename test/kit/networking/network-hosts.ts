/**
 * A cluster of three rig hosts running this checkout's agent, plus an outside machine on the same network, for testing
 * names, addresses and ports. With SKEP_TEST_HOSTS=NAME, the hosts are kept and reused by the next run.
 */
import { cpSync, existsSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { foundCluster, type HostCluster, type HostClusterOptions, hostCluster } from '../host-cluster.ts';
import { skepProgram } from '../program.ts';
import { type Rig, rigOf } from '../rig.ts';
import { eventually } from '../wait.ts';
import { type Spots, spotsOf } from './spots.ts';

const checkout = fileURLToPath(new URL('../../../', import.meta.url)).replace(/\/$/, '');
/** The program's location on the hosts. */
const installed = '/opt/skep';
/** Disables fsync. Other tests keep the disk busy, and the server rejects changes if etcd stalls for two seconds. */
export const hastyEtcd = '#!/bin/sh\nPATH=${PATH#/usr/local/sbin:} exec etcd "$@" --unsafe-no-fsync\n';

export interface NetworkHosts extends HostCluster, Spots {
  readonly rig: Rig;
  /** Removes all LRPs, and waits until their containers are gone. */
  clear(): Promise<void>;
  remove(): Promise<void>;
}

/** @param servers how many of the hosts are servers */
export async function networkHosts({
  servers,
  count = 3,
  isDurable = false,
  bundle = skepProgram.at(-1) ?? '',
  platforms,
}: {
  readonly servers: number;
  readonly count?: number;
  /** etcd syncs its writes, which a test with real power cuts needs. */
  readonly isDurable?: boolean;
  readonly bundle?: string | undefined;
  readonly platforms?: { readonly RIG_ENGINE: string };
}): Promise<NetworkHosts> {
  const hosts = Array.from({ length: count }, (_, index) => `h${index + 1}`);
  const kept = process.env['SKEP_TEST_HOSTS'];
  // The cleanup after a run finds processes by their TMPDIR, so unset it to keep the hosts.
  const env = { RIG_SHARE: checkout, ...platforms, ...(kept !== undefined && { TMPDIR: undefined }) };
  const rig = rigOf({ name: kept ?? `n${process.pid % 100_000}`, env });
  const options = { rig, hosts, servers, program: [process.execPath, `${installed}/${basename(bundle)}`] };
  const remove = async (): Promise<void> => {
    if (kept === undefined) await rig.run(['down']);
  };
  try {
    await rig.run(['up', String(hosts.length)]);
    for (const host of hosts) {
      const root = rig.rootOf(host) ?? '';
      cpSync(dirname(bundle), join(root, installed), { recursive: true });
      if (!isDurable) writeFileSync(join(root, 'usr/local/sbin/etcd'), hastyEtcd, { mode: 0o755 });
    }
    const isOld = existsSync(join(rig.rootOf('h1') ?? '', 'etc/skep/agent.yaml'));
    const cluster = isOld ? await renewed(options) : await foundCluster(options);
    return { ...cluster, ...spotsOf(rig), rig, clear: () => clear(cluster, rig), remove };
  } catch (error) {
    const logs = await Promise.all(
      hosts.map((host) => rig.shell(host, 'tail -n 20 /var/log/agent.log', 10_000)),
    );
    await remove();
    throw new Error(`${String(error)}\n${logs.map(({ stdout }) => stdout).join('\n')}`, { cause: error });
  }
}

/** Reuses an earlier run's cluster: restarts the agents from this checkout and removes all LRPs. */
async function renewed(options: HostClusterOptions): Promise<HostCluster> {
  const cluster = hostCluster(options);
  await Promise.all(
    cluster.hosts.map(async (host) => {
      await options.rig.shell(host, 'kill $(cat /run/agent.pid)');
      await cluster.startAgent(host);
    }),
  );
  await cluster.whole();
  await clear(cluster, options.rig);
  return cluster;
}

async function clear(cluster: HostCluster, rig: Rig): Promise<void> {
  const limits = { signal: AbortSignal.timeout(60_000) };
  const { rows } = await cluster.api().call('listLrps', { query: {} }, limits);
  for (const { desired } of rows) {
    if (desired.removedAt !== undefined) continue;
    await cluster.api().call('removeLrp', { params: { guid: desired.guid } }, limits);
  }
  await eventually('all containers are gone', async () => {
    for (const host of cluster.hosts) {
      const left = await rig.must(host, 'docker ps -q --filter label=skep.kind=lrp');
      if (left !== '') throw new Error(`${host} still has ${left}`);
    }
  });
}
