/**
 * Measures the cost of service addresses on three rig hosts:
 * - Throughput and connect time to a service address, against the container's own address.
 * - The time from an instance becoming ready to its first response to another host.
 * - The CPU time of the router and nft per change, with 5,000 services of 3 instances.
 * route-http.ts measures HAProxy, and route-mesh.ts the mesh. route-up.ts measures `skep up` with 1,000 routes, which
 * `--case up` runs alone.
 */

import { messageOf } from '../src/base/core/errors.ts';
import type { DesiredLrpInput } from '../src/model/desired-lrp.ts';
import type { ProcessGuid } from '../src/model/ids.ts';
import { foundCluster, type HostCluster } from '../test/kit/host-cluster.ts';
import { type Spots, spotsOf } from '../test/kit/networking/spots.ts';
import type { Way } from '../test/kit/networking/stream-talk.ts';
import { idler, webServer } from '../test/kit/networking/web-lrps.ts';
import { eventually } from '../test/kit/wait.ts';
import { isOnHosts, measureOnHosts, programOnHosts, rigHere } from './hosts/rig.ts';
import { type BenchOptions, type Measured, type Measurements, median } from './report.ts';
import { compareProxies } from './route-http.ts';
import { compareTunnels } from './route-mesh.ts';
import { measureUps } from './route-up.ts';
import { changeCpuMs } from './rule-changes.ts';

export const ratioOf = { figure: 'gbit_per_s', better: 'more' } as const;
export const cases = ['up'];

const hosts = ['h1', 'h2', 'h3'] as const;
const meshHosts = ['h4', 'h5'] as const;
const upHosts = ['h6', 'h7'] as const;
const port = 7000;
const limits = () => ({ signal: AbortSignal.timeout(20_000), deadlineMs: 10_000 });

interface Bench {
  readonly cluster: HostCluster;
  readonly spots: Spots;
  readonly options: BenchOptions;
}

export async function measure(options: BenchOptions): Promise<Measured> {
  if (options.only === 'up') {
    if (!isOnHosts()) return measureOnHosts('route', 2, options);
    return { ours: await measureUps(['h1', 'h2'], options), peers: {}, samples: 1 };
  }
  if (!isOnHosts()) return measureOnHosts('route', hosts.length + meshHosts.length + upHosts.length, options);
  const ups = await measureUps(upHosts, options);
  const rig = rigHere();
  // The other figures need no WireGuard.
  const tunnels = await compareTunnels(meshHosts, options).catch((error: unknown) => {
    options.say(`the mesh has no figure: ${messageOf(error)}`);
    return undefined;
  });
  for (const host of meshHosts) await rig.run(['kill', host]);
  const cluster = await foundCluster({ rig, hosts, servers: 1, program: programOnHosts() });
  const bench = { cluster, spots: spotsOf(rig), options };
  await desire(bench, { guid: 'visitor', everyCell: true, ...idler }, hosts.length);
  const { service, container, samples } = await compare(bench);
  const first = await firstRequests(bench);
  const [edge, ...others] = hosts;
  for (const host of others) await cluster.insist(['cell', 'cordon', host]);
  const fast = await desire(bench, { guid: 'fast', expose: [{ port: 80 }], ...idler }, 1);
  const http = await compareProxies(
    cluster,
    { guid: 'fast', edge, address: fast[0]?.netInfo?.instanceAddress ?? '' },
    options,
  );
  const changeMs = await changeCpuMs(rig.addressOf('client'), options.quick ? 50 : 200);
  options.say(`one change among 5,000 services: ${changeMs.toFixed(1)} ms of a processor`);
  return {
    ours: {
      address_ratio: (service['gbit_per_s'] ?? 0) / (container['gbit_per_s'] ?? 1),
      first_request_ms: median(first),
      change_cpu_ms: changeMs,
      ...service,
      ...http.ours,
      ...tunnels?.ours,
      ...ups,
    },
    peers: { container, haproxy: http.haproxy, ...(tunnels && { wireguard: tunnels.wireguard }) },
    samples,
  };
}

async function ready({ cluster }: Bench, guid: string, count: number) {
  return eventually(`${count} instances of ${guid} are ready`, async () => {
    const query = { guid: guid as ProcessGuid };
    const { rows } = await cluster.api().call('listInstances', { query }, limits());
    const good = rows.filter(({ state, routable }) => state === 'RUNNING' && routable);
    if (good.length !== count || rows.length !== count)
      throw new Error(`${good.length} of ${rows.length} are`);
    return good;
  });
}

async function desire(bench: Bench, body: DesiredLrpInput, count: number) {
  await bench.cluster.api().call('desireLrp', { body }, limits());
  return ready(bench, body.guid, count);
}

/** Compares the service address with the container's own, between the same two containers on one host. */
async function compare(
  bench: Bench,
): Promise<{ service: Measurements; container: Measurements; samples: number }> {
  const { spots, options } = bench;
  const [row] = await desire(bench, { guid: 'stream', expose: [{ port }], ...idler }, 1);
  const host = row?.cellId ?? '';
  const server = await spots.start({ host, in: 'stream' }, 'stream-talk', 'serve', String(port));
  const ways = { service: 'stream', container: row?.netInfo?.instanceAddress ?? '' };
  const found: Record<keyof typeof ways, Way[]> = { service: [], container: [] };
  const samples = options.quick ? 3 : 9;
  for (let round = 0; round < samples; round++) {
    const args = ['measure', String(port), ways.service, ways.container];
    const client = await spots.start({ host, in: 'visitor' }, 'stream-talk', ...args);
    for (const [at, way] of (JSON.parse(await client.stop()) as Way[]).entries()) {
      const name = at === 0 ? 'service' : 'container';
      found[name].push(way);
      options.say(`${name}: ${way.gbitPerSecond.toFixed(2)} Gbit/s, ${way.connectMs.toFixed(3)} ms`);
    }
  }
  await server.stop();
  const figures = (of: readonly Way[]): Measurements => ({
    gbit_per_s: median(of.map(({ gbitPerSecond }) => gbitPerSecond)),
    connect_ms: median(of.map(({ connectMs }) => connectMs)),
  });
  return { service: figures(found.service), container: figures(found.container), samples };
}

/** Returns the times in ms from an instance becoming ready until another host gets a response. */
async function firstRequests(bench: Bench): Promise<number[]> {
  const { cluster, spots, options } = bench;
  const guid = 'late' as ProcessGuid;
  await desire(bench, { guid, instances: 0, expose: [{ port: 80 }], ...webServer(80) }, 0);
  const scale = (instances: number) =>
    cluster.api().call('updateLrp', { params: { guid }, body: { instances } }, limits());
  const found: number[] = [];
  for (let round = 0; round < (options.quick ? 3 : 10); round++) {
    const loads = await Promise.all(
      hosts.map((host) => spots.load({ host, in: 'visitor' }, `http://${guid}/`, { everyMs: 10 })),
    );
    await scale(1);
    const [row] = await ready(bench, guid, 1);
    await new Promise((resolve) => setTimeout(resolve, 1_000));
    const reports = await Promise.all(loads.map((load) => load.stop()));
    const elsewhere = reports.filter((_, place) => hosts[place] !== row?.cellId);
    for (const { firstAnswerAt = Number.POSITIVE_INFINITY } of elsewhere) {
      found.push(firstAnswerAt - (row?.since ?? 0));
    }
    options.say(`first request from another host: ${found.slice(-2).join(' and ')} ms after it was ready`);
    await scale(0);
    await ready(bench, guid, 0);
  }
  return found;
}
