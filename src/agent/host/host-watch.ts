/**
 * Monitors the host resources that the agent needs: disks, open files, memory and its log. core/host-problems.ts
 * identifies problems, which a cell reports in its presence and a server in its status.
 */
import { closeSync, openSync, readdirSync } from 'node:fs';
import { access, constants, open, readlink, rm, stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { type Clock, pause, toNextBeat, wakeableSleep } from '../../base/clock.ts';
import { errnoOf } from '../../base/core/errno.ts';
import type { Log } from '../../base/log.ts';
import type { HostProblem } from '../../model/host-problem.ts';
import {
  type DiskLook,
  findHostProblems,
  type HostLook,
  isEngineDiskFilling,
  slowDisk,
} from '../core/host-problems.ts';
import { memoryMb } from '../core/proc-files.ts';
import type { HostProblemSource } from '../host.ts';
import { readKernelFile } from './container-meter.ts';
import { usualContainersPath } from './host-facts.ts';

export interface HostWatchOptions {
  readonly dataDir: string;
  /** If undefined, volumes are stored in the data directory. */
  readonly volumeDir: string | undefined;
  /** Returns why the log is not writable, or undefined if it is. */
  logProblem(): string | undefined;
  addressProblems(): Promise<readonly HostProblem[]>;
  readonly clock: Clock;
  readonly log: Log;
}

export interface HostWatch extends HostProblemSource {
  /**
   * Watches until the signal aborts. Never throws.
   * @param others problems found by other parts of the agent
   */
  run(signal: AbortSignal, others?: () => readonly HostProblem[]): Promise<void>;
}

const lookEveryMs = 6_000;
/** Check more often while there is a problem. */
const unhealthyLookMs = 2_000;
/** A check that takes longer than this is blocked on a disk. */
const lookDeadlineMs = 5_000;
const bytesPerMb = 1_048_576;
/** File descriptors held in reserve. When the agent runs out, it releases them so it can still serve requests. */
const reserved = 16;

export function watchHost(options: HostWatchOptions): HostWatch {
  return new Watch(options);
}

class Watch implements HostWatch {
  readonly #options: HostWatchOptions;
  readonly #listeners: (() => void)[] = [];
  #troubles: readonly HostProblem[] = [];
  isFilling = false;
  #reserve: number[] = [];
  #openFilesMax = 0;
  /** The directory need not exist. */
  #containersPath = usualContainersPath;

  constructor(options: HostWatchOptions) {
    this.#options = options;
    this.#hold();
  }

  get troubles(): readonly HostProblem[] {
    return this.#troubles;
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  containersAreIn(path: string): void {
    this.#containersPath = path;
  }

  async run(signal: AbortSignal, others = (): readonly HostProblem[] => []): Promise<void> {
    const { clock, dataDir } = this.#options;
    const patience = wakeableSleep(clock, signal);
    while (!signal.aborted) {
      const since = clock.monotonic();
      const looking = this.#look().finally(() => patience.end());
      // Run one check at a time. On a hung disk, each check would tie up another thread.
      while (await patience.take(lookDeadlineMs)) this.#heed([slowDisk(dataDir, clock.monotonic() - since)]);
      if (signal.aborted) break;
      const look = await looking;
      this.isFilling = isEngineDiskFilling(look);
      this.#heed([...findHostProblems(look), ...(await this.#options.addressProblems()), ...others()]);
      const waitMs = this.#troubles.length === 0 ? toNextBeat(clock, lookEveryMs) : unhealthyLookMs;
      await pause(clock, waitMs, signal);
    }
    this.#free();
  }

  #heed(problems: readonly HostProblem[]): void {
    if (problems.some(({ code }) => code === 'files.open')) this.#free();
    else this.#hold();
    if (JSON.stringify(problems) === JSON.stringify(this.#troubles)) return;
    this.#troubles = problems;
    const { log } = this.#options;
    if (problems.length === 0) log.info('host.recovered');
    for (const problem of problems) log.error('host.trouble', problem);
    for (const listener of this.#listeners) listener();
  }

  #hold(): void {
    try {
      while (this.#reserve.length < reserved) this.#reserve.push(openSync('/dev/null', 'r'));
    } catch {
      // The next check detects that no files can be opened.
    }
  }

  #free(): void {
    for (const descriptor of this.#reserve.splice(0)) closeSync(descriptor);
  }

  async #look(): Promise<HostLook> {
    const disks = await this.#disks();
    const openFiles = this.#countOpenFiles();
    const reason = this.#options.logProblem();
    const log = reason === undefined ? undefined : { path: await logPath(), reason };
    return { disks, openFiles, openFilesMax: this.#openFilesMax, memory: readMemory(), log };
  }

  async #disks(): Promise<DiskLook[]> {
    const { clock, dataDir, volumeDir = join(dataDir, 'volumes') } = this.#options;
    const containersPath = this.#containersPath;
    const [own, engines, volumes] = await Promise.all([dataDir, containersPath, volumeDir].map(deviceOf));
    const since = clock.monotonic();
    const error = await writeOnce(join(dataDir, '.disk-look'));
    const writeMs = clock.monotonic() - since;
    const space = await spaceOf(dataDir);
    const disks: DiskLook[] = [{ path: dataDir, space, error, writeMs, ofEngine: engines === own }];

    if (engines !== undefined && engines !== own)
      disks.push({ ...(await inspectDisk(containersPath)), ofEngine: true });
    if (volumes !== undefined && volumes !== own && volumes !== engines)
      disks.push({ ...(await inspectDisk(volumeDir)), onlyVolumes: true });
    return disks;
  }

  /** Counts open files as if the full reserve were held. Returns undefined if even that fails. */
  #countOpenFiles(): number | undefined {
    const count = this.#tryToCount();
    if (count !== undefined) return count;
    this.#free();
    return this.#tryToCount();
  }

  #tryToCount(): number | undefined {
    try {
      const soft = /^Max open files\s+(\d+)/m.exec(readKernelFile('/proc/self/limits'))?.[1];
      this.#openFilesMax = soft === undefined ? Number.MAX_SAFE_INTEGER : Number(soft);
      return readdirSync('/proc/self/fd').length + reserved - this.#reserve.length;
    } catch {
      return undefined;
    }
  }
}

const wordOf = (error: unknown): string => errnoOf(error) ?? String(error);
/** These errors do not indicate a disk problem. */
const ofTheAgent: readonly string[] = ['EMFILE', 'ENFILE', 'ENOMEM'];

/** Writes, syncs and removes a small file, mimicking etcd's writes. Returns '' on success. */
async function writeOnce(path: string): Promise<string> {
  try {
    const file = await open(path, 'w', 0o600);
    try {
      await file.write(Buffer.alloc(4_096, 1));
      await file.datasync();
    } finally {
      await file.close();
      await rm(path, { force: true });
    }
    return '';
  } catch (error) {
    const word = wordOf(error);
    return ofTheAgent.includes(word) ? '' : word;
  }
}

/** Checks a disk without writing to it. */
async function inspectDisk(path: string): Promise<DiskLook> {
  const refusal = await access(path, constants.W_OK).then(() => '', wordOf);
  // A non-root agent may lack write permission, which is not a disk problem.
  return { path, space: await spaceOf(path), error: refusal === 'EACCES' ? '' : refusal, writeMs: 0 };
}

async function deviceOf(path: string): Promise<number | undefined> {
  return await stat(path).then(
    ({ dev }) => dev,
    () => undefined,
  );
}

async function spaceOf(path: string): Promise<DiskLook['space']> {
  try {
    const { bavail, bfree, blocks, bsize, files, ffree } = await statfs(path);
    // As in `df`, space reserved for root is neither free nor used.
    const usedPercent = (100 * (blocks - bfree)) / (blocks - bfree + bavail);
    return { usedPercent, freeMb: Math.floor((bavail * bsize) / bytesPerMb), files, freeFiles: ffree };
  } catch {
    // The test write has reported any problem already.
    return undefined;
  }
}

async function logPath(): Promise<string> {
  return await readlink('/proc/self/fd/2').catch(() => 'standard error');
}

function readMemory(): HostLook['memory'] {
  try {
    return memoryMb(readKernelFile('/proc/meminfo'));
  } catch {
    return undefined;
  }
}
