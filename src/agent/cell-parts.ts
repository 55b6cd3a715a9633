/** A cell's configuration and shared dependencies. */

import type { Check } from '../api/status/doctor-shapes.ts';
import type { PortTry } from '../api/status/port-tries.ts';
import type { Clock } from '../base/clock.ts';
import type { Metrics } from '../base/core/metrics.ts';
import type { Rng } from '../base/core/rng.ts';
import type { Log } from '../base/log.ts';
import type { Dial, DirectSockets } from '../base/socket.ts';
import type { Allowed } from '../model/container-rights.ts';
import type { CellId } from '../model/ids.ts';
import type { Addresses } from '../router/addresses.ts';
import type { Edge } from '../router/edge.ts';
import type { Kernel } from '../router/kernel-port.ts';
import type { Router } from '../router/ports.ts';
import type { CellNetwork } from './cell-network.ts';
import type { CapacitySettings } from './core/capacity.ts';
import type { SpecOwner } from './core/container-spec.ts';
import type { CreateEmulator } from './emulator.ts';
import type { Engine } from './engine.ts';
import type { CellFailover } from './failover/cell-failover.ts';
import type { Handover } from './failover/handover.ts';
import type { FailoverPorts } from './failover/ports.ts';
import type { Foreign } from './foreign.ts';
import type {
  Host,
  HostInspector,
  HostProblemSource,
  Installer,
  Meter,
  OpenHostShell,
  Witness,
} from './host.ts';
import type { ImageEngine, LayerSpool } from './images/ports.ts';
import type { ImageMemory } from './images/pulled-images.ts';
import type { Images } from './images/pulls.ts';
import type { Limit } from './limit.ts';
import type { Links } from './links/links.ts';
import type { LogSettings } from './logs/archives.ts';
import type { CellLogs } from './logs/cell-logs.ts';
import type { MetricFiles } from './metrics/files.ts';
import type { CellMirrors } from './mirror/cell-mirrors.ts';
import type { FindPostgresData, MirrorPorts } from './mirror/ports.ts';
import type { Rebooter } from './reboots.ts';
import type { Runtime } from './runtime.ts';
import type { CellSecrets } from './secrets/cell-secrets.ts';
import type { SecretDirectory } from './secrets/directory.ts';
import type { ServerRole } from './server-role.ts';
import type { StepHost } from './steps/ports.ts';
import type { BackupTools } from './volumes/backups/ports.ts';
import type { CellVolumes, FindStrayWrites } from './volumes/cell-volumes.ts';
import type { Copier } from './volumes/copier.ts';
import type { VolumeDirectories } from './volumes/directories.ts';
import type { HostPaths } from './volumes/host-paths.ts';
import type { ImageFiles } from './volumes/image-files.ts';
import type { PointDirectories } from './volumes/points/ports.ts';
import type { UpdateSnapshots } from './volumes/update-snapshots.ts';
import type { Watchdog } from './volumes/watchdog.ts';
import type { CellDevices } from './workloads/cell-devices.ts';
import type { HealthChecks } from './workloads/health-monitor.ts';
import type { HostPorts, PortRange } from './workloads/host-ports.ts';
import type { Prober } from './workloads/prober.ts';
import type { RunFile } from './workloads/run-notes.ts';

export interface CellConfig extends Allowed {
  /** If set, the cell rejects servers from other clusters. Undefined until a server has provided it. */
  readonly clusterId?: string | undefined;
  readonly cellId: CellId;
  readonly zone: string;
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** The agent is not root. With a rootless engine, the cell then runs only tasks. */
  readonly isOrdinaryUser?: boolean | undefined;
  readonly requiredTags?: readonly string[] | undefined;
  readonly optionalTags?: readonly string[] | undefined;
  /** The address that host ports bind to. */
  readonly address: string;
  /** In a mesh, the address at which external clients reach host ports. */
  readonly outerAddress?: string | undefined;
  /** The initial server API addresses, as `host:port`. The cell discovers the rest from them. */
  readonly servers: readonly string[];
  readonly version: string;
  /** Docker volumes that the cell may adopt, with `*` as a wildcard. Defaults to all. */
  readonly allowAdopting?: readonly string[] | undefined;
  /** Allows admins to reboot this host. */
  readonly allowReboot?: boolean | undefined;
  /** Overrides the detected capacity, in MiB and container slots. */
  readonly capacity?: CapacitySettings | undefined;
  /** MiB that each container needs on top of its own limit. Default: 0. */
  readonly overheadMemoryMb?: number | undefined;
  /** MiB that are reserved for the host. Default: 10 % of its memory, and at least 256 MiB. */
  readonly reserveMemoryMb?: number | undefined;
  /** The range of host ports to allocate from. Default: 20,000 to 29,999. */
  readonly portRange?: PortRange | undefined;
  /** How many containers are created and started at the same time. Default: 4. */
  readonly maxCreations?: number | undefined;
}

export interface CellOptions {
  readonly config: CellConfig;
  readonly runtime: Runtime;
  readonly host: Host;
  /** The source of this host's problems. If omitted, none are detected. */
  readonly lacks?: HostProblemSource | undefined;
  /** Records which images Skep pulled to this host. If omitted, that is lost on restart. */
  readonly imageMemory?: ImageMemory | undefined;
  /** If omitted, images come only from registries. */
  readonly imageCopies?: { readonly engine: ImageEngine; readonly spool: LayerSpool } | undefined;
  /** If omitted, the cell stores no logs. */
  readonly logFiles?: { readonly directory: string; settings(): LogSettings } | undefined;
  /** If omitted, the state of one-shot instances is lost when the agent exits. */
  readonly runFile?: RunFile | undefined;
  readonly dial: Dial;
  readonly prober: Prober;
  /** Where the cell saves each log sink's position. If omitted, logs are not forwarded. */
  readonly sinkDirectory?: string | undefined;
  /** Where `skep cp` data is buffered. If omitted, the cell cannot copy files. */
  readonly spoolDirectory?: string | undefined;
  /** Required for containers with secrets or files. */
  readonly secretsDirectory?: SecretDirectory | undefined;
  /** Required for containers with volumes. */
  readonly volumeDirectories?: VolumeDirectories | undefined;
  /** If omitted, the cell keeps no restore points. */
  readonly pointDirectories?: PointDirectories | undefined;
  /** If omitted, containers that this agent leaves paused resume only when the next agent starts. */
  readonly watchdog?: Watchdog | undefined;
  /** If omitted, copies do not check where the containers write. */
  readonly findStrayWrites?: FindStrayWrites | undefined;
  /** Required for volume moves and standby copies. */
  readonly copier?: Copier | undefined;
  /** Absent on a host that cannot fence containers. */
  readonly failoverPorts?: FailoverPorts | undefined;
  /** Mirrors also need `failoverPorts`. */
  readonly mirrorPorts?: MirrorPorts | undefined;
  /** Required for checking and upgrading the version of PostgreSQL data. */
  readonly findPostgresData?: FindPostgresData | undefined;
  /** If omitted, volume copies are relayed through the leader. */
  readonly directSockets?: DirectSockets | undefined;
  /** Required for containers with mounts. */
  readonly hostPaths?: HostPaths | undefined;
  /** If omitted, data in an image `VOLUME` is removed with its container. */
  readonly imageFiles?: ImageFiles | undefined;
  /** Required for backups, exports and imports. */
  readonly backupTools?: BackupTools | undefined;
  /** Required for adopting Docker volumes. */
  readonly foreign?: Foreign | undefined;
  /** Required for workloads with steps. */
  readonly stepHost?: StepHost | undefined;
  readonly meter: Meter;
  readonly inspector?: HostInspector | undefined;
  /** If omitted, the cell keeps no metric history. */
  readonly metricFiles?: MetricFiles | undefined;
  /** Inspects a container that never became healthy. */
  readonly witness?: Witness | undefined;
  /** Upgrades Skep to another release. Omitted unless Skep was installed on this host. */
  readonly installer?: Installer | undefined;
  /** Required for rebooting the host. */
  readonly rebooter?: Rebooter | undefined;
  readonly createEmulator: CreateEmulator;
  /** Opens host shells. Unset unless the cell's settings allow them. */
  readonly hostShell?: OpenHostShell | undefined;
  /** Controls this host's server role. */
  readonly serverRole?: ServerRole | undefined;
  /** Receives the addresses of all servers each time one of them sends the list. */
  readonly onServers?: ((servers: readonly string[]) => void) | undefined;
  /** Provides service names and addresses on this host. If omitted, there is no service networking. */
  readonly router?: Router | undefined;
  /** Confirms which probes from other hosts have arrived. */
  readonly portTries?: Pick<Kernel, 'arrivedTries'> | undefined;
  /** Holds public addresses on an edge host. */
  readonly addresses?: Addresses | undefined;
  /** Serves client traffic if this host is an edge host. */
  readonly edge?: Edge | undefined;
  /** Probes a port on another host and returns any connection error. */
  readonly tryPort?: ((to: PortTry) => Promise<string>) | undefined;
  /** Runs the `skep doctor` checks on this host. */
  readonly doctor?: (() => Promise<readonly Check[]>) | undefined;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
  readonly metrics?: Metrics | undefined;
  /** Receives the trust epoch that this cell's certificate should have. */
  readonly onTrust?: ((epoch: number) => void) | undefined;
  /** Aborting stops the cell but leaves its containers running. */
  readonly signal: AbortSignal;
}

export interface CellParts {
  readonly config: CellConfig;
  readonly runtime: Runtime;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
  readonly metrics: Metrics;
  readonly signal: AbortSignal;
  readonly links: Links;
  readonly engine: Engine;
  readonly images: Images;
  readonly hostPorts: HostPorts;
  readonly hostPaths?: HostPaths | undefined;
  readonly foreign?: Foreign | undefined;
  readonly devices: CellDevices;
  readonly network: CellNetwork;
  readonly secrets: CellSecrets;
  readonly logs: CellLogs | undefined;
  readonly volumes: CellVolumes;
  readonly failover: CellFailover;
  readonly handover: Handover;
  readonly mirrors: CellMirrors | undefined;
  readonly snapshots: UpdateSnapshots;
  /** Limits how many containers are created at once. */
  readonly creations: Limit;
  readonly checks: HealthChecks;
  /**
   * The cluster and cell identity for container labels. Throws `Unavailable` until a server has provided the cluster
   * ID.
   */
  owner(): SpecOwner;
  /** When the store behind the current assignments was last restored, or 0 if never. */
  restoredAt(): number;
  /** The time since the host booted, or 0 if it is unknown. */
  readonly uptimeMs: () => number;
  /** Whether the engine's disk is full. */
  isDiskFull(): boolean;
  /** Counts a crash of `web/0` that leads to a restart. */
  countRestart(guid: string, instance: string): void;
  /** Schedules a reconciliation of all containers. */
  wakePass(): void;
  /** Schedules a check with the servers on whether to keep unassigned containers. */
  wakeConfirm(): void;
}
