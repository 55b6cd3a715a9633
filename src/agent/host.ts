/** The interfaces between a cell and its host: facts, measurements, upgrades and shells. */
import type { UpgradeAction, UpgradeReport } from '../api/auth/server-shapes.ts';
import type { DiskConsumer, HostDisks, HostProcess } from '../api/cells/host-inspection.ts';
import type { HostProblem } from '../model/host-problem.ts';
import type { HostDevices } from './core/devices.ts';
import type { ProcessLookup } from './core/start-findings.ts';
import type { ContainerReading, HostReading } from './core/stats-rates.ts';
import type { UsageReading } from './core/usage-history.ts';
import type { ProcessStream, TerminalSize } from './runtime.ts';

// Measures what the host and its containers use.

type Running = readonly { readonly id: string; readonly pid: number }[];

export interface Meter {
  /**
   * Unreadable values are 0 and listed in `problem`.
   * @param containersPath the directory whose disk is measured. Defaults to Docker's standard directory
   */
  host(containersPath?: string): Promise<HostReading>;
  /** Keyed by container ID. Omits containers that have just exited. */
  containers(running: Running): Promise<ReadonlyMap<string, ContainerReading>>;
  /** Like `containers`, but only CPU, memory and network. Cheap enough to run continuously. */
  usage(running: Running): Promise<ReadonlyMap<string, UsageReading>>;
}

/** Measures disk usage and processes. It does no work between requests. */
export interface HostInspector {
  disks(waitMs: number): Promise<HostDisks>;
  /** @param mask hides an instance's secrets in a command line. Without it, command lines are omitted */
  processes(mask?: (owner: string, text: string) => string): Promise<HostProcess[]>;
}

/** Something that uses disk space, and where it is stored. */
export type LocatedConsumer = DiskConsumer & { readonly path: string };

/** The container engine's share of the host, including what Skep did not create. */
export interface EngineUsage {
  /** All containers by ID, with their display name and the instance or task that owns them. */
  containers(): Promise<ReadonlyMap<string, { name: string; owner?: string | undefined }>>;
  /** The engine's data directory, and the one that holds its layers. */
  directories(): Promise<{ readonly root: string; readonly layers: string }>;
  /** Writable layers, images, the build cache and Docker volumes. */
  consumers(deadlineMs: number): Promise<LocatedConsumer[]>;
}

// Inspects a container without the engine, to report what is running in an instance that never became healthy.

export interface Witness {
  /** Never throws. Returns undefined if the process is not visible from this host. */
  see(container: { readonly id: string; readonly pid: number }): ProcessLookup;
}

// Upgrades this agent using the installed release's install.sh.

export type InstallerAction = Exclude<UpgradeAction, 'last'>;

export interface Installer {
  /**
   * Stores a release file for the next `run`. Throws `InvalidRequest` when it does not match what was announced, and
   * `InsufficientResources` when it cannot be written.
   */
  receive(
    chunks: AsyncIterable<Uint8Array>,
    announced: { readonly bytes: number; readonly sha256: string },
  ): Promise<void>;
  /**
   * Runs install.sh detached from the agent. If it restarts the agent, this never resolves, and the next agent has the
   * report. Throws `ResourceConflict` if another run is in progress.
   */
  run(action: InstallerAction, signal: AbortSignal): Promise<UpgradeReport>;
  /** How the last run ended. Throws `ResourceNotFound` when there was none. */
  last(signal: AbortSignal): Promise<UpgradeReport>;
}

// Options for a login shell on the host. Host shells are available only if the cell's settings have `hostShell: true`.

export interface HostShellOptions {
  /** The console's name, passed as `SKEP_CONSOLE` and used in the name of the shell's systemd unit. */
  readonly session: string;
  /** The initial terminal size. */
  readonly size: TerminalSize;
  /** Kills the shell and all processes of its terminal. */
  readonly signal: AbortSignal;
}

/** Opens a shell as the agent's user, with a clean environment. Throws `Unavailable` if no terminal is available. */
export type OpenHostShell = (options: HostShellOptions) => Promise<ProcessStream>;

export interface HostFacts {
  /** Total memory, in MiB. */
  readonly memoryMb: number;
  /** Size of the disk with the containers, in MiB. */
  readonly diskMb: number;
  /** The operating system, such as `linux`. */
  readonly os: string;
  /** `x64` or `arm64`. */
  readonly arch: string;
}

export interface Host {
  /**
   * Throws `Unavailable` with the reason if the facts cannot be read.
   * @param options.containersPath the container directory, which need not exist. Defaults to Docker's standard
   * directory
   */
  facts(options: {
    readonly containersPath?: string | undefined;
    readonly signal: AbortSignal;
  }): Promise<HostFacts>;
  /** Returns the host's current GPUs and named devices. Never throws. Omitted if the host has none. */
  readonly devices?: (() => Promise<HostDevices>) | undefined;
}

/** Reports the host's current problems. */
export interface HostProblemSource {
  /** The host's current problems. The array is replaced only when they change. */
  readonly troubles: readonly HostProblem[];
  /** Whether the container disk is full enough that old images should be removed. */
  readonly isFilling?: boolean;
  /** Calls the listener after each change. */
  onChange(listener: () => void): void;
  /** Sets the container directory. Until then, Docker's standard directory is used. */
  containersAreIn(path: string): void;
}
