/** Finds what uses each file system. Scans run on request, one at a time, with a timeout and at low priority. */
import { existsSync } from 'node:fs';
import { readFile, realpath, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import type { FileSystemUsage, HostDisks } from '../../api/cells/host-inspection.ts';
import { searchFromPercent, usedPercent } from '../../api/cells/host-inspection.ts';
import type { Clock } from '../../base/clock.ts';
import { withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { ProgramError, runShortProgram } from '../../base/short-program.ts';
import { poolPaths } from '../../model/storage-pool.ts';
import { volumeText } from '../../model/volume-use.ts';
import type { MountPoint, ScanRecord } from '../core/disk-scan.ts';
import {
  boundaryFlags,
  exclusiveSizes,
  isScanDue,
  listedMounts,
  mountContaining,
  parseDu,
  parseMountInfo,
} from '../core/disk-scan.ts';
import type { EngineUsage, LocatedConsumer } from '../host.ts';
import type { VolumeDirectories } from '../volumes/directories.ts';

/** The timeout for each scan step: the engine's report, known directories and the search for other files. */
export const scanStepMs = 20_000;
const statDeadlineMs = 3_000;
const consumersMax = 500;

interface Options {
  readonly dataDir: string;
  readonly volumes: Pick<VolumeDirectories, 'root' | 'list' | 'pathOf'>;
  readonly engine: EngineUsage;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

type Disk = Omit<FileSystemUsage, 'consumers'> & Pick<MountPoint, 'device'>;

interface Scan {
  readonly consumers: readonly LocatedConsumer[];
  readonly warnings: string[];
}

const resolvePath = (path: string): Promise<string> => realpath(path).catch(() => path);

export class DiskScanner {
  readonly #options: Options;
  #last: (Scan & ScanRecord) | undefined;
  #scanning: Promise<void> | undefined;
  #reading: Promise<{ mounts: MountPoint[]; disks: Disk[] }> | undefined;
  #enginePaths: readonly string[] | undefined;

  constructor(options: Options) {
    this.#options = options;
  }

  /** Returns the current free space, with the consumers from the latest scan. */
  async read(waitMs: number): Promise<HostDisks> {
    const { clock, signal, engine } = this.#options;
    const timeout = () =>
      new SkepError('Unavailable', "a file system is not responding; check whether 'df' hangs");
    this.#enginePaths ??= await engine.directories().then(
      ({ root, layers }) => [root, layers],
      () => undefined,
    );

    // Requests share one read, so a hung disk blocks at most one worker thread.
    this.#reading ??= this.#readDisks().finally(() => (this.#reading = undefined));
    const reading = this.#reading;
    const { mounts, disks } = await withDeadline(clock, statDeadlineMs, signal, timeout, () => reading);

    this.#startScanIfDue(disks);
    await withDeadline(clock, waitMs, signal, timeout, async () => await this.#scanning).catch(
      () => undefined,
    );

    const { consumers = [], warnings = [] } = this.#last ?? {};
    const byDevice = Map.groupBy(consumers, ({ path }) => mountContaining(mounts, path)?.device);
    const fileSystems = disks.map(({ device, ...disk }) => ({
      ...disk,
      consumers: (byDevice.get(device) ?? []).map(({ path: _, ...consumer }) => consumer),
    }));
    return { fileSystems, warnings, isScanning: this.#scanning !== undefined };
  }

  async #readDisks() {
    const { dataDir, volumes } = this.#options;
    const mounts = parseMountInfo(await readFile('/proc/self/mountinfo', 'utf8'));
    const paths = ['/'];
    for (const path of [dataDir, volumes.root, ...(this.#enginePaths ?? [])])
      paths.push(await resolvePath(path));

    const disks: Disk[] = [];
    for (const { path, type, device } of listedMounts(mounts, paths)) {
      const {
        blocks = 0,
        bfree = 0,
        bavail = 0,
        bsize = 0,
        files = 0,
        ffree = 0,
      } = (await statfs(path).catch(() => undefined)) ?? {};
      const space = {
        totalBytes: blocks * bsize,
        usedBytes: (blocks - bfree) * bsize,
        freeBytes: bavail * bsize,
        ...(files > 0 && { inodes: { total: files, used: files - ffree } }),
      };
      if (blocks > 0) disks.push({ path, type, device, ...space });
    }
    return { mounts, disks: disks.sort((a, b) => usedPercent(b) - usedPercent(a)) };
  }

  #startScanIfDue(disks: readonly Disk[]): void {
    const { clock } = this.#options;
    const startedAt = clock.monotonic();
    const percents = new Map(disks.map((disk) => [disk.path, usedPercent(disk)]));
    if (this.#scanning !== undefined || !isScanDue(this.#last, percents, startedAt)) return;

    this.#scanning = this.#scan(disks)
      .catch((error: unknown) => ({ consumers: [], warnings: [`the scan failed: ${messageOf(error)}`] }))
      .then((scan) => {
        this.#last = { ...scan, startedAt, finishedAt: clock.monotonic(), percents };
        this.#scanning = undefined;
      });
  }

  async #scan(disks: readonly Disk[]): Promise<Scan> {
    const warnings = new Set<string>();
    const known = await this.#listDirectories();
    const paths = known.map(({ path }) => path);

    const [ofEngine, sizes, others] = await Promise.all([
      this.#options.engine.consumers(scanStepMs).catch((error: unknown) => {
        warnings.add(`containers and images were not measured: ${messageOf(error)}`);
        return [];
      }),
      this.#runDu(['--summarize', '--', ...paths], scanStepMs, warnings),
      this.#findOtherFiles(disks, [...paths, ...(this.#enginePaths ?? [])], warnings),
    ]);

    const consumers = [
      ...known.map((one) => ({ ...one, bytes: sizes.get(one.path) ?? 0 })),
      // The engine also reports the Docker volumes that Skep has adopted.
      ...ofEngine.filter(({ path }) => !paths.includes(path)),
      ...others,
    ];
    return {
      consumers: consumers.sort((a, b) => b.bytes - a.bytes).slice(0, consumersMax),
      warnings: [...warnings],
    };
  }

  /** Logs come first, so that a volume with millions of files cannot use up their time. */
  async #listDirectories(): Promise<Omit<LocatedConsumer, 'bytes'>[]> {
    const { dataDir, volumes, engine } = this.#options;
    const [engineRoot] = this.#enginePaths ?? [];
    const containers = await engine.containers().catch(() => []);
    const pool = poolPaths(volumes.root);
    const directories = [
      { kind: 'logs', name: 'stored container logs', path: join(dataDir, 'logs') },
      { kind: 'logs', name: '/var/log', path: '/var/log' },
      ...[...containers]
        .slice(0, consumersMax)
        .flatMap(([id, { name }]) =>
          engineRoot ? { kind: 'logs', name, path: join(engineRoot, 'containers', id) } : [],
        ),
      ...(await volumes.list()).map((set) => ({
        kind: 'volume',
        name: volumeText(set),
        copy: set.id,
        path: volumes.pathOf(set.id),
      })),
      ...[
        { kind: 'other', name: 'the storage pool', path: pool.file },
        { kind: 'other', name: 'volumes from before the pool', path: pool.originals },
      ].filter(({ path }) => existsSync(path)),
    ];

    for (const directory of directories) directory.path = await resolvePath(directory.path);
    return directories;
  }

  async #findOtherFiles(disks: readonly Disk[], excluded: readonly string[], warnings: Set<string>) {
    const full = disks.filter((disk) => usedPercent(disk) >= searchFromPercent);
    const mounts = parseMountInfo(await readFile('/proc/self/mountinfo', 'utf8'));
    const found: LocatedConsumer[] = [];

    for (const disk of full) {
      const threshold = Math.ceil(disk.usedBytes / 50);
      const flags = ['--all', ...boundaryFlags(disk, mounts), '--max-depth=4', `--threshold=${threshold}`];
      const args = [...flags, ...excluded.map((path) => `--exclude=${path}`), '--', disk.path];
      const sizes = await this.#runDu(args, Math.ceil(scanStepMs / full.length), warnings);
      for (const [path, bytes] of exclusiveSizes(sizes))
        if (bytes >= threshold && path !== disk.path) found.push({ kind: 'other', name: path, bytes, path });
    }
    return found;
  }

  async #runDu(
    args: readonly string[],
    deadlineMs: number,
    warnings: Set<string>,
  ): Promise<Map<string, number>> {
    const { signal } = this.#options;
    const { stdout } = await runShortProgram('nice', ['du', '--null', '-B1', ...args], {
      deadlineMs,
      signal,
    }).catch((error: unknown) => {
      if (!(error instanceof ProgramError)) throw error;
      // Status 1 means that a path is missing or unreadable. The other sizes are still valid.
      if (error.code !== 1)
        warnings.add(
          `some directories were not measured, because du ${error.isLate ? 'timed out' : 'failed'}`,
        );
      return error;
    });
    return parseDu(stdout);
  }
}
