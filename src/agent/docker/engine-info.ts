/** Reads information about the engine and its disk. */

import { existsSync } from 'node:fs';
import { readFile, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf } from '../../base/core/errors.ts';
import { syncFileSystem } from '../../base/durable.ts';
import { isLoopback } from '../../model/address.ts';
import { isPodman } from '../../model/engine-name.ts';
import {
  type IsolationInfo,
  isRootless,
  type PodmanInfo,
  podmanInfoPath,
  remappedTo,
  unlimitedOf,
} from '../core/isolation.ts';
import { isInSwarm } from '../core/swarm.ts';
import type { RuntimeInfo } from '../runtime.ts';
import { addressText, type Engine } from './engine.ts';

const bytesPerMb = 1_048_576;
/**
 * Storage drivers that can limit a container's disk usage. The overlay drivers also need a file system with quotas.
 * devicemapper is excluded because it cannot go below its base size, usually 10 GB.
 */
const limitingDrivers: ReadonlySet<string> = new Set(['btrfs', 'zfs']);
const overlayDrivers: ReadonlySet<string> = new Set(['overlay2', 'overlay', 'vfs']);

export interface InfoAnswer extends IsolationInfo {
  readonly Name?: string;
  readonly ServerVersion?: string;
  readonly MemTotal?: number;
  readonly NCPU?: number;
  readonly Driver?: string;
  readonly DriverStatus?: readonly (readonly string[])[] | null;
  readonly Runtimes?: Readonly<Record<string, unknown>> | null;
  /** Reported since Docker 28. */
  readonly FirewallBackend?: { readonly Driver?: string } | null;
  readonly Swarm?: { readonly LocalNodeState?: string; readonly ControlAvailable?: boolean } | null;
  readonly Plugins?: { readonly Volume?: readonly string[] | null } | null;
}

interface VersionAnswer {
  readonly Version?: string;
  readonly Components?: readonly { readonly Name?: string }[];
}

export interface EngineInfo extends RuntimeInfo {
  readonly cpus: number;
  /** Omitted if the host is not in a Swarm. */
  readonly swarmRole?: 'manager' | 'worker';
}

const what = 'get information from the container engine';
const managerDeadlineMs = 2_000;
const lastAnswers = new WeakMap<Engine, InfoAnswer>();

/**
 * A Swarm manager that has lost its leader takes 20 s to answer `/info`, but can still run containers. Use its cached
 * response as long as it can list them.
 */
export async function askInfo(engine: Engine, signal: AbortSignal): Promise<InfoAnswer> {
  const last = lastAnswers.get(engine);
  const isManager = last?.Swarm?.ControlAvailable === true;
  try {
    const deadlineMs = isManager ? managerDeadlineMs : undefined;
    const info = await engine.getJson<InfoAnswer>({ what, signal, deadlineMs }, '/info');
    lastAnswers.set(engine, info);
    return info;
  } catch (error) {
    if (!isManager) throw error;
    await engine.getJson({ what, signal }, '/containers/json?limit=1');
    return last;
  }
}

/**
 * @param mayBeOld whether a cached response is acceptable
 * @throws Unavailable when the engine does not respond
 */
export async function readEngineInfo(
  engine: Engine,
  signal: AbortSignal,
  mayBeOld = false,
): Promise<EngineInfo> {
  const last = mayBeOld ? lastAnswers.get(engine) : undefined;
  const [info, version] = await Promise.all([
    last ?? askInfo(engine, signal),
    engine.getJson<VersionAnswer>({ what, signal }, '/version'),
  ]);
  const root = await containersPath(info);
  const [name, remapped] = [engineName(version), remappedTo(info)];
  return {
    name,
    memoryMb: Math.floor((info.MemTotal ?? 0) / bytesPerMb),
    cpus: info.NCPU ?? 1,
    containersPath: root,
    diskMb: await diskMb(engine, root),
    canLimitDisk: await canLimitDisk(engine, info.Driver ?? '', root),
    ...placementFacts(info),
    ...(isRootless(info) && {
      isRootless: true,
      unlimited: unlimitedOf(info, await askPodman(engine, name, signal)),
    }),
    ...(remapped && { remappedTo: remapped }),
    ...(isInSwarm(info.Swarm?.LocalNodeState) && {
      swarmRole: info.Swarm?.ControlAvailable ? 'manager' : 'worker',
    }),
  };
}

/**
 * Returns why this host's firewall rules cannot route to containers, or undefined if they can.
 * @throws Unavailable when the engine does not respond
 */
export async function networkObstacle(engine: Engine, signal: AbortSignal): Promise<string | undefined> {
  const { address } = engine;
  if (address.kind === 'tcp' && !isLoopback(address.host) && address.host !== 'localhost')
    return `the container engine is on another host: ${addressText(address)}`;
  const name = engineName(await engine.getJson<VersionAnswer>({ what, signal }, '/version'));
  if (!name.startsWith('docker')) return `the container engine is ${name}, but Docker is required`;
  return isRootless(await askInfo(engine, signal))
    ? "Docker is running in rootless mode, so its containers are not on this host's networks"
    : undefined;
}

const askPodman = async (
  engine: Engine,
  name: string,
  signal: AbortSignal,
): Promise<PodmanInfo | undefined> =>
  isPodman(name) ? await engine.getJson<PodmanInfo>({ what, signal }, podmanInfoPath) : undefined;

/** Whether Docker uses the nftables firewall backend, available since version 29. */
export async function usesNftables(engine: Engine, signal: AbortSignal): Promise<boolean> {
  const { FirewallBackend: backend } = await askInfo(engine, signal);
  return backend?.Driver?.startsWith('nftables') === true;
}

const containerdSettings = '/etc/containerd/config.toml';

/**
 * Returns the directory that holds container data. With the containerd image store, the default since Docker 29, that
 * is containerd's root: inside Docker's directory if Docker started containerd, and otherwise as set in containerd's
 * config.
 */
export async function containersPath(info: InfoAnswer, settings = containerdSettings): Promise<string> {
  const { DockerRootDir: root = '/', Driver: driver, DriverStatus: status } = info;
  const snapshotter = 'io.containerd.snapshotter.v1';
  if (!status?.some(([name, value]) => name === 'driver-type' && value === snapshotter)) return root;
  const own = join(root, 'containerd/daemon');
  if (existsSync(join(own, `${snapshotter}.${driver}`))) return own;
  const text = await readFile(settings, 'utf8').catch(() => '');
  const [beforeSections = ''] = text.split(/^\s*\[/m);
  return /^\s*root\s*=\s*["'](.+?)["']/m.exec(beforeSections)?.[1] ?? '/var/lib/containerd';
}

export const hasContainerdStore = ({ DriverStatus }: InfoAnswer): boolean =>
  JSON.stringify(DriverStatus ?? []).includes('io.containerd.snapshotter');

/** A large image can take minutes on a slow disk. */
const syncDeadlineMs = 30 * 60_000;

/** The engine syncs its list of images, but not their files. After a power cut it would list an image of empty files. */
export async function syncImages(engine: Engine, signal: AbortSignal): Promise<void> {
  const info = lastAnswers.get(engine) ?? (await askInfo(engine, signal));
  if (info.DockerRootDir === undefined) return;
  const call = { what: 'flush the image to disk', signal, deadlineMs: syncDeadlineMs };
  for (const path of new Set([await containersPath(info), info.DockerRootDir]))
    await engine.call(call, (_docker, abortSignal) => syncFileSystem(path, abortSignal));
}

/** Returns the facts that placement rules can require, sorted for stable comparison. */
export function placementFacts({ Runtimes: runtimes, Plugins: plugins }: InfoAnswer): {
  readonly runtimes: readonly string[];
  readonly volumeDrivers: readonly string[];
} {
  return { runtimes: Object.keys(runtimes ?? {}).sort(), volumeDrivers: (plugins?.Volume ?? []).toSorted() };
}

/** Returns a name such as `docker 20.10.24`, without the distribution's suffix. */
function engineName({ Version: version = 'unknown', Components: components = [] }: VersionAnswer): string {
  const podman = components.some(({ Name: name }) => name?.startsWith('Podman'));
  return `${podman ? 'podman' : 'docker'} ${version.replace(/\+.*$/, '')}`;
}

/** Returns 0 if the disk is not visible because the engine is remote. The operator must then set the size. */
async function diskMb(engine: Engine, root: string): Promise<number> {
  try {
    const { blocks, bsize } = await statfs(root);
    return Math.floor((blocks * bsize) / bytesPerMb);
  } catch (error) {
    engine.log.warn('engine.disk_unknown', { path: root, reason: messageOf(error) });
    return 0;
  }
}

async function canLimitDisk(engine: Engine, driver: string, root: string): Promise<boolean> {
  if (limitingDrivers.has(driver)) return true;
  if (!overlayDrivers.has(driver)) return false;
  try {
    return hasProjectQuota(await readFile('/proc/self/mounts', 'utf8'), root);
  } catch (error) {
    engine.log.warn('engine.mounts_unknown', { reason: messageOf(error) });
    return false;
  }
}

/**
 * Whether `path` is on an xfs file system with project quotas.
 * @param mounts the text of /proc/self/mounts
 */
export function hasProjectQuota(mounts: string, path: string): boolean {
  let longest = '';
  let limits = false;
  for (const line of mounts.split('\n')) {
    const [, point = '', type = '', flags = ''] = line.split(' ');
    const holds = point === '/' || path === point || path.startsWith(`${point}/`);
    if (point === '' || !holds || point.length < longest.length) continue;
    longest = point;
    limits = type === 'xfs' && /(?:^|,)(?:pquota|prjquota)(?:,|$)/.test(flags);
  }
  return limits;
}
