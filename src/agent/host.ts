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
   * What cannot be read is 0, and `problem` names it.
   * @param containersPath the directory whose disk is measured. Undefined: the usual directory of Docker
   */
  host(containersPath?: string): Promise<HostReading>;
  /** By container id. Containers that have just ended are missing. */
  containers(running: Running): Promise<ReadonlyMap<string, ContainerReading>>;
  /** The same, but only CPU, memory and network. It is cheap enough to run all the time. */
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

// Looks into a container without the engine. It is used when an instance never became healthy, to say what runs there.

export interface Witness {
  /** Never throws. Undefined when the process cannot be seen from here. */
  see(container: { readonly id: string; readonly pid: number }): ProcessLookup;
}

// Replaces the program of this agent, through the install.sh of the installed release.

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
   * Runs install.sh separately from the agent. If it restarts the agent, this never resolves, and the next agent has
   * the report. Throws `ResourceConflict` while another one runs.
   */
  run(action: InstallerAction, signal: AbortSignal): Promise<UpgradeReport>;
  /** How the last run ended. Throws `ResourceNotFound` when there was none. */
  last(signal: AbortSignal): Promise<UpgradeReport>;
}

// Opens a login shell on the host. It exists only when the settings of the cell say `hostShell: true`. Without it,
// nobody can open one.

export interface HostShellOptions {
  /** The name of the console. The shell gets it as `SKEP_CONSOLE`, and its systemd unit has it in its name. */
  readonly session: string;
  /** The size of the terminal from the first moment on. */
  readonly size: TerminalSize;
  /** Kills the shell and all processes of its terminal. */
  readonly signal: AbortSignal;
}

/** Opens a shell as the user of the agent, with a fresh environment. Throws `Unavailable` when there is no terminal. */
export type OpenHostShell = (options: HostShellOptions) => Promise<ProcessStream>;

export interface HostFacts {
  /** All of the memory, in MiB. */
  readonly memoryMb: number;
  /** Size of the disk with the containers, in MiB. */
  readonly diskMb: number;
  /** Such as `linux`. */
  readonly os: string;
  /** `x64` or `arm64`. */
  readonly arch: string;
}

export interface Host {
  /**
   * Throws `Unavailable` with the reason when the host cannot be read.
   * @param options.containersPath the directory of the containers, which need not exist. Undefined: the usual directory of
   * Docker
   */
  facts(options: {
    readonly containersPath?: string | undefined;
    readonly signal: AbortSignal;
  }): Promise<HostFacts>;
  /** Its GPUs and named devices as they are now. Never throws. Absent: it has none. */
  readonly devices?: (() => Promise<HostDevices>) | undefined;
}

/** What the host lacks now. */
export interface HostProblemSource {
  /** Stays the same array until something changes. */
  readonly troubles: readonly HostProblem[];
  /** The disk of the containers is so full that old images should go. */
  readonly isFilling?: boolean;
  /** Calls the listener after each change. */
  onChange(listener: () => void): void;
  /** Sets the directory of the containers. Before that, the usual directory of Docker counts. */
  containersAreIn(path: string): void;
}
