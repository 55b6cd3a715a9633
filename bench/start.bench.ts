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
/** Part of the name of every container. */
const name = `bench-${process.pid}`;

interface Contender {
  readonly who: string;
  up(): Promise<unknown>;
  down(): Promise<unknown>;
  readonly rates: number[];
}

export async function measure({ quick, say }: BenchOptions): Promise<Measured> {
  const samples = quick ? 1 : 5;
  const bundle = await buildBundle();
  const cluster = await e2eCluster({ cells: 1, servers: 1, program: bundle.program });
  const events = await followEngine();
  const swarm = await swarmHere(say);
  try {
    const skep = await skepHere(cluster);
    const docker = (quick ? [8] : [8, 16, 40]).map(byHand);
    const all = [skep, ...docker, ...(swarm === undefined ? [] : [swarm])];
    for (let round = 0; round < samples; round++) {
      // Each round begins with another one.
      const first = round % all.length;
      for (const one of [...all.slice(first), ...all.slice(0, first)]) await takeTurn(one, events, say);
    }
    const rateOf = ({ rates }: Contender) => ({ rate_per_s: median(rates) });
    const best = { rate_per_s: Math.max(...docker.map(({ rates }) => median(rates))) };
    return { ours: rateOf(skep), peers: { docker: best, ...(swarm && { swarm: rateOf(swarm) }) }, samples };
  } finally {
    events.stop();
    if (swarm) await run('docker', ['swarm', 'leave', '--force'], { deadlineMs: 60_000 });
    await cluster.stop();
    await removeNamed(name);
    bundle.remove();
  }
}

async function takeTurn(contender: Contender, events: EngineEvents, say: BenchOptions['say']): Promise<void> {
  const startedAt = performance.now();
  const [endedAt] = await Promise.all([events.until('start', name, count), contender.up()]);
  const seconds = (endedAt - startedAt) / 1_000;
  say(`${contender.who}: ${count} in ${seconds.toFixed(2)} s`);
  contender.rates.push(count / seconds);
  // Nobody pays for what the one before has left.
  await contender.down();
  await eventually('the containers are gone', 120_000, async () => {
    await sleep(500);
    const left = await containersNamed(name);
    if (left.length > 0) throw new Error(`${left.length} are left`);
  });
}

async function skepHere(cluster: E2eCluster): Promise<Contender> {
  const call = () => ({ signal: AbortSignal.timeout(120_000), deadlineMs: 60_000 });
  const body = { ...sleeper, guid: name, instances: 0 };
  await cluster.client().call('desireLrp', { body }, call());
  const scale = (instances: number) =>
    cluster.client().call('updateLrp', { params: { guid: name }, body: { instances } }, call());
  return { who: 'skep', up: () => scale(count), down: () => scale(0), rates: [] };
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
  return { who: `docker ×${width}`, up, down: () => removeNamed(name), rates: [] };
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
    rates: [],
  };
}
