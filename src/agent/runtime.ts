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
  ExposedMapping,
  PortMapping,
} from './core/container.ts';

export interface RuntimeEvent {
  readonly kind: 'died' | 'started' | 'gone' | 'oom' | 'paused' | 'resumed';
  readonly id: string;
  readonly identity: ContainerIdentity;
}

export interface RuntimeInfo {
  /** Such as `docker 20.10.24` or `podman 4.3.1`. */
  readonly name: string;
  readonly memoryMb: number;
  /** The directory of this host with the data of containers. */
  readonly containersPath: string;
  /** Size of the file system with that directory. */
  readonly diskMb: number;
  /** Whether the engine can limit the disk of a container. */
  readonly canLimitDisk: boolean;
  /** It runs as an ordinary user, so this host has no route to its containers. */
  readonly isRootless?: boolean;
  /** The limits that a rootless engine would ignore or refuse. */
  readonly unlimited?: readonly Controller[];
  /** With `userns-remap`: who root of a container is on this host. */
  readonly remappedTo?: { readonly uid: number; readonly gid: number } | undefined;
  /** What placement rules can ask for. */
  readonly runtimes?: readonly string[];
  readonly volumeDrivers?: readonly string[];
  /** Present while the host is in a Docker Swarm: what its containers take. */
  readonly swarm?: { readonly memoryMb: number } | undefined;
}

export interface LogOptions {
  readonly follow: boolean;
  /** How many of the last lines. Undefined: all. */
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
  /** What was written after it, if that was not a newline alone. */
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
  /** False: the engine keeps none, as for an interactive task. */
  readonly hasLog: boolean;
  readonly isRunning: boolean;
  readonly createdAt: number;
  /** Absent: only `logs` reads it. */
  readonly file?: LogFile;
}

export interface ExecOptions {
  /** It is a check. It is refused while several of its earlier runs continue that this host could not end. */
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
   * The output in order. With a terminal, `stderr` only says why the process could not start. A slow reader slows the
   * process down.
   */
  readonly output: AsyncIterable<{ readonly stream: 'stdout' | 'stderr'; readonly data: Uint8Array }>;
  write(data: Uint8Array): Promise<void>;
  /** Ends the input. The main process of a container keeps its input open. */
  endInput(): void;
  resize(size: TerminalSize): Promise<void>;
  /** Sends a signal to the process. After `exec`, SIGTERM, SIGHUP and SIGKILL reach its children first. */
  kill(signalName: string): Promise<void>;
  /** The exit status, when the output has ended. Undefined: it is not known. */
  readonly exitCode: Promise<number | undefined>;
}

interface EngineVolumes {
  has(name: string, options: { readonly signal: AbortSignal }): Promise<boolean>;
  /** Returns false when the engine refuses, because a container mounts it. One that does not exist counts as removed. */
  remove(name: string, options: { readonly signal: AbortSignal }): Promise<boolean>;
  /** Does now what `create` does for a mount with `isFilled`. */
  fill(image: string, mount: ContainerMount, options: { readonly signal: AbortSignal }): Promise<void>;
}

export interface ListOptions {
  readonly clusterId: string;
  readonly cellId: string;
  readonly signal: AbortSignal;
  /** The engine is not asked about the others. It answers nothing about a container whose start hangs. */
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
   * Makes sure that the image is on this host, and pulls it if needed. Throws `ResourceNotFound` or `Unavailable` with
   * the reason of the registry. `onProgress` is called when a pull begins, and during it if the engine reports
   * it. Resolves with the id of the image if it was pulled.
   */
  ensureImage(
    image: string,
    options: {
      readonly signal: AbortSignal;
      readonly onProgress?: ((progress: PullProgress) => void) | undefined;
      readonly pull?: PullPolicy | undefined;
      /** Asks the cluster for mirrors and logins. It is called only when a pull begins. */
      readonly sources?: (() => Promise<readonly Source[]>) | undefined;
    },
  ): Promise<string | undefined>;
  /** The ports that an image of this host names. Right after `ensureImage` the engine need not be asked again. */
  exposedPorts(image: string, options: { readonly signal: AbortSignal }): Promise<readonly ExposedPort[]>;
  /** What the image of a container says about its health. Empty: nothing, or there is no such container. */
  imageHealthcheck(id: string, options: { readonly signal: AbortSignal }): Promise<ImageHealthcheck>;
  /** What this host has under a name. Undefined: nothing. */
  heldImage(image: string, options: { readonly signal: AbortSignal }): Promise<HeldImage | undefined>;
  /** Asks the registry what it has under a name. Throws with its reason when it has nothing or does not answer. */
  registryImage(
    image: string,
    options: { readonly signal: AbortSignal; readonly sources?: readonly Source[] | undefined },
  ): Promise<RegistryImage>;
  /** Whether the registry has a newer image. It pulls nothing, and a failure is part of the answer. */
  imageNews(question: NewsQuestion, options: { readonly signal: AbortSignal }): Promise<ImageNews>;
  /** Throws `InvalidRequest` when the registry refuses the login, and another error when it does not answer. */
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
  /** Freezes all its processes. Throws when it does not run. */
  pause(id: string, options: { readonly signal: AbortSignal }): Promise<void>;
  /** Does nothing when the container is not paused or does not exist. `onResumed` may come before the engine responds. */
  unpause(
    id: string,
    options: { readonly signal: AbortSignal; readonly onResumed?: () => void },
  ): Promise<void>;
  /** Removes the container, and its `imageVolumes` unless it keeps them. Does nothing when it does not exist. */
  remove(
    id: string,
    options: { readonly signal: AbortSignal; readonly keepsVolumes?: boolean },
  ): Promise<void>;
  /** Absent: the engine makes no volumes for the `VOLUME`s of an image. */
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
   * Ends processes that `exec` started and nobody reads any more. They are found by an environment variable whose value
   * `matches`. Sends SIGHUP, then SIGKILL.
   */
  endExecs(
    id: string,
    options: {
      readonly variable: string;
      matches(value: string): boolean;
      readonly signal: AbortSignal;
    },
  ): Promise<EndedExecs>;
  /** Connects to the main process. `beforeStart`: of an interactive container that was only created. */
  attach(
    id: string,
    options: { readonly stdin: boolean; readonly beforeStart?: boolean; readonly signal: AbortSignal },
  ): Promise<ProcessStream>;
  /** For `skep cp`. */
  files?(id: string): Promise<ContainerFiles>;
  /** Whether `files` reads or writes an archive. Docker starts no command in the container meanwhile. */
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
  /** Processes whose variables could not be read now. The caller must look again. */
  readonly unknown: number;
}
