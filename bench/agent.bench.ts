/**
 * Measures an idle agent's resident memory and CPU time over a minute, alongside dockerd. The agent is server, cell and
 * edge on a rig host with TLS, and manages 50 idle containers with a service address, route, secret and volume. etcd
 * and HAProxy are separate processes and are reported separately.
 */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { testImage } from '../test/kit/e2e-cluster.ts';
import { foundCluster } from '../test/kit/host-cluster.ts';
import { eventually } from '../test/kit/wait.ts';
import { isOnHosts, measureOnHosts, programOnHosts, rigHere, rootOf } from './hosts/rig.ts';
import type { BenchOptions, Measured, Measurements } from './report.ts';

export const ratioOf = { figure: 'rss_mb', better: 'less' } as const;

const containers = 50;
const host = 'h1';

export async function measure(options: BenchOptions): Promise<Measured> {
  if (!isOnHosts()) return await measureOnHosts('agent', 1, options);
  const { quick, say } = options;
  const rig = rigHere();
  await fill();
  await sleep(quick ? 25_000 : 60_000);
  const overMs = quick ? 30_000 : 60_000;
  const pids = await rig.must(
    host,
    'cat /run/agent.pid; for p in dockerd etcd haproxy; do pidof -s $p; done',
  );
  const [ours = {}, docker = {}, etcd, haproxy] = await Promise.all(
    pids
      .trim()
      .split('\n')
      .map((pid) => used(pid, overMs)),
  );
  say(`beside it: ${JSON.stringify({ etcd, haproxy })}`);
  return { ours, peers: { docker }, samples: 1 };
}

async function fill(): Promise<void> {
  const [rig, program] = [rigHere(), programOnHosts()];
  const cluster = await foundCluster({ rig, hosts: [host], servers: 1, program });
  await rig.must(host, `echo password | ${program.join(' ')} secret set word`);
  const features = ['--expose', '80', '--secret', 'word', '-v', 'data:/data', '--route', 'idle.test'];
  const size = ['-n', String(containers), '-m', '16', '--disk', '16', '--detach'];
  await cluster.insist(['run', 'idle', testImage, ...size, ...features, '--', 'httpd', '-f', '-h', '/www']);
  await eventually(`${containers} containers run`, async () => {
    await sleep(1_000);
    const { lrps } = await cluster.api().call('status', {}, { signal: AbortSignal.timeout(20_000) });
    if (lrps.instancesRunning < containers) throw new Error(`${lrps.instancesRunning} do`);
  });
}

async function used(pid: string, overMs: number): Promise<Measurements> {
  const read = (file: string): string => readFileSync(`${rootOf(host)}/proc/${pid}/${file}`, 'utf8');
  const cpuMs = (): number => {
    // Fields after the command's name, which may hold spaces; ticks are hundredths of a second on Linux.
    const fields = read('stat')
      .replace(/^.*\) /, '')
      .split(' ');
    return (Number(fields[11]) + Number(fields[12])) * 10;
  };
  const before = cpuMs();
  await sleep(overMs);
  const rssKb = Number(/VmRSS:\s+(\d+)/.exec(read('status'))?.[1]);
  return { rss_mb: rssKb / 1_024, cpu_percent: (100 * (cpuMs() - before)) / overMs };
}
