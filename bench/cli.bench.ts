/**
 * Times `skep ps` end to end against `docker ps` and `nomad job status` on one rig host, alternating between them. Skep
 * and Nomad each run ten services. Also reports CPU time, which is less affected by other load.
 */
import { testImage } from '../test/kit/e2e-cluster.ts';
import { foundCluster } from '../test/kit/host-cluster.ts';
import { insist, when } from './hosts/contender.ts';
import { nomadOnHosts, nomadProgram, runJob } from './hosts/nomad.ts';
import { addressOf, isOnHosts, measureOnHosts, programOnHosts, rig, rigHere } from './hosts/rig.ts';
import { type BenchOptions, type Measured, type Measurements, median } from './report.ts';

export const ratioOf = { figure: 'ps_ms', better: 'less' } as const;

const host = 'h1';
const services = Array.from({ length: 10 }, (_, index) => `bench-${index}`);

export async function measure(options: BenchOptions): Promise<Measured> {
  if (!isOnHosts()) return measureOnHosts('cli', 1, options);
  const samples = options.quick ? 5 : 30;

  const commands = {
    skep: await startSkep(),
    docker: 'docker ps --last 10',
    // The floor for any client in Node.js.
    node: `${programOnHosts()[0]} -e "http.get({ socketPath: '/run/skep/skep.sock' }, (reply) => reply.resume())"`,
    ...(nomadProgram && { nomad: await startNomad() }),
  };
  const contenders = Object.entries(commands).map(([name, command]) => ({
    name,
    command,
    runs: [] as Run[],
  }));
  for (let round = 0; round <= samples; round++)
    for (const { command, runs } of contenders) runs.push(await timed(command));

  // The first round fills the caches, and does not count.
  const { skep = {}, ...peers } = Object.fromEntries(
    contenders.map(({ name, runs }) => [name, figures(runs.slice(1))]),
  );
  return { ours: skep, peers, samples };
}

/** Returns the command that lists the services. */
async function startSkep(): Promise<string> {
  await foundCluster({ rig: rigHere(), hosts: [host], servers: 1, program: programOnHosts() });

  const skep = `NODE_COMPILE_CACHE=/root/cache ${programOnHosts().join(' ')}`;
  for (const name of services) await rigHere().must(host, `${skep} run ${name} ${testImage} -- sleep 100000`);
  return `${skep} ps`;
}

/** Returns the command that lists the jobs. */
async function startNomad(): Promise<string> {
  const nomad = await nomadOnHosts([host]);
  await insist('Nomad is ready', () => nomad.checkWhole());

  for (const name of services) {
    await runJob({ name, instances: 1, args: ['sleep', '100000'] }, host);
    await when(`${name} is running`, async () =>
      (await nomad.slots(name, host)).some(({ running }) => running),
    );
  }
  return `/opt/nomad job status -address=http://${addressOf(host)}:4646`;
}

interface Run {
  readonly wallMs: number;
  readonly cpuMs: number;
}

const figures = (runs: readonly Run[]): Measurements => ({
  ps_ms: median(runs.map(({ wallMs }) => wallMs)),
  cpu_ms: median(runs.map(({ cpuMs }) => cpuMs)),
});

/** Times the command in the host's shell, to exclude the cost of entering the host. */
async function timed(command: string): Promise<Run> {
  const script = `LC_ALL=C TIMEFORMAT="%3R %3U %3S"; { time ${command}; } 2>&1`;
  const output = await rig(['exec', host, 'bash', '-c', script], 30_000);

  const [wall = 0, user = 0, system = 0] = output.trim().split(/\s+/).slice(-3).map(Number);
  return { wallMs: wall * 1_000, cpuMs: (user + system) * 1_000 };
}
