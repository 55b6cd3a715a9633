/** Reads /proc/PID/mountinfo; see proc(5). */
import { isWithin } from '../../model/host-mounts.ts';

/** A directory, named by its file system and its path in it, so that it is the same in every mount namespace. */
export interface FileSystemPath {
  readonly device: string;
  readonly root: string;
}

interface MountEntry extends FileSystemPath {
  readonly point: string;
  readonly type: string;
  readonly options: string;
}

export function parseMounts(mountinfo: string): MountEntry[] {
  return mountinfo
    .split('\n')
    .filter(Boolean)
    .map((line) => {
      const [before = '', after = ''] = line.split(' - ');
      const [, , device = '', root = '/', point = ''] = before.split(' ').map(unescaped);
      const [type = '', , options = ''] = after.split(' ');
      return { device, root, point, type, options };
    });
}

/** A space in a path is written as `\040`. */
function unescaped(field: string): string {
  return field.replace(/\\([0-7]{3})/g, (_all, digits: string) =>
    String.fromCharCode(Number.parseInt(digits, 8)),
  );
}

/** One candidate for each mount above the path, since a later mount may hide an earlier one. */
export const locate = (mounts: readonly MountEntry[], path: string): FileSystemPath[] =>
  mounts
    .filter(({ point }) => isWithin(path, point))
    .map(({ device, root, point }) => ({
      device,
      root: `/${[root, path.slice(point.length)].join('/').split('/').filter(Boolean).join('/')}`,
    }));

/** Whether one of the directories, or anything in it, is mounted. */
export const mountsAny = (mounts: readonly MountEntry[], directories: readonly FileSystemPath[]): boolean =>
  mounts.some((mount) =>
    directories.some(({ device, root }) => mount.device === device && isWithin(mount.root, root)),
  );
