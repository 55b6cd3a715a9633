/** Finds a container's cgroup directories on this host, for cgroup v1 and v2. */
import { parseMounts } from './mount-table.ts';

/** A mounted cgroup file system. `root` is the part of the hierarchy that it exposes. */
export interface CgroupMount {
  readonly point: string;
  readonly root: string;
}

export interface CgroupMounts {
  /** The cgroup v1 mounts, keyed by controller, such as `cpuacct` or `memory`. */
  readonly v1: ReadonlyMap<string, CgroupMount>;
  readonly v2: CgroupMount | undefined;
}

/** The directory of each controller, or undefined if the host lacks it. With cgroup v2, they are all the same. */
export interface CgroupDirectories {
  readonly version: 1 | 2;
  readonly cpu: string | undefined;
  readonly memory: string | undefined;
  readonly io: string | undefined;
  readonly pids: string | undefined;
}

/** Reads /proc/self/mountinfo; see proc(5). */
export function parseCgroupMounts(mountinfo: string): CgroupMounts {
  const v1 = new Map<string, CgroupMount>();
  let v2: CgroupMount | undefined;
  for (const { point, root, type, options } of parseMounts(mountinfo)) {
    const mount = { point, root };
    if (type === 'cgroup2') v2 ??= mount;
    if (type !== 'cgroup') continue;
    for (const controller of options.split(',')) if (!v1.has(controller)) v1.set(controller, mount);
  }
  return { v1, v2 };
}

/** Reads /proc/PID/cgroup: the path for each controller. '' stands for version 2. See cgroups(7). */
export function parseCgroupPaths(text: string): ReadonlyMap<string, string> {
  const paths = new Map<string, string>();
  for (const line of text.split('\n')) {
    const match = /^\d+:([^:]*):(\/.*)$/.exec(line);
    if (match === null) continue;
    for (const controller of (match[1] ?? '').split(',')) paths.set(controller, match[2] ?? '/');
  }
  return paths;
}

/** Returns undefined if the process's cgroups are not visible. A hybrid host is treated as cgroup v1. */
export function cgroupDirectories(
  mounts: CgroupMounts,
  paths: ReadonlyMap<string, string>,
): CgroupDirectories | undefined {
  const folderOf = (controller: string): string | undefined =>
    folderIn(mounts.v1.get(controller), paths.get(controller));
  const [cpu, memory, io, pids] = ['cpuacct', 'memory', 'blkio', 'pids'].map(folderOf);
  if (memory !== undefined || cpu !== undefined) return { version: 1, cpu, memory, io, pids };
  const unified = folderIn(mounts.v2, paths.get(''));
  if (unified === undefined) return undefined;
  return { version: 2, cpu: unified, memory: unified, io: unified, pids: unified };
}

function folderIn(mount: CgroupMount | undefined, path: string | undefined): string | undefined {
  if (mount === undefined || path === undefined) return undefined;
  // Outside the part of the hierarchy that this process can see.
  if (path.startsWith('/..')) return undefined;
  const root = mount.root === '/' ? '' : mount.root;
  const below = path === root || path.startsWith(`${root}/`) ? path.slice(root.length) : path;
  return mount.point + (below === '/' ? '' : below);
}
