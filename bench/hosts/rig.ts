/**
 * Runs a multi-host benchmark: starts the rig hosts, reruns the benchmark in the rig client's network, and removes the
 * hosts.
 */
import { spawn } from 'node:child_process';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { run } from '../../test/kit/e2e-cluster.ts';
import { type Rig, rigOf, whyNoHosts } from '../../test/kit/rig.ts';
import { type Bundle, buildBundle } from '../bundle.ts';
import type { BenchOptions, Measured } from '../report.ts';

const checkout = fileURLToPath(new URL('../../', import.meta.url)).replace(/\/$/, '');
const upDeadlineMs = 180_000;
const downDeadlineMs = 120_000;
/** Holds the bundle's path. Set only in the measuring process. */
const programVariable = 'SKEP_BENCH_PROGRAM';
/** The packages that install.sh adds for networking, by program. Without them, Skep does less work than on a real host. */
const networkPackages = {
  nft: 'nftables',
  dnsmasq: 'dnsmasq-base',
  conntrack: 'conntrack',
  haproxy: 'haproxy',
};

/** The rig of this run, which `measureOnHosts` names in the environment. */
export const rigHere = (): Rig => rigOf({ name: process.env['RIG'] ?? '' });

/** Runs a rig.sh command. Throws with its output on failure. */
export const rig = (args: readonly string[], deadlineMs = 60_000): Promise<string> =>
  rigHere().run(args, deadlineMs);

/** Node and the bundle, as the hosts see them. Throws outside of `measureOnHosts`. */
export function programOnHosts(): readonly string[] {
  const bundle = process.env[programVariable];
  if (bundle === undefined) throw new Error('this process is not on the hosts of a rig');
  return [process.execPath, bundle];
}

export const isOnHosts = (): boolean => process.env[programVariable] !== undefined;

export const addressOf = (host: string): string => rigHere().addressOf(host);

/** Returns a running host's root directory as seen from this machine. */
export function rootOf(host: string): string {
  const root = rigHere().rootOf(host);
  if (root === undefined) throw new Error(`${host} is off`);
  return root;
}

/**
 * Reruns the benchmark `name` on `hosts` fresh hosts, and removes them afterwards.
 * @param built an existing bundle to reuse across runs
 */
export async function measureOnHosts(
  name: string,
  hosts: number,
  options: BenchOptions,
  built?: Bundle,
): Promise<Measured> {
  const reason = await whyNoHosts();
  if (reason !== undefined) throw new Error(`${name} needs several hosts on this machine: ${reason}`);
  const missing = await missingPackages();
  if (missing.length > 0)
    throw new Error(`${name} needs service networking. To install it: apt-get install ${missing.join(' ')}`);

  const interrupt = interruption();
  const bundle = built ?? (await buildBundle());
  const program = bundle.program[1] ?? '';
  const rigName = `b${process.pid % 100_000}`;
  process.env['RIG'] = rigName;
  process.env['RIG_SHARE'] = `${checkout} ${dirname(program)}`;
  // Swarm is incompatible with live-restore, which makes no difference when a host is lost.
  process.env['RIG_LIVE_RESTORE'] = 'false';
  try {
    interrupt.signal.throwIfAborted();
    options.say(`${hosts} hosts …`);
    await rig(['up', String(hosts)], upDeadlineMs);
    return await inClient(name, options, { ...process.env, [programVariable]: program }, interrupt.signal);
  } finally {
    await rig(['down'], downDeadlineMs);
    if (built === undefined) bundle.remove();
    interrupt.release();
    await rig(['leftovers']);
  }
}

/** Rig hosts run this machine's programs. */
async function missingPackages(): Promise<string[]> {
  const missing: string[] = [];
  for (const [program, name] of Object.entries(networkPackages)) {
    const { code } = await run('sh', ['-c', `PATH=$PATH:/usr/sbin:/sbin command -v ${program}`], {
      deadlineMs: 10_000,
    });
    if (code !== 0) missing.push(name);
  }
  return missing;
}

/** Runs the benchmark in the client's network, and parses the report from its last line. */
async function inClient(
  name: string,
  options: BenchOptions,
  env: NodeJS.ProcessEnv,
  signal: AbortSignal,
): Promise<Measured> {
  signal.throwIfAborted();
  const bench = fileURLToPath(new URL('../run.ts', import.meta.url));
  const flags = [
    '--json',
    ...(options.quick ? ['--quick'] : []),
    ...(options.only ? ['--case', options.only] : []),
  ];
  const network = `--net=${rigHere().networkOf('client')}`;
  const child = spawn('nsenter', [network, process.execPath, bench, name, ...flags], {
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const end = (): void => void child.kill('SIGKILL');
  signal.addEventListener('abort', end);
  let text = '';
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    text += chunk;
  });
  const code = await new Promise((resolve) => child.once('close', resolve));
  signal.removeEventListener('abort', end);
  signal.throwIfAborted();
  if (code !== 0) throw new Error(`${name} failed on the hosts`);
  const { ours, peers, samples } = JSON.parse(text.trim().split('\n').at(-1) ?? '') as Measured;
  return { ours, peers, samples };
}

/** Catches SIGINT, SIGTERM and SIGHUP, so that the hosts are removed before this process exits. */
function interruption(): { readonly signal: AbortSignal; release(): void } {
  const interrupt = new AbortController();
  const names = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
  const end = (name: string): void => interrupt.abort(new Error(`ended by ${name}`));
  for (const name of names) process.on(name, end);
  return {
    signal: interrupt.signal,
    release: () => {
      for (const name of names) process.off(name, end);
    },
  };
}
