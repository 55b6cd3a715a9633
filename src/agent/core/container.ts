/** The data about containers: what one is made from, and what the engine says about it. */

import type { ContainerOptions } from '../../model/container-options.ts';
import type { LogLimit } from '../../model/log-limit.ts';
import type { Protocol } from '../../model/service.ts';
import type { EnvVar } from '../../model/workload.ts';
import type { Device } from './devices.ts';

/** Who a container is. This is stored in its labels, so a new agent can find and adopt it. */
export interface ContainerIdentity {
  readonly clusterId: string;
  readonly cellId: string;
  readonly kind: 'lrp' | 'task';
  /** Name of the LRP or task. */
  readonly guid: string;
  /** 0 for a task. */
  readonly index: number;
  /** The instance guid, or the attempt of a task. */
  readonly instanceGuid: string;
  /** Its name, if it is a sidecar of the instance. */
  readonly sidecar?: string | undefined;
  /** Only for a sidecar: its place in the order of starts. The main container has 0. */
  readonly turn?: number | undefined;
  /** The definition of its LRP when it was created. Absent for tasks, and for containers of older agents. */
  readonly definition?: string | undefined;
  /** How long an instance gets to stop. Absent for containers of older agents. */
  readonly stopGraceMs?: number | undefined;
  /** When the host shuts down, containers with a higher number stop first. Only the shutdown script reads it. */
  readonly dependencyDepth?: number | undefined;
  /** Absent: its log has no rate limit. */
  readonly logLimit?: LogLimit | undefined;
  /** The domain of its LRP or task. Absent when it was made without service addresses. */
  readonly application?: string | undefined;
  /** The same for its log, also without service addresses. Absent for containers of older agents. */
  readonly domain?: string | undefined;
  /** It had egress rules when it was made. */
  readonly isLimited?: boolean | undefined;
  /** It belongs to a rehearsal. It reaches only the other copies, and none of its data is kept. */
  readonly isCopy?: boolean | undefined;
  /** The MAC address to which the kernel binds it. Absent: it is not bound. */
  readonly mac?: string | undefined;
  /** The data of volumes that it mounts. Absent: none. */
  readonly volumes?: readonly MountedSet[] | undefined;
  /** The ID of the volume that it was started to replicate, as a PostgreSQL primary. */
  readonly mirrored?: string | undefined;
  /** The `VOLUME`s of its image that lie in a volume above them. Absent: none. */
  readonly joined?: readonly string[] | undefined;
  /** What the cell must know to show its log: values of secrets, or only the passwords that its definition spells out. */
  readonly hides?: 'secrets' | 'passwords' | undefined;
  /** Says which values its secrets with a signal had at its start. Absent: it has none. */
  readonly secretsStamp?: string | undefined;
}

/** Tells the containers of one instance apart. */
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
  /** Absent: tcp. */
  readonly protocol?: Protocol | undefined;
}

/** A port of the host from which the rules of the kernel lead to the container. The engine knows nothing of it. */
export interface ExposedMapping extends PortMapping {
  readonly protocol: Protocol;
}

/** Where a container goes, and how it finds names. */
export interface ContainerPlace {
  /** The network of the engine. */
  readonly network: string;
  readonly address: string;
  /** The kernel lets it send only with this MAC address and with `address`. Absent: it is not bound to them. */
  readonly mac?: string | undefined;
  /** The file of this host that becomes its `/etc/resolv.conf`. */
  readonly resolvConf: string;
  /** Whom the engine's own name server asks. Absent: it has none, because it uses the network of the host. */
  readonly nameServers?: readonly string[] | undefined;
  /** Names for its `/etc/hosts`, because it asks other name servers. */
  readonly hosts?: readonly { readonly name: string; readonly address: string }[] | undefined;
}

export type ContainerMount = { readonly target: string; readonly isReadOnly: boolean } & (
  | {
      readonly kind: 'folder';
      /** A path of the host without links. It must exist. */
      readonly source: string;
      /** It is empty, and first gets the files that the image has at `target`. */
      readonly isFilled?: boolean;
      /** Other file systems below it stay out, because the engine would not make them read-only. */
      readonly isAlone?: boolean;
      /** It is this volume of the engine, or a part of it. */
      readonly adopted?: { readonly name: string; readonly isWhole: boolean };
    }
  | {
      readonly kind: 'driver';
      /** The same on every cell. */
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
  /** Files of the host that the container may read. */
  readonly files?: readonly { readonly source: string; readonly target: string }[] | undefined;
  /** Volumes and directories of the host. */
  readonly mounts?: readonly ContainerMount[] | undefined;
  readonly anonymousVolumes?: readonly string[] | undefined;
  /** Labels of the workload, beside those of Skep. */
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
  /** OCI runtime. Absent: the engine chooses. */
  readonly runtime?: string | undefined;
  /** The cell chooses the host ports, because the workload must find them in its environment. */
  readonly ports: readonly PortMapping[];
  /** The address of host ports. */
  readonly hostAddress: string;
  /** Those of `ports` that answer at all IPv4 addresses of the host. */
  readonly openPorts?: readonly PortMapping[] | undefined;
  /** Absent: the default network of the engine, with any address. */
  readonly place?: ContainerPlace | undefined;
  /** It has no place and no ports, but uses the network of this container, which must run. */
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

export interface Container {
  readonly id: string;
  readonly identity: ContainerIdentity;
  readonly state: ContainerState;
  readonly hostname?: string | undefined;
  /** Somebody paused its processes. It counts as running. */
  readonly isPaused?: boolean;
  /** Set when it has ended. */
  readonly exitCode: number | undefined;
  readonly oomKilled: boolean;
  readonly startedAt: number | undefined;
  readonly finishedAt: number | undefined;
  /** The main process, as the host numbers it. 0: it does not run. */
  readonly pid: number;
  /** It is known before the start if Skep chose it. */
  readonly ipAddress: string;
  readonly ports: readonly PortMapping[];
  /** The address of the host to which the engine has bound them. Absent: all addresses, or no ports. */
  readonly boundTo?: string | undefined;
  /** Absent: the default network of the engine. */
  readonly network?: string | undefined;
  /** The ids of its devices. Absent: none. */
  readonly deviceIds?: readonly string[] | undefined;
  /** The volumes that the engine has made for the `VOLUME`s of its image, with their paths on the host. Absent: none. */
  readonly imageVolumes?: readonly {
    readonly name: string;
    readonly source: string;
    readonly target: string;
  }[];
  readonly exposed?: readonly ExposedMapping[] | undefined;
}
