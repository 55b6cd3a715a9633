/**
 * 0 → 40 real containers on one host: Skep and Swarm by one call of their APIs, Docker by its own API at its best
 * concurrency. All take turns on the same daemon. Clock: from the call until Docker's events say that all 40 have started.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { type E2eCluster, e2eCluster, eventually, run, testImage } from '../test/kit/e2e-cluster.ts';
import { buildBundle } from './bundle.ts';
import {
  containersNamed,
  type EngineEvents,
  engine,
  followEngine,
  removeNamed,
  sleeper,
  startByHand,
} from './engine.ts';
import { type BenchOptions, type Measured, median } from './report.ts';

export const ratioOf = { figure: 'rate_per_s', better: 'more' } as const;

const count = 40;
/** How many containers Docker's own API starts at a time. */
const widths = [8, 16, 40];
/** Part of the name of every container. */
const name = `bench-${process.pid}`;

interface Contender {
  readonly who: string;
  up(): Promise<unknown>;
  down(): Promise<unknown>;
}

export async function measure({ quick, say }: BenchOptions): Promise<Measured> {
  const samples = quick ? 1 : 12;
  const bundle = await buildBundle();
  const cluster = await e2eCluster({ cells: 1, servers: 1, program: bundle.program });
  const events = await followEngine();
  const swarm = await swarmHere(say);
  try {
    const skep = await skepHere(cluster);
    const turn = (one: Contender): Promise<number> => takeTurn(one, events, say);
    const docker = byHand(quick ? 8 : await bestWidth(turn));
    const rates = new Map([skep, docker, ...(swarm ? [swarm] : [])].map((one) => [one, [] as number[]]));
    for (let round = 0; round < samples; round++) {
      // The speed of a machine drifts, so Skep and Docker run back to back. They take turns to go first.
      const pair = round % 2 === 0 ? [skep, docker] : [docker, skep];
      for (const one of swarm && round % 4 === 0 ? [...pair, swarm] : pair)
        rates.get(one)?.push(await turn(one));
    }
    const rateOf = (one: Contender) => ({ rate_per_s: median(rates.get(one) ?? []) });
    const peers = { docker: rateOf(docker), ...(swarm && { swarm: rateOf(swarm) }) };
    return { ours: rateOf(skep), peers, samples };
  } finally {
    events.stop();
    if (swarm) await run('docker', ['swarm', 'leave', '--force'], { deadlineMs: 60_000 });
    await cluster.stop();
    await removeNamed(name);
    bundle.remove();
  }
}

/** These rounds only choose the width. To count the best of three noisy results would favour Docker. */
async function bestWidth(turn: (one: Contender) => Promise<number>): Promise<number> {
  const sums = new Map(widths.map((width) => [width, 0]));
  for (const width of [...widths, ...widths.toReversed()])
    sums.set(width, (sums.get(width) ?? 0) + (await turn(byHand(width))));
  return widths.reduce((best, width) => ((sums.get(width) ?? 0) > (sums.get(best) ?? 0) ? width : best));
}

/** Containers a second. */
async function takeTurn(
  contender: Contender,
  events: EngineEvents,
  say: BenchOptions['say'],
): Promise<number> {
  const startedAt = performance.now();
  const [endedAt] = await Promise.all([events.until('start', name, count), contender.up()]);
  const seconds = (endedAt - startedAt) / 1_000;
  say(`${contender.who}: ${count} in ${seconds.toFixed(2)} s`);
  // Nobody pays for what the one before has left.
  await contender.down();
  await eventually('the containers are gone', 120_000, async () => {
    await sleep(500);
    const left = await containersNamed(name);
    if (left.length > 0) throw new Error(`${left.length} are left`);
  });
  return count / seconds;
}

async function skepHere(cluster: E2eCluster): Promise<Contender> {
  const call = () => ({ signal: AbortSignal.timeout(120_000), deadlineMs: 60_000 });
  const body = { ...sleeper, guid: name, instances: 0 };
  await cluster.client().call('desireLrp', { body }, call());
  const scale = (instances: number) =>
    cluster.client().call('updateLrp', { params: { guid: name }, body: { instances } }, call());
  return { who: 'skep', up: () => scale(count), down: () => scale(0) };
}

/** Docker's own API, `width` containers at a time. */
function byHand(width: number): Contender {
  const up = (): Promise<unknown> => {
    let next = 0;
    const worker = async (): Promise<void> => {
      while (next < count) await startByHand(`${name}-${next++}`);
    };
    return Promise.all(Array.from({ length: width }, worker));
  };
  return { who: `docker ×${width}`, up, down: () => removeNamed(name) };
}

/** Undefined, with the reason, where Swarm cannot run or somebody uses it. */
async function swarmHere(say: BenchOptions['say']): Promise<Contender | undefined> {
  const address = ['--advertise-addr', '127.0.0.1', '--listen-addr', '127.0.0.1:23770'];
  const made = await run('docker', ['swarm', 'init', ...address, '--task-history-limit', '0'], {
    deadlineMs: 60_000,
  });
  if (made.code !== 0) {
    say(`no swarm to compare with: ${made.stderr.trim()}`);
    return undefined;
  }
  const specOf = (Replicas: number) => ({
    Name: name,
    TaskTemplate: {
      ContainerSpec: { Image: testImage, Args: ['sleep', '100000'], StopGracePeriod: 0 },
      Resources: { Limits: { MemoryBytes: 16 * 2 ** 20, Pids: 1024 } },
    },
    Mode: { Replicated: { Replicas } },
  });
  return {
    who: 'swarm',
    up: () => engine('POST', '/services/create', specOf(count)),
    down: () => engine('DELETE', `/services/${name}`),
  };
}
