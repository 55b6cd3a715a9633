/**
 * Compares the throughput between two hosts over Skep's mesh and over a manually configured WireGuard tunnel. Both use
 * the same driver and MTU, and alternate every second.
 */
import { meshMtu } from '../src/model/mesh.ts';
import { foundCluster } from '../test/kit/host-cluster.ts';
import { spotsOf } from '../test/kit/networking/spots.ts';
import { idler } from '../test/kit/networking/web-lrps.ts';
import { eventually } from '../test/kit/wait.ts';
import { programOnHosts, rigHere } from './hosts/rig.ts';
import { type BenchOptions, type Measurements, median } from './report.ts';

const port = 7000;
const plainAddress = (at: number): string => `10.99.0.${at + 1}`;
const limits = () => ({ signal: AbortSignal.timeout(20_000), deadlineMs: 10_000 });

async function plainTunnel(hosts: readonly [string, string]): Promise<void> {
  const rig = rigHere();
  const keys = await Promise.all(
    hosts.map((host) => rig.must(host, 'umask 077; wg genkey | tee plain.key | wg pubkey')),
  );
  for (const [at, host] of hosts.entries()) {
    const peer = `peer ${keys[1 - at]?.trim()} endpoint ${rig.addressOf(hosts[1 - at] ?? '')}:51820 allowed-ips ${plainAddress(1 - at)}`;
    await rig.must(
      host,
      `set -e; ip link add plain type wireguard || wireguard-go plain >/dev/null 2>&1
wg set plain listen-port 51820 private-key plain.key ${peer}
ip address add ${plainAddress(at)}/24 dev plain; ip link set plain mtu ${meshMtu} up
for pid in $(pidof wireguard-go); do renice 0 -p $(ls /proc/$pid/task); done`,
    );
  }
}

/** @param hosts two hosts that are not in a cluster yet */
export async function compareTunnels(
  hosts: readonly [string, string],
  options: BenchOptions,
): Promise<{ ours: Measurements; wireguard: Measurements }> {
  const [rig, [near, far]] = [rigHere(), hosts];
  const spots = spotsOf(rig);
  const cluster = await foundCluster({
    rig,
    hosts,
    servers: 1,
    program: programOnHosts(),
    meshEndpoints: hosts,
  });
  await plainTunnel(hosts);
  await cluster.insist(['cell', 'cordon', near]);
  await cluster.api().call('desireLrp', { body: { guid: 'stream', expose: [{ port }], ...idler } }, limits());
  const service = await eventually('the service is ready', async () => {
    const [row] = (await cluster.api().call('listServices', { query: {} }, limits())).rows;
    if (row?.instances[0]?.ready !== true) throw new Error('it is not');
    return row.address;
  });
  const servers = await Promise.all(
    [{ host: far, in: 'stream' }, far].map((spot) => spots.start(spot, 'stream-talk', 'serve', String(port))),
  );
  for (const address of [service, plainAddress(1)])
    await eventually(address, () =>
      rig.must(near, `echo p | busybox nc -w 2 ${address} ${port} | grep -q !`),
    );
  const turns: { mesh: number; plain: number }[] = [];
  for (let round = 0; round < (options.quick ? 4 : 12); round++) {
    const inOrder = <T>(pair: T[]): T[] => (round % 2 === 0 ? pair : pair.toReversed());
    const client = await spots.start(
      near,
      'stream-talk',
      'flow',
      String(port),
      ...inOrder([service, plainAddress(1)]),
    );
    const [mesh = 0, plain = 0] = inOrder(JSON.parse(await client.stop()) as number[]);
    turns.push({ mesh, plain });
    options.say(`mesh: ${mesh.toFixed(2)} Gbit/s, plain WireGuard: ${plain.toFixed(2)} Gbit/s`);
  }
  await Promise.all(servers.map((server) => server.stop()));
  return {
    ours: {
      mesh_ratio: median(turns.map(({ mesh, plain }) => mesh / plain)),
      mesh_gbit_per_s: median(turns.map(({ mesh }) => mesh)),
    },
    wireguard: { mesh_gbit_per_s: median(turns.map(({ plain }) => plain)) },
  };
}
