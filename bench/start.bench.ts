/**
 * Starts 40 real containers on one rig host: Skep, Swarm and Nomad with one API call each, and Docker's own API at its
 * best concurrency. They take turns on the same daemon. Timed from the call until Docker's events report all 40
 * started.
 * All use a user-defined bridge, as applications do, so Docker sets up DNS in each container. `swarm_default_bridge` is
 * a service without a network, and therefore without name resolution.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { foundCluster } from '../test/kit/host-cluster.ts';
import { eventually } from '../test/kit/wait.ts';
import {
  containersNamed,
  type EngineEvents,
  engine,
  followEngine,
  removeNamed,
  sleeper,
  startByHand,
} from './engine.ts';
import { whenWhole } from './hosts/contender.ts';
import { nomadOnHosts, nomadProgram, runJob } from './hosts/nomad.ts';
import { isOnHosts, measureOnHosts, programOnHosts, rigHere, rootOf } from './hosts/rig.ts';
import { swarmOnHosts, testImageId } from './hosts/swarm.ts';
import { watchCpu } from './hosts/usage.ts';
import { type BenchOptions, type Measured, median } from './report.ts';

export const ratioOf = { figure: 'rate_per_s', better: 'more' } as const;

const host = 'h1';
const count = 40;
/** The concurrency levels to try with Docker's own API. */
const widths = [8, 16, 40];
/** Part of the name of every container. */
const name = `bench-${process.pid}`;

interface Contender {
  readonly who: string;
  up(): Promise<unknown>;
  down(): Promise<unknown>;
}

export async function measure(options: BenchOptions): Promise<Measured> {
  if (!isOnHosts()) return measureOnHosts('start', 1, options);
  const { quick, say } = options;
  const samples = quick ? 1 : 4;
  process.env['DOCKER_HOST'] = `unix://${rootOf(host)}/run/docker.sock`;
  if (nomadProgram === undefined) say('nomad is not on the PATH, so it is left out');
  const skep = await skepHere();
  await engine('POST', '/networks/create', { Name: name });
  const [swarm, bareSwarm] = await swarmHere();
  const nomad = nomadProgram ? [await nomadHere()] : [];
  const others = [swarm, bareSwarm, ...nomad];
  const events = await followEngine();
  try {
    const turn = (one: Contender): Promise<number> => takeTurn(one, events, say);
    const docker = byHand(quick ? 8 : await bestWidth(turn));
    const rates = new Map([skep, docker, ...others].map((one) => [one, [] as number[]]));
    for (let round = 0; round < samples; round++) {
      // Machine speed drifts, so the closest competitors run just before and after Skep, swapping places each round.
      const close = round % 2 === 0 ? [swarm, skep, docker] : [docker, skep, swarm];
      for (const one of round % 3 === 0 ? [...close, bareSwarm, ...nomad] : close)
        rates.get(one)?.push(await turn(one));
    }
    const rateOf = (one: Contender) => ({ rate_per_s: median(rates.get(one) ?? []) });
    const peers = {
      docker: rateOf(docker),
      ...Object.fromEntries(others.map((one) => [one.who, rateOf(one)])),
    };
    return { ours: rateOf(skep), peers, samples };
  } finally {
    events.stop();
  }
}

/** These rounds only choose the concurrency. Reporting the best of three noisy results would favour Docker. */
async function bestWidth(turn: (one: Contender) => Promise<number>): Promise<number> {
  const rates: number[] = [];
  for (const width of widths) rates.push(await turn(byHand(width)));
  return widths[rates.indexOf(Math.max(...rates))] ?? count;
}

/** Returns the containers started per second. */
async function takeTurn(
  contender: Contender,
  events: EngineEvents,
  say: BenchOptions['say'],
): Promise<number> {
  const [startedAt, cpu] = [performance.now(), watchCpu([host])];
  const [endedAt] = await Promise.all([events.until('start', name, count), contender.up()]);
  const seconds = (endedAt - startedAt) / 1_000;
  say(`${contender.who}: ${count} in ${seconds.toFixed(2)} s; CPU seconds: ${cpu()}`);
  // Clean up fully, so that the next contender is not slowed down.
  await contender.down();
  await eventually('the containers are gone', async () => {
    await sleep(500);
    const left = await containersNamed(name);
    if (left.length > 0) throw new Error(`${left.length} are left`);
  });
  return count / seconds;
}

async function skepHere(): Promise<Contender> {
  const cluster = await foundCluster({
    rig: rigHere(),
    hosts: [host],
    servers: 1,
    program: programOnHosts(),
  });
  const call = () => ({ signal: AbortSignal.timeout(120_000), deadlineMs: 60_000 });
  // With the default disk reservation, 40 instances would not fit on the host.
  const body = { ...sleeper, guid: name, instances: 0, diskMb: 16 };
  await cluster.api().call('desireLrp', { body }, call());
  const scale = (instances: number) =>
    cluster.api().call('updateLrp', { params: { guid: name }, body: { instances } }, call());
  return { who: 'skep', up: () => scale(count), down: () => scale(0) };
}

/** A baseline that starts containers directly through the Docker API, `width` at a time. */
function byHand(width: number): Contender {
  const up = (): Promise<unknown> => {
    let next = 0;
    const worker = async (): Promise<void> => {
      while (next < count) await startByHand(`${name}-${next++}`, name);
    };
    return Promise.all(Array.from({ length: width }, worker));
  };
  return { who: `docker ×${width}`, up, down: () => removeNamed(name) };
}

async function swarmHere(): Promise<[Contender, Contender]> {
  await whenWhole([await swarmOnHosts([host])]);
  // An overlay network would cost Swarm more, and needs IP_VS.
  const bridge = `${name}-swarm`;
  await engine('POST', '/networks/create', { Name: bridge, Driver: 'bridge', Scope: 'swarm' });
  const image = await testImageId(host);
  const serviceOn = (who: string, Networks: readonly object[]): Contender => {
    const spec = {
      Name: name,
      TaskTemplate: {
        ContainerSpec: { Image: image, Args: ['sleep', '100000'], StopGracePeriod: 0 },
        Resources: { Limits: { MemoryBytes: 16 * 2 ** 20, Pids: 1024 } },
        Networks,
      },
      Mode: { Replicated: { Replicas: count } },
    };
    return {
      who,
      up: () => engine('POST', '/services/create', spec),
      down: () => engine('DELETE', `/services/${name}`),
    };
  };
  return [serviceOn('swarm', [{ Target: bridge }]), serviceOn('swarm_default_bridge', [])];
}

async function nomadHere(): Promise<Contender> {
  const nomad = await nomadOnHosts([host]);
  await whenWhole([nomad]);
  return {
    who: 'nomad',
    up: () => runJob({ name, instances: count, args: sleeper.action.args, network: name }, host),
    down: () => nomad.remove(name, host),
  };
}
