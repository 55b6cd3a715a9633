/** Container types: the spec that one is created from, and the state that the engine reports. */

import type { ContainerOptions } from '../../model/container-options.ts';
import type { LogLimit } from '../../model/log-limit.ts';
import type { Protocol } from '../../model/service.ts';
import type { EnvVar } from '../../model/workload.ts';
import type { Device } from './devices.ts';

/** A container's identity, stored in its labels so that a new agent can find and adopt it. */
export interface ContainerIdentity {
  readonly clusterId: string;
  readonly cellId: string;
  readonly kind: 'lrp' | 'task';
  /** Name of the LRP or task. */
  readonly guid: string;
  /** The instance index, or 0 for a task. */
  readonly index: number;
  /** The instance guid, or the attempt of a task. */
  readonly instanceGuid: string;
  /** The sidecar's name, if this container is a sidecar. */
  readonly sidecar?: string | undefined;
  /** A sidecar's position in the start order. The main container is 0. */
  readonly turn?: number | undefined;
  /** The LRP definition that the container was created from. Unset for tasks, and by older agents. */
  readonly definition?: string | undefined;
  /** The stop grace period. Older agents do not set it. */
  readonly stopGraceMs?: number | undefined;
  /** When the host shuts down, containers with a higher number stop first. Only the shutdown script reads it. */
  readonly dependencyDepth?: number | undefined;
  /** The log rate limit, if any. */
  readonly logLimit?: LogLimit | undefined;
  /** The domain of its LRP or task. Absent if it was created without service networking. */
  readonly application?: string | undefined;
  /** The domain for its logs, set even without service networking. Absent for containers from older agents. */
  readonly domain?: string | undefined;
  /** The container was created with egress rules. */
  readonly isLimited?: boolean | undefined;
  /** The container belongs to a rehearsal. It can reach only the other copies, and its data is discarded. */
  readonly isCopy?: boolean | undefined;
  /** The instance's next container gets the files that this one wrote outside its mounts. */
  readonly keepsFiles?: boolean | undefined;
  /** The MAC address that the kernel restricts it to, if any. */
  readonly mac?: string | undefined;
  /** The volume data sets that it mounts, if any. */
  readonly volumes?: readonly MountedSet[] | undefined;
  /** The ID of the volume that it was started to replicate, as a PostgreSQL primary. */
  readonly mirrored?: string | undefined;
  /** Image `VOLUME`s that are stored in a volume mounted at a parent path, if any. */
  readonly joined?: readonly string[] | undefined;
  /** What the cell must mask in its logs: secret values, or only the passwords in its definition. */
  readonly hides?: 'secrets' | 'passwords' | undefined;
  /** Identifies the values that its signalled secrets had at startup. Absent if it has none. */
  readonly secretsStamp?: string | undefined;
}

/** A key that distinguishes the containers of one instance. */
export const containerKey = ({
  instanceGuid,
  sidecar,
}: Pick<ContainerIdentity, 'instanceGuid' | 'sidecar'>): string =>
  sidecar === undefined ? instanceGuid : `${instanceGuid}.${sidecar}`;

export const instanceOfKey = (key: string): string => key.split('.', 1)[0] ?? key;

export interface MountedSet {
  readonly volumeId: string;
  readonly setId: string;
  /** The epoch of the volume when the container was created. */
  readonly epoch: number;
  readonly isReadOnly: boolean;
}

export interface PortMapping {
  readonly containerPort: number;
  readonly hostPort: number;
  /** Defaults to tcp. */
  readonly protocol?: Protocol | undefined;
}

/** A host port that kernel rules forward to the container, without the engine's involvement. */
export interface ExposedMapping extends PortMapping {
  readonly protocol: Protocol;
}

/** A container's network attachment and DNS settings. */
export interface ContainerPlace {
  /** The name of the engine network. */
  readonly network: string;
  readonly address: string;
  /** If set, the kernel lets the container send only from this MAC address and `address`. */
  readonly mac?: string | undefined;
  /** The host file to mount as the container's `/etc/resolv.conf`. */
  readonly resolvConf: string;
  /** The upstream servers for the engine's embedded DNS. Absent with host networking. */
  readonly nameServers?: readonly string[] | undefined;
  /** Entries for `/etc/hosts`, needed if the container uses other name servers. */
  readonly hosts?: readonly { readonly name: string; readonly address: string }[] | undefined;
}

export type ContainerMount = { readonly target: string; readonly isReadOnly: boolean } & (
  | {
      readonly kind: 'folder';
      /** An existing host path without symlinks. */
      readonly source: string;
      /** The directory is empty and is first populated with the image's files at `target`. */
      readonly isFilled?: boolean;
      /** Excludes nested mounts, because the engine would not make them read-only. */
      readonly isAlone?: boolean;
      /** Set if the data belongs to an engine volume. `isWhole` mounts that volume by name. */
      readonly adopted?: { readonly name: string; readonly isWhole: boolean };
    }
  | {
      readonly kind: 'driver';
      /** The volume's name, which is the same on every cell. */
      readonly name: string;
      readonly driver: string;
      readonly options: Readonly<Record<string, string>>;
      readonly isFilled: boolean;
    }
);

export interface ContainerSpec {
  readonly identity: ContainerIdentity;
  readonly image: string;
  readonly entrypoint?: readonly string[] | undefined;
  readonly args: readonly string[];
  readonly env: readonly EnvVar[];
  /** Host files to mount read-only. */
  readonly files?: readonly { readonly source: string; readonly target: string }[] | undefined;
  /** Volumes and directories of the host. */
  readonly mounts?: readonly ContainerMount[] | undefined;
  readonly anonymousVolumes?: readonly string[] | undefined;
  /** The workload's own labels, in addition to Skep's. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  readonly dir: string | undefined;
  readonly user: string | undefined;
  readonly memoryMb: number;
  readonly diskMb: number;
  readonly cpuWeight: number;
  readonly cpuMilli: number;
  readonly maxPids: number;
  readonly privileged: boolean;
  /** One client gets its input and output, and the engine keeps no log. */
  readonly isInteractive?: boolean | undefined;
  readonly options?: ContainerOptions | undefined;
  readonly devices?: readonly Device[] | undefined;
  /** The OCI runtime. Defaults to the engine's. */
  readonly runtime?: string | undefined;
  /** The cell chooses the host ports, because the workload must find them in its environment. */
  readonly ports: readonly PortMapping[];
  /** The address that host ports bind to. */
  readonly hostAddress: string;
  /** The subset of `ports` bound to all of the host's IPv4 addresses. */
  readonly openPorts?: readonly PortMapping[] | undefined;
  /** If omitted, uses the engine's default network with any address. */
  readonly place?: ContainerPlace | undefined;
  /** Shares this running container's network instead of having its own `place` and ports. */
  readonly networkOf?: { readonly id: string; readonly isBound: boolean } | undefined;
  readonly exposed?: readonly ExposedMapping[] | undefined;
}

/** Whether the container cannot forge addresses, even with `NET_RAW`. Without a network it can send nothing. */
export const isBound = ({
  place,
  options,
  networkOf,
}: Pick<ContainerSpec, 'place' | 'options' | 'networkOf'>): boolean =>
  networkOf?.isBound === true || place?.mac !== undefined || options?.networkMode === 'none';

export type ContainerState = 'created' | 'running' | 'exited';

/** A mount as the engine reports it. */
export interface WritableMount {
  readonly source: string;
  readonly target: string;
  /** The engine's name for it, unless it is a bind mount. */
  readonly volume?: string | undefined;
}

export interface Container {
  readonly id: string;
  readonly identity: ContainerIdentity;
  readonly state: ContainerState;
  readonly hostname?: string | undefined;
  /** Its processes are paused. The state is still `running`. */
  readonly isPaused?: boolean;
  /** Set once the container has exited. */
  readonly exitCode: number | undefined;
  readonly oomKilled: boolean;
  readonly startedAt: number | undefined;
  readonly finishedAt: number | undefined;
  /** The main process's host PID, or 0 if it is not running. */
  readonly pid: number;
  /** Known before the container starts if Skep assigned the address. */
  readonly ipAddress: string;
  readonly ports: readonly PortMapping[];
  /** The host address that its ports are bound to. Absent if bound to all addresses, or if it has no ports. */
  readonly boundTo?: string | undefined;
  /** Absent for the engine's default network. */
  readonly network?: string | undefined;
  /** The IDs of its devices, if any. */
  readonly deviceIds?: readonly string[] | undefined;
  /** Listed only if the container has volumes. */
  readonly writableMounts?: readonly WritableMount[];
  /** Any anonymous volumes that the engine created for the image's `VOLUME`s, with their host paths. */
  readonly imageVolumes?: readonly {
    readonly name: string;
    readonly source: string;
    readonly target: string;
  }[];
  readonly exposed?: readonly ExposedMapping[] | undefined;
}
