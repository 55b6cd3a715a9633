/**
 * Collects facts for `skep doctor` from /proc, /sys, the engine, systemd and a few small test writes. It changes
 * nothing. Each probe has a deadline and fails independently.
 */

import { constants, existsSync } from 'node:fs';
import { access, mkdtemp, open, readFile, rm, statfs } from 'node:fs/promises';
import { request } from 'node:http';
import { release } from 'node:os';
import { dirname, join } from 'node:path';
import type { Found } from '../../api/status/doctor-shapes.ts';
import type { Clock } from '../../base/clock.ts';
import { withDeadline } from '../../base/clock.ts';
import { errnoOf } from '../../base/core/errno.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { runShortProgram } from '../../base/short-program.ts';
import { type EngineFacts, type HostProbe, volumePrograms } from '../core/host-doctor.ts';
import {
  type IsolationInfo,
  isRootless,
  type PodmanInfo,
  podmanInfoPath,
  remappedTo,
  unlimitedOf,
} from '../core/isolation.ts';
import { memoryMb } from '../core/proc-files.ts';
import { outdatedRestic } from '../core/restic-version.ts';
import { isInSwarm } from '../core/swarm.ts';
import type { VolumeDirectoryFacts } from '../core/volume-doctor.ts';
import { findBusybox } from './step-host.ts';
import { volumeDirectories } from './volume-directories.ts';

export interface HostProbeOptions {
  readonly dataDir: string;
  /** The host's name, for suggested commands. */
  readonly name?: string | undefined;
  /** The socket of the engine, or its address. */
  readonly engine: { readonly socketPath: string } | { readonly host: string; readonly port: number };
  /** The process whose open file limit is checked. Defaults to this process. */
  readonly agentPid: number | undefined;
  readonly runsContainers?: boolean | undefined;
  readonly isOrdinaryUser?: boolean | undefined;
  readonly volumeDir?: string | undefined;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

const deadlineMs = 5_000;
const bytesPerMb = 1_048_576;
const writes = 24;

/** Gathers information about the host. Rejects only when the signal aborts. */
export async function probeHost(options: HostProbeOptions): Promise<HostProbe> {
  const { dataDir, agentPid } = options;
  const find = <T>(what: string, work: (signal: AbortSignal) => Promise<T>) => found(options, what, work);
  const [engineFacts, disk, fsyncMs, openFiles, memory, kernel, unit, clockSynchronised] = await Promise.all([
    find('the container engine', (signal) => askEngine(options, signal)),
    find('the disk', () => askDisk(dataDir)),
    find('durable writes', () => timeWrites(dataDir)),
    find('the open file limit', () => askOpenFiles(agentPid)),
    find('the memory', askMemory),
    find('the kernel', askKernel),
    find('systemd', askUnit),
    find('the clock', askClock),
  ]);
  const host = { dataDir, disk, fsyncMs, openFiles, memory, kernel, unit, clockSynchronised };
  return {
    ...host,
    engine: engineFacts,
    lackingPrograms: options.runsContainers ? lackingPrograms() : undefined,
    oldRestic: options.runsContainers
      ? outdatedRestic((await output('restic', ['version'])) ?? '')
      : undefined,
    busybox: options.runsContainers ? (findBusybox() ?? null) : undefined,
    volumeFolder: options.runsContainers
      ? await find('the volume directory', () => askVolumeFolder(options))
      : undefined,
  };
}

async function askVolumeFolder(options: HostProbeOptions): Promise<VolumeDirectoryFacts> {
  const folders = volumeDirectories(options);
  let existing = folders.root;
  while (!existsSync(existing)) existing = dirname(existing);
  const isReadOnly = await access(existing, constants.W_OK).then(
    () => false,
    (error: unknown) => errnoOf(error) === 'EROFS',
  );
  const { name: host = 'HOST' } = options;
  return { host, path: folders.root, isReadOnly, pool: await folders.pool(), ...(await folders.disk()) };
}

function lackingPrograms(): string[] {
  const folders = (process.env['PATH'] ?? '').split(':');
  const names = volumePrograms.map(({ name }) => name);
  return names.filter((name) => !folders.some((folder) => existsSync(join(folder, name))));
}

async function found<T>(
  { clock, signal }: HostProbeOptions,
  what: string,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<Found<T>> {
  const late = (): Error => new SkepError('Timeout', `no response within ${deadlineMs / 1_000} s`);
  try {
    return { found: await withDeadline(clock, deadlineMs, signal, late, work) };
  } catch (error) {
    signal.throwIfAborted();
    return { missing: `${what}: ${messageOf(error)}` };
  }
}

interface InfoAnswer extends IsolationInfo {
  readonly ServerVersion?: string;
  readonly Driver?: string;
  readonly LiveRestoreEnabled?: boolean;
  readonly Swarm?: { readonly LocalNodeState?: string } | null;
  readonly Warnings?: readonly string[] | null;
  /** Only Podman sends this. */
  readonly BuildahVersion?: string;
}

async function askEngine(
  { engine, isOrdinaryUser }: HostProbeOptions,
  signal: AbortSignal,
): Promise<EngineFacts> {
  const info = (await getJson(engine, '/info', signal)) as InfoAnswer;
  const kind = info.BuildahVersion === undefined ? 'docker' : 'podman';
  const isTasksOnly = isOrdinaryUser === true && isRootless(info);
  const podman = isTasksOnly && kind === 'podman' ? await getJson(engine, podmanInfoPath, signal) : undefined;
  return {
    name: `${kind} ${info.ServerVersion ?? 'unknown'}`,
    driver: info.Driver ?? 'unknown',
    liveRestore: info.LiveRestoreEnabled === true,
    isInSwarm: isInSwarm(info.Swarm?.LocalNodeState),
    cgroupVersion: info.CgroupVersion ?? '1',
    rootless: isTasksOnly ? { unlimited: unlimitedOf(info, podman as PodmanInfo | undefined) } : undefined,
    remappedTo: remappedTo(info),
    warnings: info.Warnings ?? [],
  };
}

function getJson(engine: HostProbeOptions['engine'], path: string, signal: AbortSignal): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const asking = request({ ...engine, path, headers: { host: 'docker' }, agent: false, signal });
    asking.on('error', reject);
    asking.on('response', (response) => {
      let text = '';
      response.setEncoding('utf8');
      response.on('data', (part: string) => {
        text += part;
      });
      response.on('error', reject);
      response.on('end', () => {
        if (response.statusCode !== 200)
          return reject(new Error(`it responded with status ${response.statusCode}`));
        try {
          resolve(JSON.parse(text));
        } catch (error) {
          reject(error as Error);
        }
      });
    });
    asking.end();
  });
}

async function askDisk(path: string): Promise<{ freeMb: number; totalMb: number }> {
  const { bavail, blocks, bsize } = await statfs(path);
  return {
    freeMb: Math.floor((bavail * bsize) / bytesPerMb),
    totalMb: Math.floor((blocks * bsize) / bytesPerMb),
  };
}

/** Times writes like etcd's: a few KiB, followed by a sync. */
async function timeWrites(dataDir: string): Promise<number[]> {
  const folder = await mkdtemp(join(dataDir, '.doctor-'));
  try {
    const file = await open(join(folder, 'probe'), 'w');
    const block = Buffer.alloc(4_096, 1);
    const times: number[] = [];
    try {
      for (let write = 0; write < writes; write++) {
        const before = process.hrtime.bigint();
        await file.write(block);
        await file.datasync();
        times.push(Number(process.hrtime.bigint() - before) / 1e6);
      }
    } finally {
      await file.close();
    }
    return times;
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

async function askOpenFiles(pid: number | undefined): Promise<number> {
  const text = await readFile(`/proc/${pid ?? 'self'}/limits`, 'utf8');
  const soft = /^Max open files\s+(\d+|unlimited)/m.exec(text)?.[1];
  if (soft === undefined) throw new Error('not reported by the kernel');
  return soft === 'unlimited' ? Number.MAX_SAFE_INTEGER : Number(soft);
}

async function askMemory(): Promise<{ availableMb: number; totalMb: number }> {
  return memoryMb(await readFile('/proc/meminfo', 'utf8'));
}

async function askKernel() {
  const filesystems = await readFile('/proc/filesystems', 'utf8');
  const forward = await readFile('/proc/sys/net/ipv4/ip_forward', 'utf8');
  return {
    release: release(),
    overlay: /\boverlay\b/.test(filesystems),
    forwarding: forward.trim() === '1',
    controllers: await controllersOf(),
    cmdlineFile: ['/boot/firmware/cmdline.txt', '/boot/cmdline.txt'].find((path) => existsSync(path)),
  };
}

/** cgroup v2 lists its controllers in one file. v1 has a table whose last column is 1 for enabled controllers. */
async function controllersOf(): Promise<string[]> {
  const unified = await readFile('/sys/fs/cgroup/cgroup.controllers', 'utf8').catch(() => '');
  const table = await readFile('/proc/cgroups', 'utf8').catch(() => '');
  const old = table.split('\n').flatMap((line) => /^(\w+)\s+\d+\s+\d+\s+1$/.exec(line)?.[1] ?? []);
  return [...new Set([...unified.trim().split(/\s+/), ...old])];
}

async function askUnit() {
  const text = await output('systemctl', [
    'show',
    '-p',
    'LoadState,ActiveState,UnitFileState,NRestarts',
    'skep',
  ]);
  const field = (name: string): string => new RegExp(`^${name}=(.*)$`, 'm').exec(text ?? '')?.[1] ?? '';
  if (text === undefined || field('LoadState') !== 'loaded') return undefined;
  return {
    active: field('ActiveState'),
    enabled: field('UnitFileState'),
    restarts: Number(field('NRestarts')) || 0,
  };
}

/** Checks clock synchronisation with systemd, falling back to chrony. */
async function askClock(): Promise<boolean> {
  const told = await output('timedatectl', ['show', '-p', 'NTPSynchronized', '--value']);
  if (told !== undefined) return told.trim() === 'yes';
  const chrony = await output('chronyc', ['tracking']);
  if (chrony === undefined) throw new Error('neither timedatectl nor chronyc responded');
  return !/Not synchronised/.test(chrony);
}

/** Returns undefined if the program is missing or fails, which is normal without systemd. */
function output(command: string, args: readonly string[]): Promise<string | undefined> {
  return runShortProgram(command, args, { deadlineMs: deadlineMs - 500 }).then(
    ({ stdout }) => stdout,
    () => undefined,
  );
}
