/**
 * Measures a container's resource usage from its cgroups and network counters. Takes six small reads per container,
 * four of them for CPU, memory and network, and spawns no process.
 */
import { closeSync, openSync, readSync } from 'node:fs';
import { messageOf } from '../../base/core/errors.ts';
import {
  type CgroupDirectories,
  type CgroupMounts,
  cgroupDirectories,
  parseCgroupMounts,
  parseCgroupPaths,
} from '../core/cgroup-directories.ts';
import {
  parseIoStat,
  parseLimit,
  parseNumber,
  parseServiceBytes,
  parseStackedMajors,
  parseStat,
  type StackedMajors,
} from '../core/cgroup-files.ts';
import { parseContainerNetwork } from '../core/proc-files.ts';
import type { ContainerReading } from '../core/stats-rates.ts';
import type { UsageReading } from '../core/usage-history.ts';

// The kernel generates these small files on demand, without disk I/O. Synchronous reads take a tenth of the time of
// asynchronous ones.

/** Larger than any of these files, even with hundreds of network interfaces. */
const buffer = Buffer.allocUnsafe(256 * 1024);

/** Returns the file's text. Throws the system error on failure. */
export function readKernelFile(path: string): string {
  const file = openSync(path, 'r');
  try {
    let length = 0;
    for (;;) {
      const read = readSync(file, buffer, length, buffer.length - length, null);
      length += read;
      if (read === 0 || length === buffer.length) return buffer.toString('utf8', 0, length);
    }
  } finally {
    closeSync(file);
  }
}

/** Whether the read failed because the process or its control group is gone. */
export function hasGone(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === 'ENOENT' || code === 'ESRCH' || code === 'ENODEV';
}

/** A container's fixed properties, and when it was last read. */
interface Known {
  readonly folders: CgroupDirectories | undefined;
  readonly limitBytes: number | undefined;
  /** Whether the kernel accounts for disk I/O in these cgroups. */
  readonly countsDisk: boolean;
  readAt: number;
  /** The last memory and network reading, with the CPU time at that point. */
  last?: UsageReading;
}

/** Containers are read every 15 s, so one that goes unread for this long has exited. */
const endedAfterMs = 60_000;

/**
 * A container that uses no CPU cannot allocate memory or send data, so both are reread only at this interval, in case
 * the host has reclaimed memory.
 */
const restingMs = 60_000;

type Running = { readonly id: string; readonly pid: number };

export class ContainerMeter {
  readonly #now: () => number;
  #mounts: CgroupMounts | undefined;
  #stacked: StackedMajors = new Set();
  /** Keyed by container ID and PID. */
  #known = new Map<string, Known>();

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Returns undefined if the container has exited. */
  read(container: Running): ContainerReading | undefined {
    try {
      const known = this.#knownOf(container);
      return this.#readAll(container, known);
    } catch (error) {
      if (hasGone(error)) return undefined;
      return { ...nothing, at: this.#now(), problem: messageOf(error) };
    }
  }

  /** Reads only CPU, memory and network. Returns undefined if the container has exited. */
  readUsage(container: Running): UsageReading | undefined {
    try {
      const known = this.#knownOf(container);
      const { folders, limitBytes } = known;
      const at = this.#now();
      const cpuMs = folders && cpuMsOf(folders, readKernelFile);
      const isResting = cpuMs !== undefined && cpuMs === known.last?.cpuMs;
      if (known.last === undefined || !isResting || at - known.last.at >= restingMs) {
        const network = parseContainerNetwork(readKernelFile(`/proc/${container.pid}/net/dev`));
        const memoryBytes = folders && memoryOf(folders);
        known.last = { at, cpuMs, memoryBytes, memoryLimitBytes: limitBytes, ...network };
      }
      return { ...known.last, at };
    } catch (error) {
      if (hasGone(error)) return undefined;
      return { at: this.#now(), cpuMs: undefined, memoryBytes: undefined, memoryLimitBytes: undefined };
    }
  }

  #knownOf(container: Running): Known {
    const key = keyOf(container);
    const readAt = this.#now();
    let known = this.#known.get(key);
    if (known !== undefined) {
      known.readAt = readAt;
      return known;
    }
    for (const [other, one] of this.#known) if (one.readAt < readAt - endedAfterMs) this.#known.delete(other);
    this.#mounts ??= parseCgroupMounts(readKernelFile('/proc/self/mountinfo'));
    // Reread for each new container, because a driver loaded later gets a new major number.
    this.#stacked = parseStackedMajors(readOptional('/proc/devices'));
    const paths = parseCgroupPaths(readKernelFile(`/proc/${container.pid}/cgroup`));
    const folders = cgroupDirectories(this.#mounts, paths);
    const countsDisk = folders?.version === 2 || countsOfV1(this.#mounts, this.#stacked);
    known = { folders, limitBytes: limitOf(folders), countsDisk, readAt };
    this.#known.set(key, known);
    return known;
  }

  #readAll({ pid }: Running, { folders, limitBytes, countsDisk }: Known): ContainerReading {
    const network = parseContainerNetwork(readKernelFile(`/proc/${pid}/net/dev`));
    const at = this.#now();
    if (folders === undefined) {
      return {
        ...nothing,
        ...network,
        at,
        problem: 'usage unavailable on this host: control groups are not mounted',
      };
    }
    const { cpu, memory, io, pids } = folders;
    const missing = [
      ...(countsDisk ? [] : ['container I/O']),
      ...(cpu === undefined ? ['CPU'] : []),
      ...(memory === undefined ? ['memory'] : []),
    ];
    const read = <T>(
      folder: string | undefined,
      name: string,
      what: string,
      work: (text: string) => T,
      none: T,
    ): T => {
      if (folder !== undefined) return work(readOptional(`${folder}/${name}`));
      missing.push(what);
      return none;
    };
    const isNew = folders.version === 2;
    const bytes = isNew
      ? read(io, 'io.stat', 'container I/O', (text) => parseIoStat(text, this.#stacked), noBytes)
      : read(io, serviceBytes, 'container I/O', (text) => parseServiceBytes(text, this.#stacked), noBytes);
    return {
      at,
      cpuMs: cpuMsOf(folders, readOptional) ?? 0,
      ...network,
      ...bytes,
      memoryBytes: memoryOf(folders) ?? 0,
      memoryLimitBytes: limitBytes,
      pids: read(pids, 'pids.current', 'processes', (text) => parseNumber(text) ?? 0, 0),
      problem: missing.length === 0 ? '' : `${missing.join(', ')} usage unavailable on this host`,
    };
  }
}

const serviceBytes = 'blkio.throttle.io_service_bytes';
const noBytes = { readBytes: 0, writtenBytes: 0 };
const nothing = {
  cpuMs: 0,
  memoryBytes: 0,
  memoryLimitBytes: undefined,
  rxBytes: 0,
  txBytes: 0,
  ...noBytes,
  pids: 0,
};

const keyOf = ({ id, pid }: Running): string => `${id} ${pid}`;

/** Returns total CPU time, or undefined if the host has no CPU accounting. */
function cpuMsOf({ version, cpu }: CgroupDirectories, read: (path: string) => string): number | undefined {
  if (cpu === undefined) return undefined;
  const isNew = version === 2;
  const text = read(`${cpu}/${isNew ? 'cpu.stat' : 'cpuacct.usage'}`);
  const count = isNew ? parseStat(text, 'usage_usec') : parseNumber(text);
  return count === undefined ? undefined : count / (isNew ? 1e3 : 1e6);
}

/** Returns memory usage without the inactive page cache, or undefined if the host has no memory accounting. */
function memoryOf({ version, memory }: CgroupDirectories): number | undefined {
  if (memory === undefined) return undefined;
  const isNew = version === 2;
  const used = parseNumber(readOptional(`${memory}/${isNew ? 'memory.current' : 'memory.usage_in_bytes'}`));
  if (used === undefined) return undefined;
  const stat = readOptional(`${memory}/memory.stat`);
  return Math.max(0, used - (parseStat(stat, isNew ? 'inactive_file' : 'total_inactive_file') ?? 0));
}

function limitOf(folders: CgroupDirectories | undefined): number | undefined {
  if (folders?.memory === undefined) return undefined;
  const name = folders.version === 2 ? 'memory.max' : 'memory.limit_in_bytes';
  return parseLimit(readOptional(`${folders.memory}/${name}`));
}

/**
 * Since Linux 6.10, cgroup v1 accounts for disk I/O only if a disk limit is set. Otherwise even the host total is zero.
 */
function countsOfV1(mounts: CgroupMounts, stacked: StackedMajors): boolean {
  const mount = mounts.v1.get('blkio');
  if (mount === undefined) return true;
  const { readBytes, writtenBytes } = parseServiceBytes(
    readOptional(`${mount.point}/${serviceBytes}`),
    stacked,
  );
  return readBytes + writtenBytes > 0;
}

/** Returns '' if the file does not exist because the controller is disabled. */
export function readOptional(path: string): string {
  try {
    return readKernelFile(path);
  } catch (error) {
    if (hasGone(error)) return '';
    throw error;
  }
}
