/** Which directories and files of a host its containers may mount. The auction and the cell both ask here. */
import { z } from 'zod';
import type { Volume } from './volume.ts';

const paths = z.array(z.string().max(4_096)).max(512).readonly();

/** The settings of a cell. A path stands for everything below it too. */
export const hostMountsSchema = z.object({
  writable: paths,
  readOnly: paths,
  /** The sockets of container engines. Whoever reaches one is root on the host. */
  sockets: paths,
  /** What Skep itself keeps on the host: its keys, its socket, and the volumes of all applications. */
  own: paths,
  allowDockerSocket: z.boolean(),
});
export type HostMounts = Readonly<z.infer<typeof hostMountsSchema>>;

/** Every cell allows these read-only. */
export const timeFiles = ['/etc/localtime', '/etc/timezone'];
export const engineSockets = [
  '/var/run/docker.sock',
  '/run/docker.sock',
  '/run/podman/podman.sock',
  '/run/containerd/containerd.sock',
];

/** Every host has these, and no application keeps its data there. */
export const systemPath = /^\/($|(proc|sys|dev|run|tmp|etc|lib|usr|var\/(run|log|lib\/docker))(\/|$))/;

const otherSystemPath =
  /^\/((boot|s?bin|lib\d+|var\/lib\/(skep|containerd|containers|kubelet))(\/|$)|(home|root|var|var\/lib)$)|\.sock(et)?$/;

export const isDataDirectory = (path: string): boolean =>
  !systemPath.test(path) && !otherSystemPath.test(path);

/** For a cell that does not say what it allows. */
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
 * Why a cell refuses the mount, to follow "cell X", and what an operator can change there. Undefined: it is allowed. The
 * cell asks again with all links resolved.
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

/** The directory of the host that a volume with the local driver and `o=bind` stands for. Undefined: it is no such volume. */
export function boundDirectory({ driver }: Pick<Volume, 'driver'>): HostPath | undefined {
  const flags = (driver?.options['o'] ?? '').split(',').map((flag) => flag.trim());
  if (driver?.name !== 'local' || !flags.some((flag) => flag === 'bind' || flag === 'rbind'))
    return undefined;
  return { source: driver.options['device'] ?? '', readOnly: flags.includes('ro') };
}

/** A granted directory ends with `:ro` if it is only for reading. */
export const grantedPath = (grant: string): HostPath => ({
  source: grant.replace(/:ro$/, ''),
  readOnly: grant.endsWith(':ro'),
});

export const coversPath = (granted: HostPath, { source, readOnly }: HostPath): boolean =>
  isWithin(source, granted.source) && (readOnly === true || granted.readOnly !== true);
