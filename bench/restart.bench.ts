/**
 * Measures the time from killing a container's process until Docker reports that its replacement has started. Skep
 * alternates with a script that waits for Docker's `die` event and then creates and starts a container. `overhead_ms`
 * is the difference, and `over_start_ms` also charges Skep for the time until that event. Each LRP is killed once,
 * because the third crash would back off.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { type E2eCluster, e2eCluster } from '../test/kit/e2e-cluster.ts';
import { eventually } from '../test/kit/wait.ts';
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

export const ratioOf = { figure: 'restart_ms', better: 'less' } as const;

const call = () => ({ signal: AbortSignal.timeout(60_000), deadlineMs: 30_000 });
const own = `bench-own-${process.pid}`;
const lrpName = (index: number): string => `bench-${process.pid}-${index}`;

export async function measure({ quick, say }: BenchOptions): Promise<Measured> {
  const samples = quick ? 3 : 15;
  const bundle = await buildBundle();
  const cluster = await e2eCluster({ cells: 1, servers: 1, program: bundle.program });
  const events = await followEngine();
  const ours: number[] = [];
  const docker: number[] = [];
  const starts: number[] = [];
  try {
    await desire(cluster, samples);
    for (let index = 0; index < samples; index++) {
      ours.push(await restart(events, `${lrpName(index)}-`, async () => undefined));
      const name = `${own}-${index}-`;
      await startByHand(`${name}old`);
      const replace = async (): Promise<void> => {
        await events.until('die', name);
        await startByHand(`${name}new`);
      };
      docker.push(await restart(events, name, replace));
      starts.push(await timed(events, name, () => startByHand(`${name}more`)));
      say(`skep ${ours.at(-1)?.toFixed(0)} ms, by hand ${docker.at(-1)?.toFixed(0)} ms`);
      await removeNamed(name);
    }
  } finally {
    events.stop();
    await cluster.stop();
    await removeNamed(own);
    bundle.remove();
  }
  const [skep, byHand, start] = [median(ours), median(docker), median(starts)];
  return {
    ours: { overhead_ms: skep - byHand, over_start_ms: skep - start, restart_ms: skep },
    peers: { docker: { restart_ms: byHand, start_ms: start } },
    samples,
  };
}

async function desire(cluster: E2eCluster, count: number): Promise<void> {
  for (let index = 0; index < count; index++) {
    const body = { ...sleeper, guid: lrpName(index) };
    await cluster.client().call('desireLrp', { body }, call());
  }
  await eventually('all run', async () => {
    const { rows } = await cluster.client().call('listInstances', { query: {} }, call());
    if (rows.filter((row) => row.state === 'RUNNING').length < count) throw new Error('not yet');
  });
}

async function restart(events: EngineEvents, name: string, replace: () => Promise<void>): Promise<number> {
  const [found] = await containersNamed(name);
  const { State } = (await engine('GET', `/containers/${found?.Id}/json`)) as { State: { Pid: number } };
  if (State.Pid === 0) throw new Error(`${name} does not run`);
  return await timed(events, name, () => {
    const replaced = replace();
    process.kill(State.Pid, 'SIGKILL');
    return replaced;
  });
}

/** Returns the time from `act` until a container with this name starts. Lets the engine settle first. */
async function timed(events: EngineEvents, name: string, act: () => Promise<unknown>): Promise<number> {
  await sleep(500);
  const begunAt = performance.now();
  const [startedAt] = await Promise.all([events.until('start', name), act()]);
  return startedAt - begunAt;
}
