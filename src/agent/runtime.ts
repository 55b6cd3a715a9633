/**
 * The interface to the container engine. `docker/` implements it for Docker and Podman. If the engine does not answer,
 * a call throws `Unavailable`.
 */

import type { HeldImage, ImageNews, NewsQuestion, RegistryImage } from '../api/images/image-shapes.ts';
import type { Source } from '../model/registry.ts';
import type { Controller } from '../model/rootless.ts';
import type { ExposedPort } from '../model/service.ts';
import type { EnvVar, PullPolicy } from '../model/workload.ts';
import type { ContainerFiles } from './copy/ports.ts';
import type { Container, ContainerIdentity, ContainerMount, ContainerSpec } from './core/container.ts';
import type { ImageHealthcheck } from './core/healthcheck.ts';
import type { PullProgress } from './core/pull-progress.ts';
import type { StoredImage } from './core/stored-image.ts';
import type { SwarmPort } from './core/swarm.ts';

export type {
  Container,
  ContainerIdentity,
  ContainerSpec,
  ContainerState,
  PortMapping,
} from './core/container.ts';

export interface RuntimeEvent {
  readonly kind: 'died' | 'started' | 'gone' | 'oom' | 'paused' | 'resumed';
  readonly id: string;
  readonly identity: ContainerIdentity;
}

export interface RuntimeInfo {
  /** The engine's name and version, such as `docker 20.10.24` or `podman 4.3.1`. */
  readonly name: string;
  readonly memoryMb: number;
  /** The host directory that holds container data. */
  readonly containersPath: string;
  /** The size of the file system that holds the engine's data directory. */
  readonly diskMb: number;
  /** Whether the engine can limit the disk of a container. */
  readonly canLimitDisk: boolean;
  /** The engine runs as an ordinary user, so this host has no route to its containers. */
  readonly isRootless?: boolean;
  /** The limits that a rootless engine would ignore or refuse. */
  readonly unlimited?: readonly Controller[];
  /** With `userns-remap`, the host IDs that a container's root user maps to. */
  readonly remappedTo?: { readonly uid: number; readonly gid: number } | undefined;
  /** Available container runtimes, which placement rules can require. */
  readonly runtimes?: readonly string[];
  readonly volumeDrivers?: readonly string[];
  /** Memory taken by Swarm containers. Set only while the host is in a Docker Swarm. */
  readonly swarm?: { readonly memoryMb: number } | undefined;
}

export interface LogOptions {
  readonly follow: boolean;
  /** Number of trailing lines to return. Defaults to all. */
  readonly tail?: number | undefined;
  /** Only lines from this moment on, in ms since 1970. */
  readonly since?: number | undefined;
  readonly signal: AbortSignal;
}

export interface LogLine {
  readonly at: number;
  readonly stream: 'stdout' | 'stderr';
  readonly text: string;
  /** The line was split, and the next one continues it. */
  readonly goesOn?: boolean;
  /** The line terminator, if not a plain newline. */
  readonly ending?: string;
  /** Lines before this one are missing: they were written faster than they were read. */
  readonly isAfterGap?: boolean;
}

/** The newest file of Docker's json-file driver. */
export interface LogFile {
  readonly path: string;
  /** How many files the engine keeps. */
  readonly maxFiles: number;
}

export interface LogPlace {
  /** False if the engine keeps no log, as for an interactive task. */
  readonly hasLog: boolean;
  readonly isRunning: boolean;
  readonly createdAt: number;
  /** Undefined if the log can only be read through `logs`. */
  readonly file?: LogFile;
}

export interface ExecOptions {
  /**
   * Set for health checks. The exec is rejected while several earlier runs that the host could not kill are still
   * running.
   */
  readonly isRepeated?: boolean;
  readonly args: readonly string[];
  readonly tty: boolean;
  readonly stdin: boolean;
  readonly env?: readonly EnvVar[] | undefined;
  readonly user?: string | undefined;
  readonly dir?: string | undefined;
  readonly size?: TerminalSize | undefined;
  readonly signal: AbortSignal;
}

export interface TerminalSize {
  readonly columns: number;
  readonly rows: number;
}

/** A process with its streams. It ends when the process ends or the signal aborts. */
export interface ProcessStream {
  /** Set for a main process that has a terminal. */
  readonly hasTerminal?: boolean;
  /**
   * The output, in order. With a terminal, `stderr` carries only startup errors. A slow reader applies backpressure to
   * the process.
   */
  readonly output: AsyncIterable<{ readonly stream: 'stdout' | 'stderr'; readonly data: Uint8Array }>;
  write(data: Uint8Array): Promise<void>;
  /** Closes stdin, except for a container's main process. */
  endInput(): void;
  resize(size: TerminalSize): Promise<void>;
  /** Sends a signal to the process. After `exec`, SIGTERM, SIGHUP and SIGKILL reach its children first. */
  kill(signalName: string): Promise<void>;
  /** Resolves after the output ends, with the exit status or undefined if it is unknown. */
  readonly exitCode: Promise<number | undefined>;
}

interface EngineVolumes {
  has(name: string, options: { readonly signal: AbortSignal }): Promise<boolean>;
  /** Returns false when the engine refuses, because a container mounts it. One that does not exist counts as removed. */
  remove(name: string, options: { readonly signal: AbortSignal }): Promise<boolean>;
  /** Populates a mount from the image, as `create` does for mounts with `isFilled`. */
  fill(image: string, mount: ContainerMount, options: { readonly signal: AbortSignal }): Promise<void>;
}

/** Accesses what containers have written outside their mounts. */
export interface Layers {
  /**
   * Applies an exited container's changes to one that has not started, including deletions and owners. Returns false if
   * their images differ.
   */
  copy(from: string, to: string, signal: AbortSignal): Promise<boolean>;
  /** Returns one changed path that is not temporary, if any, and the directories with substantial data. */
  survey(id: string, signal: AbortSignal): Promise<{ example: string | undefined; directories: string[] }>;
  /** Copies each directory with substantial data from an exited container into an anonymous volume. */
  save(id: string, signal: AbortSignal): Promise<NonNullable<Container['imageVolumes']>>;
  /** Prepares an exited container for `files`. Throws if one of its mounts is gone. */
  restoreMounts(id: string, signal: AbortSignal): Promise<void>;
  /** Gives an exited container an instance GUID of its own, so that its instance can have another container. */
  setAside(id: string, signal: AbortSignal): Promise<void>;
}

export interface ListOptions {
  readonly clusterId: string;
  readonly cellId: string;
  readonly signal: AbortSignal;
  /** Limits which containers are inspected, because inspecting one whose start hangs blocks too. */
  readonly only?: (identity: ContainerIdentity) => boolean;
}

export interface Runtime {
  info(options: { readonly signal: AbortSignal }): Promise<RuntimeInfo>;
  /** The ports that Docker Swarm publishes on this host now. */
  swarmPorts?(options: { readonly signal: AbortSignal }): Promise<SwarmPort[]>;
  /** All containers of this cell, running or not. */
  list(owner: ListOptions): Promise<readonly Container[]>;
  /** Undefined when there is no such container. */
  inspect(id: string, options: { readonly signal: AbortSignal }): Promise<Container | undefined>;
  /**
   * Pulls the image if needed, and resolves with its ID if it was pulled. Throws `ResourceNotFound` or `Unavailable`
   * with the registry's error. `onProgress` is called when a pull starts and whenever the engine reports progress.
   */
  ensureImage(
    image: string,
    options: {
      readonly signal: AbortSignal;
      readonly onProgress?: ((progress: PullProgress) => void) | undefined;
      readonly pull?: PullPolicy | undefined;
      /** Fetches registry mirrors and credentials from the cluster. Called only when a pull starts. */
      readonly sources?: (() => Promise<readonly Source[]>) | undefined;
    },
  ): Promise<string | undefined>;
  /** Returns the ports that a local image exposes. Needs no engine call right after `ensureImage`. */
  exposedPorts(image: string, options: { readonly signal: AbortSignal }): Promise<readonly ExposedPort[]>;
  /**
   * Returns the health check defined by a container's image. Empty if there is none or the container does not exist.
   */
  imageHealthcheck(id: string, options: { readonly signal: AbortSignal }): Promise<ImageHealthcheck>;
  /** Returns the local image with this name, if any. */
  heldImage(image: string, options: { readonly signal: AbortSignal }): Promise<HeldImage | undefined>;
  /** Looks up an image in its registry. Throws with the reason if it is missing or the registry does not respond. */
  registryImage(
    image: string,
    options: { readonly signal: AbortSignal; readonly sources?: readonly Source[] | undefined },
  ): Promise<RegistryImage>;
  /** Checks the registry for a newer image without pulling. Failures are reported in the result. */
  imageNews(question: NewsQuestion, options: { readonly signal: AbortSignal }): Promise<ImageNews>;
  /** Throws `InvalidRequest` if the registry rejects the credentials, and another error if it does not respond. */
  testSource(source: Source, options: { readonly signal: AbortSignal }): Promise<void>;
  /** All images of this host. */
  images(options: { readonly signal: AbortSignal }): Promise<readonly StoredImage[]>;
  /** Removes an image with its names. Returns false when the engine refuses, because something needs the image. */
  removeImage(id: string, options: { readonly signal: AbortSignal }): Promise<boolean>;
  /** The image must be on this host. A second container with the same `containerKey` throws `ResourceExists`. */
  create(spec: ContainerSpec, options: { readonly signal: AbortSignal }): Promise<string>;
  /** Does nothing when the container runs. Throws `ResourceConflict` when a host port is in use. */
  start(id: string, options: { readonly signal: AbortSignal }): Promise<void>;
  /** Sends its stop signal, and SIGKILL after `graceMs`. Does nothing when the container has ended or does not exist. */
  stop(id: string, options: { readonly graceMs: number; readonly signal: AbortSignal }): Promise<void>;
  /** Sends a signal to the main process. Does nothing when the container has ended or does not exist. */
  kill(id: string, signalName: string, options: { readonly signal: AbortSignal }): Promise<void>;
  /** Freezes all of the container's processes. Throws if it is not running. */
  pause(id: string, options: { readonly signal: AbortSignal }): Promise<void>;
  /** Does nothing when the container is not paused or does not exist. `onResumed` may come before the engine responds. */
  unpause(
    id: string,
    options: { readonly signal: AbortSignal; readonly onResumed?: () => void },
  ): Promise<void>;
  /** Removes the container, and its `imageVolumes` unless `keepsVolumes` is set. Does nothing if it does not exist. */
  remove(
    id: string,
    options: { readonly signal: AbortSignal; readonly keepsVolumes?: boolean },
  ): Promise<void>;
  /** Undefined if the engine does not create volumes for an image's `VOLUME` instructions. */
  readonly volumes?: EngineVolumes;
  /**
   * Calls `onEvent` for every event of this cell's containers until the signal aborts. Throws when the engine ends the
   * connection.
   */
  events(
    owner: { readonly clusterId: string; readonly cellId: string; readonly signal: AbortSignal },
    onEvent: (event: RuntimeEvent) => void,
  ): Promise<void>;
  logs(id: string, options: LogOptions): AsyncIterable<LogLine>;
  /** Undefined when there is no such container. */
  logPlace(id: string, options: { readonly signal: AbortSignal }): Promise<LogPlace | undefined>;
  exec(id: string, options: ExecOptions): Promise<ProcessStream>;
  /**
   * Terminates orphaned `exec` processes with SIGHUP, then SIGKILL. They are identified by an environment variable
   * whose value `matches`.
   */
  endExecs(
    id: string,
    options: {
      readonly variable: string;
      matches(value: string): boolean;
      readonly signal: AbortSignal;
    },
  ): Promise<EndedExecs>;
  /** Attaches to the main process. Set `beforeStart` for an interactive container that has not been started yet. */
  attach(
    id: string,
    options: { readonly stdin: boolean; readonly beforeStart?: boolean; readonly signal: AbortSignal },
  ): Promise<ProcessStream>;
  /** Gives `skep cp` access to the container's files. */
  files?(id: string): Promise<ContainerFiles>;
  /** If omitted, every container starts from its image alone. */
  layers?(): Promise<Layers>;
  /** True while `files` is transferring an archive. Docker starts no commands in the container during that time. */
  isCopying?(id: string): boolean;
  /**
   * Reads one file. Throws `TooLarge` when it has more than `maxBytes`, and `ResourceNotFound` when it does not exist.
   */
  readFile(
    id: string,
    path: string,
    options: { readonly maxBytes: number; readonly signal: AbortSignal },
  ): Promise<Uint8Array>;
}

export interface EndedExecs {
  readonly ended: number;
  /** Number of processes whose environment could not be read. The caller must check again. */
  readonly unknown: number;
}
