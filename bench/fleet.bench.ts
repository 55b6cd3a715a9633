/**
 * Runs one real server (no cell, with its own etcd) against 1,250 simulated cells, which connect over real WebSockets
 * from another process. The A.9 LRPs are written to etcd in bulk, because 200,000 API calls would measure HTTP.
 * Measures the time from the first write until all are claimed and running. Then a tenth of the cells disappear, and it
 * measures the recovery, including the 6 s lease. All processes share the machine's cores.
 */
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { silentLog } from '../src/base/log.ts';
import { systemClock } from '../src/base/node/system-clock.ts';
import { systemRng } from '../src/base/node/system-rng.ts';
import { wsDial } from '../src/base/node/ws-socket.ts';
import { createLocalCluster, type LocalAgent, type LocalCluster } from '../src/cli/run/local-cluster.ts';
import { type Client, createClient } from '../src/client/client.ts';
import { encode } from '../src/store/core/codec.ts';
import { desiredKey } from '../src/store/core/keys.ts';
import { etcdBbs } from '../src/store/etcd/etcd-bbs.ts';
import { freePorts } from '../test/kit/ports.ts';
import { eventually } from '../test/kit/wait.ts';
import { buildBundle } from './bundle.ts';
import { type Fleet, startFleet } from './fleet/child.ts';
import { metricsCost } from './fleet/metrics.ts';
import { fullUnits, instancesPerUnit, mixCells, mixLrps } from './mix.ts';
import type { BenchOptions, Measured, Measurements } from './report.ts';

export const ratioOf = { figure: 'running_s', better: 'less' } as const;

const deadlineMs = 600_000;
const pages = 200;
const putsAtOnce = 4_000;

interface Server {
  readonly cluster: LocalCluster;
  readonly agent: LocalAgent;
  readonly etcdEndpoint: string;
  readonly folder: string;
}

export async function measure({ quick, say }: BenchOptions): Promise<Measured> {
  const units = quick ? fullUnits / 10 : fullUnits;
  const bundle = await buildBundle();
  const server = await startServer(bundle.program);
  const fleet = startFleet(say);
  try {
    const client = createClient({ baseUrl: `http://${server.agent.api}`, dial: wsDial, clock: systemClock });
    await eventually('somebody leads', async () => {
      const { leader } = await client.call('status', {}, { signal: AbortSignal.timeout(5_000) });
      if (leader === undefined) throw new Error('nobody does');
    });
    const cells = mixCells(units);
    fleet.order({ kind: 'start', server: server.agent.api, cells });
    await fleet.until('cells registered', 120_000, (count) => count.cells === cells.length);
    say(`${cells.length} cells are registered; the server has ${rssMb(server.agent).toFixed(0)} MB`);
    const started = await start(server, fleet, units, say);
    const pid = server.agent.process?.pid ?? 0;
    const replaced = await replace(fleet, units, say);
    const { revision: changedAt } = await client.call('status', {}, { signal: AbortSignal.timeout(60_000) });
    const sized = await sizes(server, client);
    const figures = await metricsCost({ fleet, client, pid, units, changedAt, options: { quick, say } });
    const ours = { ...started, ...replaced, ...sized, ...figures, seen_rss_mb: rssMb(server.agent) };
    return { ours, peers: {}, samples: 1 };
  } catch (error) {
    say(server.cluster.logTail(server.agent, 30));
    throw error;
  } finally {
    fleet.stop();
    await server.cluster.stop(15_000);
    rmSync(server.folder, { recursive: true, force: true, maxRetries: 5 });
    bundle.remove();
  }
}

async function startServer(program: readonly string[]): Promise<Server> {
  const folder = mkdtempSync(join(tmpdir(), 'skep-fleet-'));
  const [api, etcdClient, etcdPeer] = (await freePorts(3)) as [number, number, number];
  const cluster = createLocalCluster({
    folder,
    cells: 1,
    servers: 1,
    ports: { api, etcdClient, etcdPeer },
    program,
    clock: systemClock,
    settings: { cell: { enabled: false }, logLevel: 'warn' },
  });
  const agent = cluster.agents[0] as LocalAgent;
  cluster.start(agent);
  return { cluster, agent, etcdEndpoint: `${agent.address}:${etcdClient}`, folder };
}

async function start(
  server: Server,
  fleet: Fleet,
  units: number,
  say: BenchOptions['say'],
): Promise<Measurements> {
  const instances = units * instancesPerUnit;
  const startedAt = performance.now();
  const claimed = fleet
    .until('claimed', deadlineMs, (count) => count.claimed >= instances)
    .then(seconds(startedAt));
  const running = fleet
    .until('running', deadlineMs, (count) => count.running >= instances)
    .then(seconds(startedAt));
  await Promise.all([
    claimed,
    running,
    desireAll(server.etcdEndpoint, units).then(() => {
      say(`desired after ${seconds(startedAt)().toFixed(1)} s`);
    }),
  ]);
  say(`running after ${(await running).toFixed(1)} s; the server has ${rssMb(server.agent).toFixed(0)} MB`);
  return { claimed_s: await claimed, running_s: await running };
}

async function replace(fleet: Fleet, units: number, say: BenchOptions['say']): Promise<Measurements> {
  const instances = units * instancesPerUnit;
  const lostAt = performance.now();
  const lost = Math.floor(units / 8);
  fleet.order({ kind: 'vanish', count: lost });
  const left = mixCells(units).length - lost;
  await fleet.until('vanished', 10_000, (count) => count.cells <= left && count.running < instances);
  const again = await fleet.until('running again', deadlineMs, (count) => count.running >= instances);
  say(`all run again; asked again: ${JSON.stringify(again.refusals)}`);
  // Counted from the start of the benchmark, excluding the cells that were removed.
  const lostLeases = again.refusals['heartbeat ResourceNotFound'] ?? 0;
  return { replaced_s: seconds(lostAt)(), lost_leases: lostLeases };
}

const seconds = (since: number) => (): number => (performance.now() - since) / 1_000;

/** Writes the desired records directly to etcd. */
async function desireAll(endpoint: string, units: number): Promise<void> {
  const bbs = etcdBbs({ endpoints: [endpoint], clock: systemClock, log: silentLog, rng: systemRng });
  const lrps = mixLrps(units);
  try {
    for (let from = 0; from < lrps.length; from += putsAtOnce) {
      const part = lrps.slice(from, from + putsAtOnce);
      const mutations = part.map((lrp) => {
        const key = desiredKey(lrp.guid);
        return { compare: [{ key, revision: 0 }], puts: [{ key, value: encode('desired', lrp) }] };
      });
      await bbs.commit(mutations, { signal: AbortSignal.timeout(deadlineMs) });
    }
  } finally {
    bbs.close();
  }
}

async function sizes(server: Server, client: Client): Promise<Measurements> {
  const times: number[] = [];
  let after: string | undefined;
  for (let page = 0; page < pages; page++) {
    const startedAt = performance.now();
    const query = { limit: 100, ...(after === undefined ? {} : { after }) };
    const { next } = await client.call('listInstances', { query }, { signal: AbortSignal.timeout(60_000) });
    times.push(performance.now() - startedAt);
    after = next;
  }
  times.sort((a, b) => a - b);
  const db = join(server.agent.folder, 'data', 'etcd', 'data', 'member', 'snap', 'db');
  return {
    server_rss_mb: rssMb(server.agent),
    etcd_mb: statSync(db).size / 2 ** 20,
    api_p99_ms: times[Math.floor(times.length * 0.99)] ?? 0,
  };
}

/** Returns the server's peak resident memory. */
function rssMb(agent: LocalAgent): number {
  const status = readFileSync(`/proc/${agent.process?.pid}/status`, 'utf8');
  return Number(/VmHWM:\s+(\d+)/.exec(status)?.[1] ?? 0) / 1_024;
}
