/** Read-only service networking probes for the doctor. Each has its own deadline and fails independently. */
import { readFile } from 'node:fs/promises';
import type { Found } from '../../api/status/doctor-shapes.ts';
import { type Clock, withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { foreignRoutes } from '../core/foreign-routes.ts';
import { nameServers } from '../core/names.ts';
import type { NetworkProbe } from '../core/network-doctor.ts';
import { type RunOptions, runTool } from './program.ts';
import { readDroppingChains, readRoutes } from './read-tools.ts';
import { hasRoutingRules } from './routing-rules.ts';

export interface NetworkProbeOptions {
  /** The service address range. */
  readonly range: string;
  /** Whether a name server answers. */
  readonly answers: (address: string) => Promise<boolean>;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

export type Limits = Pick<NetworkProbeOptions, 'clock' | 'signal'>;

const deadlineMs = 5_000;
/** On a busy host, a healthy name server may miss a query. */
const nameTries = 3;

/** Rejects only when the signal aborts. */
export async function probeNetwork(options: NetworkProbeOptions): Promise<NetworkProbe> {
  const { range, answers } = options;
  const find = <T>(work: (run: RunOptions) => Promise<T>) => found(options, work);
  const [missing, routes, hasRules, hasRouting, silentNames, dropping, sourceCheck, hasDockerRules] =
    await Promise.all([
      find(missingPrograms),
      find(async (run) =>
        foreignRoutes(
          range,
          readRoutes(await runTool('ip', ['-4', '-json', 'route', 'show', 'table', 'all'], run)),
        ),
      ),
      find((run) => isThere('nft', ['list', 'chain', 'ip', 'skep', 'loaded'], /No such file/, run)),
      find(async (run) => hasRoutingRules(await runTool('ip', ['-4', 'rule', 'show'], run))),
      find(() => silentAmong(nameServers(range), answers)),
      find(droppingChains),
      find(readSourceCheck),
      find(hasDockerChains),
    ]);
  return {
    range,
    missing,
    foreignRoutes: routes,
    hasRules,
    hasRouting,
    silentNames,
    dropping,
    sourceCheck,
    hasDockerRules,
  };
}

async function silentAmong(
  servers: readonly string[],
  answers: NetworkProbeOptions['answers'],
): Promise<readonly string[]> {
  let silent = servers;
  for (let tries = 0; tries < nameTries; tries++) {
    const answered = await Promise.all(silent.map(answers));
    silent = silent.filter((_, at) => answered[at] !== true);
  }
  return silent;
}

export async function found<T>(
  { clock, signal }: Limits,
  work: (run: RunOptions) => Promise<T>,
): Promise<Found<T>> {
  const late = (): Error => new SkepError('Timeout', `no response within ${deadlineMs / 1_000} s`);
  try {
    return {
      found: await withDeadline(clock, deadlineMs, signal, late, (inner) => work({ signal: inner })),
    };
  } catch (error) {
    signal.throwIfAborted();
    return { missing: messageOf(error) };
  }
}

const programs = { nft: '--version', ip: '-V', conntrack: '--version', dnsmasq: '--version' } as const;

async function missingPrograms(run: RunOptions): Promise<string[]> {
  const asked = Object.entries(programs).map(async ([program, flag]) => {
    try {
      await runTool(program, [flag], run);
      return [];
    } catch (error) {
      return messageOf(error).endsWith('is not installed') ? [program] : [];
    }
  });
  return (await Promise.all(asked)).flat();
}

/** Returns false if the program's error matches `none`, and throws on any other failure. */
async function isThere(
  program: string,
  args: readonly string[],
  none: RegExp,
  run: RunOptions,
): Promise<boolean> {
  try {
    await runTool(program, args, run);
    return true;
  } catch (error) {
    if (none.test(messageOf(error))) return false;
    throw error;
  }
}

async function droppingChains(
  run: RunOptions,
): Promise<{ family: string; table: string; name: string; rules: string }[]> {
  const chains = readDroppingChains(await runTool('nft', ['-j', 'list', 'chains'], run));
  return await Promise.all(
    chains.map(async (chain) => ({
      ...chain,
      rules: await runTool('nft', ['list', 'table', chain.family, chain.table], run),
    })),
  );
}

async function readSourceCheck(): Promise<{ isOn: boolean; minds: boolean }> {
  const read = async (name: string): Promise<string> =>
    (await readFile(`/proc/sys/net/ipv4/conf/${name}`, 'utf8')).trim();
  const filters = await Promise.all([read('all/rp_filter'), read('default/rp_filter')]);
  return { isOn: filters.some((value) => value !== '0'), minds: (await read('all/src_valid_mark')) === '1' };
}

/** Whether Docker's rules exist. Docker 29 may use its own nftables table instead of iptables chains. */
export async function hasDockerChains(run: RunOptions): Promise<boolean> {
  const none = /No chain|incompatible|does not exist/;
  if (await isThere('iptables', ['-w', '5', '-t', 'nat', '-S', 'DOCKER'], none, run)) return true;
  return await isThere('nft', ['list', 'table', 'ip', 'docker-bridges'], /No such file/, run);
}
