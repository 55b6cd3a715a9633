/** Decides whether this host can be a server, how long it may take to become one, and whether it still is one. */
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { isLoopback, splitPort } from '../../model/address.ts';
import { defaults } from '../../model/defaults.ts';
import type { AgentConfig } from './agent-config.ts';

/** Free bytes that a server needs in its data directory, to cover the etcd quota. */
const diskBytesMin = 2 * 2 ** 30;

/** Host properties, evaluated lazily. */
export interface HostFacts {
  isInstalled(program: string): boolean;
  /** The server addresses that this host has learned from the cluster. */
  servers(): readonly string[];
  /** Free bytes in the data directory. */
  freeBytes(): number;
}

type RoleSettings = Pick<
  AgentConfig,
  'serverSetting' | 'etcdEndpoints' | 'etcdBinary' | 'dataDir' | 'address' | 'join'
>;

/** Explains why this host cannot be a server, or returns undefined if it can. */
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
 * Returns the time left for this host to become a server.
 * @param since when the promotion was requested
 */
export function trialLeftMs(since: number, now: number): number {
  const { serverStartDeadlineMs } = defaults;
  return Math.min(Math.max(since + serverStartDeadlineMs - now, trialLeastMs), serverStartDeadlineMs);
}

/**
 * Interprets the errors from `whoAmI` calls, which the other servers deny only to a removed server. Returns the reason
 * if this host was removed, and otherwise undefined. Throws the first error if no server responded.
 * @param asked how many servers were called
 */
export function whyRemoved(errors: readonly unknown[], asked: number): string | undefined {
  const removed = errors.find((one) => one instanceof SkepError && one.code === 'Unauthorized');
  if (removed !== undefined) return messageOf(removed);
  if (errors.length > 0 && errors.length === asked) throw errors[0];
  return undefined;
}
