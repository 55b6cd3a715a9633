/** Decides whether this host can be a server, how long it may take to become one, and whether it still is one. */
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { isLoopback, splitPort } from '../../model/address.ts';
import { defaults } from '../../model/defaults.ts';
import type { AgentConfig } from './agent-config.ts';

/** Free space that a server needs in its data directory, in bytes: the quota of etcd. */
const diskBytesMin = 2 * 2 ** 30;

/** What is known about this host. Each is asked only when it matters. */
export interface HostFacts {
  isInstalled(program: string): boolean;
  /** The servers that the cluster has told this host. */
  servers(): readonly string[];
  /** Free bytes in the data directory. */
  freeBytes(): number;
}

type RoleSettings = Pick<
  AgentConfig,
  'serverSetting' | 'etcdEndpoints' | 'etcdBinary' | 'dataDir' | 'address' | 'join'
>;

/** Why this host cannot be a server, for an operator; undefined when it can. */
export function whyNoServer(settings: RoleSettings, host: HostFacts): string | undefined {
  const { serverSetting, etcdEndpoints, etcdBinary, dataDir, address, join } = settings;
  if (serverSetting === false) return 'the host is configured with "server: false"';
  if (etcdEndpoints.length > 0) return 'the cluster uses an external etcd';
  if (!host.isInstalled(etcdBinary ?? 'etcd')) return 'etcd is not installed: apt-get install etcd-server';
  const others = [...join, ...host.servers()];
  if (isLoopback(address) && others.some((one) => !isLoopback(splitPort(one)?.host ?? one)))
    return `other hosts cannot reach its address ${address}: set "address"`;
  const free = host.freeBytes();
  if (free < diskBytesMin)
    return `only ${Math.floor(free / 2 ** 20)} MiB free in ${dataDir}, but a server requires ${diskBytesMin / 2 ** 20} MiB`;
  return undefined;
}

/** After a restart, a host that is still becoming a server gets at least this long. */
const trialLeastMs = 30_000;

/**
 * How long this host still has to become a server.
 * @param since when it was asked
 */
export function trialLeftMs(since: number, now: number): number {
  const { serverStartDeadlineMs } = defaults;
  return Math.min(Math.max(since + serverStartDeadlineMs - now, trialLeastMs), serverStartDeadlineMs);
}

/**
 * Reads what the other servers said when this host asked who it is. They refuse this only to a host that is no longer a
 * server. Returns the reason then, and undefined when it is still one. Throws the first error when nobody has answered.
 * @param asked how many servers were asked
 */
export function whyRemoved(errors: readonly unknown[], asked: number): string | undefined {
  const removed = errors.find((one) => one instanceof SkepError && one.code === 'Unauthorized');
  if (removed !== undefined) return messageOf(removed);
  if (errors.length > 0 && errors.length === asked) throw errors[0];
  return undefined;
}
