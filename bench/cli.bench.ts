/**
 * Times `skep ps` end to end against `docker ps`, alternating between them, with ten single-container LRPs. Uses the
 * installed bundle and the authenticated local socket. Also reports CPU time, which is less affected by other load.
 */
import { e2eCluster, run, testImage } from '../test/kit/e2e-cluster.ts';
import { eventually } from '../test/kit/wait.ts';
import { buildBundle } from './bundle.ts';
import { type BenchOptions, type Measured, type Measurements, median } from './report.ts';

export const ratioOf = { figure: 'ps_ms', better: 'less' } as const;

const call = () => ({ signal: AbortSignal.timeout(60_000), deadlineMs: 30_000 });

export async function measure({ quick }: BenchOptions): Promise<Measured> {
  const samples = quick ? 5 : 30;
  const bundle = await buildBundle();
  const cluster = await e2eCluster({ cells: 1, servers: 1, program: bundle.program });
  const ours: Run[] = [];
  const docker: Run[] = [];
  const [node = '', main = ''] = bundle.program;
  const env = {
    ...process.env,
    SKEP_SERVER: cluster.agents[0]?.socket ?? '',
    NODE_COMPILE_CACHE: bundle.cacheFolder,
  };
  try {
    const action = { kind: 'run' as const, args: ['sleep', '100000'] };
    for (let index = 0; index < 10; index++) {
      const body = { guid: `bench-${index}`, image: testImage, memoryMb: 16, action, stopGraceMs: 0 };
      await cluster.client().call('desireLrp', { body }, call());
    }
    await eventually('all run', async () => {
      const { lrps } = await cluster.client().call('status', {}, call());
      if (lrps.instancesRunning < 10) throw new Error(`${lrps.instancesRunning} do`);
    });
    const skep = (): Promise<Run> => timed(node, [main, 'ps'], env);
    // The first run fills the cache of compiled code, as the first run after an installation does.
    await skep();
    for (let round = 0; round < samples; round++) {
      ours.push(await skep());
      docker.push(await timed('docker', ['ps'], process.env));
    }
  } finally {
    await cluster.stop();
    bundle.remove();
  }
  return { ours: figures(ours), peers: { docker: figures(docker) }, samples };
}

interface Run {
  readonly wallMs: number;
  readonly cpuMs: number;
}

const figures = (runs: readonly Run[]): Measurements => ({
  ps_ms: median(runs.map(({ wallMs }) => wallMs)),
  cpu_ms: median(runs.map(({ cpuMs }) => cpuMs)),
});

/** Times the command inside the shell, to exclude the shell's startup. */
async function timed(command: string, args: readonly string[], env: NodeJS.ProcessEnv): Promise<Run> {
  const script = 'TIMEFORMAT="%3R %3U %3S"; time "$@"';
  const { code, stderr } = await run('bash', ['-c', script, 'bash', command, ...args], {
    env: { ...env, LC_ALL: 'C' },
    deadlineMs: 30_000,
  });
  if (code !== 0) throw new Error(`${command} ${args.join(' ')}: ${stderr}`);
  const [wall = 0, user = 0, system = 0] = stderr.trim().split(/\s+/).slice(-3).map(Number);
  return { wallMs: wall * 1_000, cpuMs: (user + system) * 1_000 };
}
