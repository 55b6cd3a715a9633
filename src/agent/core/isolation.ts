/** Engines that run containers in a user namespace: rootless engines, and Docker with `userns-remap`. */
import { SkepError } from '../../base/core/errors.ts';
import {
  type Controller,
  controllers,
  lackedBy,
  needsText,
  type Rootless,
  type RootNeed,
  withoutText,
} from '../../model/rootless.ts';

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/** Part of the engine's `/info` response. */
export interface IsolationInfo {
  readonly SecurityOptions?: readonly string[] | null;
  /** Podman 4 reports rootless mode only here. */
  readonly Rootless?: boolean;
  readonly DockerRootDir?: string;
  readonly CgroupVersion?: string;
  readonly CgroupDriver?: string;
  readonly MemoryLimit?: boolean;
  readonly CpuCfsQuota?: boolean;
  readonly PidsLimit?: boolean;
}

/** The only Podman endpoint that reports which limits work. Its `/info` ignores the user's permissions. */
export const podmanInfoPath = '/v4.0.0/libpod/info';
export interface PodmanInfo {
  readonly host?: { readonly cgroupControllers?: readonly string[] | null };
}

export const isRootless = (info: IsolationInfo): boolean =>
  info.Rootless === true || info.SecurityOptions?.includes('name=rootless') === true;

/** Docker names its directory after the ids, as in /var/lib/docker/300000.300000. */
export function remappedTo({
  SecurityOptions: options,
  DockerRootDir: root = '',
}: IsolationInfo): Owner | undefined {
  const [, uid, gid] = (options?.includes('name=userns') && /\/(\d+)\.(\d+)$/.exec(root)) || [];
  return uid === undefined ? undefined : { uid: Number(uid), gid: Number(gid) };
}

export const ownerText = ({ uid, gid }: Owner): string => `${uid}:${gid}`;

/** A user can set limits only with the controllers that systemd delegates under cgroup v2. */
export function unlimitedOf(info: IsolationInfo, podman?: PodmanInfo): Controller[] {
  if (info.CgroupVersion !== '2' || info.CgroupDriver !== 'systemd') return [...controllers];
  const says = { memory: info.MemoryLimit, cpu: info.CpuCfsQuota, pids: info.PidsLimit };
  return controllers.filter(
    (name) => !(podman ? podman.host?.cgroupControllers?.includes(name) : says[name]),
  );
}

/**
 * Undefined unless the cell is rootless. For a non-root agent, an engine that has not responded yet is assumed to be
 * rootless, so no volumes are placed here.
 */
export const rootlessOf = (
  { isOrdinaryUser }: { readonly isOrdinaryUser?: boolean | undefined },
  engine: {
    readonly containersPath?: string;
    readonly isRootless?: boolean;
    readonly unlimited?: readonly Controller[] | undefined;
  },
): Rootless | undefined =>
  isOrdinaryUser && (engine.isRootless || engine.containersPath === undefined)
    ? { unlimited: [...(engine.unlimited ?? controllers)] }
    : undefined;

/** The auction checks this too, but the cell may have changed since. */
export function refuseRootNeeds(
  cellId: string,
  rootless: Rootless | undefined,
  asked: readonly RootNeed[],
): void {
  const lacked = rootless === undefined ? [] : lackedBy(rootless, asked);
  if (lacked.length === 0) return;
  throw new SkepError(
    'InvalidRequest',
    `host ${cellId} is rootless, so it does not support ${needsText(lacked)}`,
    {
      hint: withoutText(lacked),
    },
  );
}

/** A runtime can only be identified by its name. */
export const isGvisor = (runtime = ''): boolean => /runsc|gvisor/i.test(runtime);

/**
 * gVisor opens mounts as the remapped root, which cannot access their parent directories because those hold secrets.
 */
export function refuseRemappedGvisor(
  cellId: string,
  root: Owner | undefined,
  runtime: string | undefined,
): void {
  if (root === undefined || !isGvisor(runtime)) return;
  throw new SkepError(
    'InvalidRequest',
    `host ${cellId} uses userns-remap, so gVisor cannot open the files that Skep mounts. Choose another host with --constraint, or another runtime`,
  );
}

/** The number of user IDs that Docker maps into containers, unless /etc/subuid grants more. */
export const remappedIds = 65_536;

/** Whether the owner is in the remapped ID range. Containers see all other owners as `nobody`. */
export const isRemapped = (owner: Owner, root: Owner): boolean =>
  owner.uid >= root.uid && owner.uid < root.uid + remappedIds;

/** The first subordinate ID that useradd assigns. */
const firstSubordinateId = 100_000;

/**
 * Warns about mismatched ownership, since an archive or backup keeps the IDs of its source host.
 * @param owner the owner of its top-level directory
 */
export function ownersWarning(owner: Owner, root: Owner | undefined): string | undefined {
  const belongs = `it is owned by ${ownerText(owner)}`;
  if (root === undefined)
    return owner.uid < firstSubordinateId
      ? undefined
      : `${belongs}. If it came from a host with userns-remap, its ownership is wrong for this host: see docs/reference/containers.md#userns-remap`;
  return isRemapped(owner, root)
    ? undefined
    : `${belongs}, but Docker remaps root to ${ownerText(root)} on this host. It cannot be mounted until you change its ownership: see docs/reference/containers.md#userns-remap`;
}
