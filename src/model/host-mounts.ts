/** Which host paths containers may bind mount. Checked by both the auction and the cell. */
import { z } from 'zod';
import type { Volume } from './volume.ts';

const paths = z.array(z.string().max(4_096)).max(512).readonly();

/** A host's bind mount settings. Each path includes its subdirectories. */
export const hostMountsSchema = z.object({
  writable: paths,
  readOnly: paths,
  /** Container engine sockets, which grant root access to the host. */
  sockets: paths,
  /** Skep's own paths on the host: its keys, its socket and all application volumes. */
  own: paths,
  allowDockerSocket: z.boolean(),
});
export type HostMounts = Readonly<z.infer<typeof hostMountsSchema>>;

/** Time zone files, which every host allows containers to mount read-only. */
export const timeFiles = ['/etc/localtime', '/etc/timezone'];
export const engineSockets = [
  '/var/run/docker.sock',
  '/run/docker.sock',
  '/run/podman/podman.sock',
  '/run/containerd/containerd.sock',
];

/** System paths, which never hold application data. */
export const systemPath = /^\/($|(proc|sys|dev|run|tmp|etc|lib|usr|var\/(run|log|lib\/docker))(\/|$))/;

const otherSystemPath =
  /^\/((boot|s?bin|lib\d+|var\/lib\/(skep|containerd|containers|kubelet))(\/|$)|(home|root|var|var\/lib)$)|\.sock(et)?$/;

export const isDataDirectory = (path: string): boolean =>
  !systemPath.test(path) && !otherSystemPath.test(path);

/** The default for cells that do not report their settings. */
export const noHostMounts: HostMounts = {
  writable: [],
  readOnly: timeFiles,
  sockets: engineSockets,
  own: [],
  allowDockerSocket: false,
};

export interface HostPath {
  readonly source: string;
  readonly readOnly?: boolean | undefined;
}

export const isWithin = (path: string, folder: string): boolean =>
  path === folder || path.startsWith(folder.endsWith('/') ? folder : `${folder}/`);

/**
 * Returns why the mount is rejected (phrased to follow the host's name) and how to allow it, or undefined if it is
 * allowed. The cell checks again after resolving symlinks.
 */
export function hostMountRefusal(
  { source, readOnly = false }: HostPath,
  allowed: HostMounts = noHostMounts,
): { readonly text: string; readonly hint: string } | undefined {
  const guarded =
    allowed.sockets.find((path) => isWithin(path, source)) ??
    allowed.own.find((path) => isWithin(path, source) || isWithin(source, path));
  if (guarded !== undefined && !allowed.allowDockerSocket) {
    const what = isWithin(source, guarded) ? source : `${source}, which contains ${guarded}`;
    const text = `does not allow ${what}: it grants root access to the host`;
    return { text, hint: 'set cell.allowDockerSocket to true' };
  }

  const isIn = (list: readonly string[]) => list.some((folder) => isWithin(source, folder));
  if (allowed.sockets.includes(source) || isIn(allowed.writable)) return undefined;
  if (!isIn(allowed.readOnly)) {
    const setting = readOnly ? 'allowReadOnlyFolders' : 'allowFolders';
    return { text: `does not allow the host directory ${source}`, hint: `add ${source} to cell.${setting}` };
  }
  if (readOnly) return undefined;
  const hint = `mount it with :ro, or add ${source} to cell.allowFolders`;
  return { text: `only allows read-only access to ${source}`, hint };
}

/** Returns the host directory behind a `local` volume with `o=bind`, or undefined for other volumes. */
export function boundDirectory({ driver }: Pick<Volume, 'driver'>): HostPath | undefined {
  const flags = (driver?.options['o'] ?? '').split(',').map((flag) => flag.trim());
  if (driver?.name !== 'local' || !flags.some((flag) => flag === 'bind' || flag === 'rbind'))
    return undefined;
  return { source: driver.options['device'] ?? '', readOnly: flags.includes('ro') };
}

/** Parses a directory grant. A `:ro` suffix makes it read-only. */
export const grantedPath = (grant: string): HostPath => ({
  source: grant.replace(/:ro$/, ''),
  readOnly: grant.endsWith(':ro'),
});

export const coversPath = (granted: HostPath, { source, readOnly }: HostPath): boolean =>
  isWithin(source, granted.source) && (readOnly === true || granted.readOnly !== true);
