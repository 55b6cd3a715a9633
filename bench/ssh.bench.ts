/**
 * Compares `skep ps` over SSH with `ssh HOST docker ps`, alternating, from a laptop with 60 ms of added round-trip
 * time. The cluster has ten LRPs and three servers, or one with --quick. `ps_ms` reuses an open connection, and
 * `login_ms` includes the login.
 */
import { testImage } from '../test/kit/e2e-cluster.ts';
import { foundCluster } from '../test/kit/host-cluster.ts';
import { eventually } from '../test/kit/wait.ts';
import { isOnHosts, measureOnHosts, programOnHosts, rig, rigHere } from './hosts/rig.ts';
import { sshBetween } from './hosts/ssh.ts';
import { type BenchOptions, type Measured, median } from './report.ts';

export const ratioOf = { figure: 'ps_ms', better: 'less' } as const;

const laptop = 'h2';
const lrps = 10;
const docker = 'ssh -o ControlMaster=auto -o ControlPersist=60 -S /tmp/peer h1 docker ps';
const endConnections =
  'for socket in /tmp/peer /tmp/skep-ssh-0/*; do if [ -S $socket ]; then ssh -q -S $socket -O exit h1; fi; done';

export async function measure(options: BenchOptions): Promise<Measured> {
  const hosts = options.quick ? ['h1'] : ['h1', 'h3', 'h4'];
  if (!isOnHosts()) return measureOnHosts('ssh', hosts.length + 1, options);
  const samples = options.quick ? 5 : 30;
  const skep = `env NODE_COMPILE_CACHE=/root/cache ${programOnHosts().join(' ')}`;
  await setUp(skep, hosts);
  const ps = `${skep} ps`;
  // The first run fills the cache of compiled code.
  await timed(ps);
  const logins = await inTurns(Math.ceil(samples / 5), ps, () => rigHere().must(laptop, endConnections));
  const shared = await inTurns(samples, ps);
  return {
    ours: { ps_ms: shared.ours, login_ms: logins.ours },
    peers: { docker: { ps_ms: shared.theirs, login_ms: logins.theirs } },
    samples,
  };
}

async function setUp(skep: string, hosts: readonly string[]): Promise<void> {
  const here = rigHere();
  await rig(['weigh', '4']);
  await rig(['line', laptop, 'public'], 120_000);
  const cluster = await foundCluster({ rig: here, hosts, servers: hosts.length, program: programOnHosts() });
  const limits = { signal: AbortSignal.timeout(180_000) };
  const action = { kind: 'run' as const, args: ['sleep', '100000'] };
  for (let index = 0; index < lrps; index++) {
    const body = { guid: `bench-${index}`, image: testImage, memoryMb: 16, action, stopGraceMs: 0 };
    await cluster.api().call('desireLrp', { body }, limits);
  }
  await eventually('all run', async () => {
    const running = (await cluster.api().call('status', {}, limits)).lrps.instancesRunning;
    if (running < lrps) throw new Error(`${running} do`);
  });
  await sshBetween(here, laptop, ['h1']);
  await cluster.insist(['user', 'add', 'bench', '--role', 'admin', '--file', '/root/bench.json']);
  await here.must(laptop, `ssh h1 cat bench.json >/root/bench.json && ${skep} ctx add /root/bench.json`);
  await here.must(laptop, `${skep} ctx set --ssh h1 && iptables -A OUTPUT -p tcp --dport 7400 -j REJECT`);
  await rig(['delay', laptop, '60']);
}

async function inTurns(rounds: number, ps: string, before?: () => Promise<unknown>) {
  const ours: number[] = [];
  const theirs: number[] = [];
  for (let round = 0; round < rounds; round++) {
    await before?.();
    ours.push(await timed(ps));
    theirs.push(await timed(docker));
  }
  return { ours: median(ours), theirs: median(theirs) };
}

/** Times the command in the laptop's shell, to exclude the cost of entering the host. */
async function timed(command: string): Promise<number> {
  const script = `LC_ALL=C TIMEFORMAT=%3R; { time ${command} >/root/said 2>&1; } 2>&1 && grep -q bench- /root/said`;
  return 1_000 * Number(await rig(['exec', laptop, 'bash', '-c', script]));
}
