/** Measures a Linux host and its containers, from /proc and the control groups. */
import { readFileSync } from 'node:fs';
import { realpath, statfs } from 'node:fs/promises';
import { loadavg } from 'node:os';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { usedPercent } from '../../api/cells/host-inspection.ts';
import { type Clock, withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { statField } from '../../base/core/proc-stat.ts';
import { listedMounts, parseMountInfo } from '../core/disk-scan.ts';
import { parseCpu, parseDisks, parseHostNetwork, parseMemory } from '../core/proc-files.ts';
import { type ProcessLookup, parseListening } from '../core/start-findings.ts';
import type { HostReading } from '../core/stats-rates.ts';
import type { Meter, Witness } from '../host.ts';
import { ContainerMeter, hasGone, readKernelFile, readOptional } from './container-meter.ts';
import { usualContainersPath } from './host-facts.ts';

// Inspects a container's main process through /proc.

export function procWitness(): Witness {
  return {
    see({ id, pid }) {
      try {
        return look(`/proc/${pid}`, id);
      } catch (error) {
        return hasGone(error) ? 'gone' : undefined;
      }
    },
  };
}

/** The engine may run on another host with unrelated PIDs, so check that the process is in the container's cgroup. */
function look(folder: string, containerId: string): ProcessLookup {
  if (!readKernelFile(`${folder}/cgroup`).includes(containerId)) return undefined;
  return {
    name: readKernelFile(`${folder}/comm`).trim(),
    state: statField(readKernelFile(`${folder}/stat`), 'state'),
    listens: parseListening(readKernelFile(`${folder}/net/tcp`), readOptional(`${folder}/net/tcp6`)),
  };
}

/** Yield to the event loop after this many containers. */
const readAtOnce = 25;
/** A failing disk may hang forever. */
const diskDeadlineMs = 1_000;

export function procMeter({
  clock,
  dataPaths = [],
}: {
  readonly clock: Clock;
  readonly dataPaths?: readonly string[];
}): Meter {
  const containers = new ContainerMeter(() => clock.monotonic());
  const mounts: MountCache = { key: '', mountPoints: [] };
  return {
    host: (containersPath = usualContainersPath) => readHost(clock, containersPath, dataPaths, mounts),
    containers: (running) => readAll(running, (container) => containers.read(container)),
    usage: (running) => readAll(running, (container) => containers.readUsage(container)),
  };
}

/** Returns readings by container ID, omitting containers that have exited. */
async function readAll<C extends { readonly id: string }, R>(
  running: readonly C[],
  read: (container: C) => R | undefined,
): Promise<Map<string, R>> {
  const readings = new Map<string, R>();
  for (const [i, container] of running.entries()) {
    if (i % readAtOnce === readAtOnce - 1) await nextTurn();
    const reading = read(container);
    if (reading !== undefined) readings.set(container.id, reading);
  }
  return readings;
}

async function readHost(
  clock: Clock,
  containersPath: string,
  dataPaths: readonly string[],
  mounts: MountCache,
): Promise<HostReading> {
  const problems: string[] = [];
  const read = <T>(path: string, parse: (text: string) => T): T => {
    try {
      return parse(readKernelFile(path));
    } catch (error) {
      problems.push(messageOf(error));
      return parse('');
    }
  };
  const memory = read('/proc/meminfo', parseMemory);
  const disk = await readDisks(clock, containersPath, dataPaths, mounts).catch((error: unknown) => {
    problems.push(messageOf(error));
    return { diskBytes: 0, diskUsedBytes: 0 };
  });
  return {
    cpu: read('/proc/stat', parseCpu),
    load: loadavg() as [number, number, number],
    memoryBytes: memory.total,
    memoryUsedBytes: memory.used,
    swapUsedBytes: memory.swapUsed,
    ...read('/proc/net/dev', parseHostNetwork),
    ...read('/proc/diskstats', parseDisks),
    ...disk,
    at: clock.monotonic(),
    problem: problems.join('; '),
  };
}

/** The mount table grows with every container, so it is reread only when a path or the size of its disk changes. */
interface MountCache {
  key: string;
  mountPoints: readonly (string | undefined)[];
}

async function findMountPoints(paths: readonly string[]): Promise<MountCache['mountPoints']> {
  const mounts = parseMountInfo(readFileSync('/proc/self/mountinfo', 'utf8'));
  const resolved = await Promise.all(paths.map((path) => realpath(path).catch(() => path)));
  return resolved.map((path) => listedMounts(mounts, [path])[0]?.path);
}

/** Measures the engine's disk, and finds the fullest of it and the disks that hold Skep's own data. */
function readDisks(clock: Clock, enginePath: string, dataPaths: readonly string[], mounts: MountCache) {
  let path = enginePath;
  const late = (): Error => new SkepError('Unavailable', `the file system of ${path} is not responding`);

  return withDeadline(clock, diskDeadlineMs, new AbortController().signal, late, async () => {
    const engine = await statfs(path).catch(() => statfs('/'));
    const disks = [engine];
    for (path of dataPaths) disks.push(await statfs(path).catch(() => engine));

    const percents = disks.map(({ blocks, bfree, bavail, bsize }) =>
      usedPercent({ usedBytes: (blocks - bfree) * bsize, freeBytes: bavail * bsize }),
    );

    const key = [enginePath, ...disks.map(({ blocks }) => blocks)].join();
    if (key !== mounts.key)
      Object.assign(mounts, { key, mountPoints: await findMountPoints([enginePath, ...dataPaths]) });
    const mountPoint = mounts.mountPoints[percents.indexOf(Math.max(...percents))];

    return {
      ...(mountPoint && { fullestDisk: { mountPoint, hasImages: mountPoint === mounts.mountPoints[0] } }),
      diskBytes: engine.blocks * engine.bsize,
      diskUsedBytes: (engine.blocks - engine.bfree) * engine.bsize,
      fullestDiskPercent: Math.round(10 * Math.max(...percents)) / 10,
    };
  });
}
