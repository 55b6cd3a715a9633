/** Parses mounts and `du` output, and decides when disk usage is worth scanning again. */

export interface MountPoint {
  /** `major:minor`, which bind mounts and subvolumes of one file system share. */
  readonly device: string;
  readonly path: string;
  readonly type: string;
  readonly source: string;
}

export const fileSystemsMax = 16;

/** Parses /proc/self/mountinfo. A mount hides earlier ones at the same path. */
export function parseMountInfo(text: string): MountPoint[] {
  const byPath = new Map<string, MountPoint>();
  for (const [, device = '', escaped = '', type = '', source = ''] of text.matchAll(
    /^\d+ \d+ (\S+) \S+ (\S+) .*? - (\S+) (\S*)/gm,
  )) {
    const path = escaped.replace(/\\([0-7]{3})/g, (_, octal: string) =>
      String.fromCharCode(Number.parseInt(octal, 8)),
    );
    byPath.set(path, { device, path, type, source });
  }
  return [...byPath.values()].sort((a, b) => a.path.length - b.path.length);
}

const contains = (directory: string, path: string): boolean =>
  directory === '/' || `${path}/`.startsWith(`${directory}/`);

export const mountContaining = (mounts: readonly MountPoint[], path: string): MountPoint | undefined =>
  mounts.findLast((mount) => contains(mount.path, path));

/** Each local disk once, and any other file system that holds one of the given paths. */
export function listedMounts(mounts: readonly MountPoint[], paths: readonly string[]): MountPoint[] {
  const isDisk = ({ source, type }: MountPoint) =>
    type === 'zfs' || (source.startsWith('/dev/') && !/^(squashfs|iso9660|erofs|fuse)/.test(type));
  const wanted = [...paths.map((path) => mountContaining(mounts, path)), ...mounts.filter(isDisk)];

  return [...new Set(wanted.map((mount) => mount?.device))]
    .flatMap((device) => mounts.find((mount) => mount.device === device) ?? [])
    .slice(0, fileSystemsMax);
}

/** Keeps `du` on one file system. Files on an overlay report another device, so `--one-file-system` would skip them. */
export function boundaryFlags(
  disk: Pick<MountPoint, 'path' | 'type'>,
  mounts: readonly MountPoint[],
): string[] {
  if (disk.type !== 'overlay') return ['--one-file-system'];

  return mounts
    .filter(({ path }) => path !== disk.path && contains(disk.path, path))
    .map(({ path }) => `--exclude=${path.replace(/[\\*?[]/g, '\\$&')}`);
}

/** Parses `du --null` output into bytes by path, ignoring a truncated last entry. */
export const parseDu = (output: string): Map<string, number> =>
  new Map(
    output
      .split('\0')
      .slice(0, -1)
      .map((entry) => [entry.slice(entry.indexOf('\t') + 1), Number.parseInt(entry, 10)]),
  );

/** Subtracts each entry from its parent directory, so that no byte is listed twice. */
export function exclusiveSizes(sizes: ReadonlyMap<string, number>): Map<string, number> {
  const exclusive = new Map(sizes);
  for (const [path, bytes] of sizes) {
    const parent = path.slice(0, path.lastIndexOf('/')) || '/';
    const total = exclusive.get(parent);
    if (total !== undefined && parent !== path) exclusive.set(parent, total - bytes);
  }
  return exclusive;
}

export interface ScanRecord {
  readonly startedAt: number;
  readonly finishedAt: number;
  /** How full each file system was, by mount point. */
  readonly percents: ReadonlyMap<string, number>;
}

export const scanCacheMs = 300_000;
/** Keeps scans to a tenth of the time, however many clients are polling. */
const idleFactor = 9;

export function isScanDue(
  last: ScanRecord | undefined,
  percents: ScanRecord['percents'],
  now: number,
): boolean {
  if (last === undefined) return true;

  const ageMs = now - last.finishedAt;
  if (ageMs < idleFactor * (last.finishedAt - last.startedAt)) return false;
  return (
    ageMs >= scanCacheMs ||
    [...percents].some(([path, percent]) => Math.abs(percent - (last.percents.get(path) ?? 0)) >= 1)
  );
}
