/** Interfaces for running steps in containers and sending requests on their behalf. */
import type { DownloadStep, RunStep, UploadStep } from '../../model/step-tree.ts';
import type { ContainerSpec } from '../core/container.ts';
import type { Line } from './core/tree.ts';

export interface HttpRequest {
  /** Errors quote only the host and port. Embedded credentials are sent as basic authentication. */
  readonly url: string;
  readonly method: 'GET' | 'POST' | 'PUT';
  readonly headers?: Readonly<Record<string, string>>;
  /** A streamed body requires a `content-length` header. */
  readonly body?: Uint8Array | AsyncIterable<Uint8Array>;
  /** The request fails if no bytes are transferred for this long. */
  readonly silenceMs: number;
  readonly signal: AbortSignal;
}

export interface HttpAnswer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: AsyncIterable<Uint8Array>;
}

/**
 * Sends one request, without following redirects or presenting a client certificate. A process in the container
 * resolves the name and connects, so the container's network rules apply. The connection closes when `read` finishes.
 * Throws `HttpError` on a peer or network failure.
 */
export type SendHttp = <T>(request: HttpRequest, read: (answer: HttpAnswer) => Promise<T>) => Promise<T>;

export interface InContainer {
  readonly containerId: string;
  readonly signal: AbortSignal;
}

export interface StepPlace extends InContainer {
  /** The number of the step in its tree. */
  readonly number: number;
  readonly application: string;
  /** The container's disk limit. 0 means unlimited. */
  readonly diskMb: number;
}

export interface RunOptions {
  /** Redirects all of the step's output to stderr. */
  readonly isAside: boolean;
  /** Forwards reload signals, such as SIGHUP, to the step. */
  readonly reloads: boolean;
}

/** Stores each container's serialized progress across agent restarts. */
interface ProgressStore {
  read(containerId: string): Promise<string | undefined>;
  write(containerId: string, text: string): Promise<void>;
  containers(): Promise<readonly string[]>;
  remove(containerId: string): Promise<void>;
}

/** These methods throw `StepError` if the step fails. Any other error can be retried. */
export interface StepTools {
  readonly progress: ProgressStore;
  /** Returns the spec with an init process that waits for steps. */
  withRunner(spec: ContainerSpec, signal: AbortSignal): Promise<ContainerSpec>;
  /** Returns the spec with an init process that only sleeps, for use with `http`. */
  asSleeper(spec: ContainerSpec, seconds: number): ContainerSpec;
  readonly emptyImage: Commands['emptyImage'];
  /**
   * Starts the process unless it has already started, and returns its exit status. Aborting the signal leaves it
   * running.
   */
  run(place: StepPlace, step: RunStep, how: RunOptions): Promise<number>;
  /** Signals a step's process. If it has not started yet, it never will. */
  signal(place: StepPlace, name: 'TERM' | 'KILL'): Promise<void>;
  /** Returns the size of the archive in bytes. */
  download(place: StepPlace, step: DownloadStep): Promise<number>;
  /** Returns the file size in bytes. Fails if an earlier call already started the upload. */
  upload(place: StepPlace, step: UploadStep): Promise<number>;
  /** Writes to the log of the container. */
  say(place: InContainer, line: Line): Promise<void>;
  /** Tells the init process to exec the container's own command, or to exit. Later calls are ignored. */
  end(place: InContainer, how: 'command' | number): Promise<void>;
  /** Returns an HTTP client that connects from a running container created with `withRunner` or `asSleeper`. */
  http(containerId: string): SendHttp;
}

export interface StepHost {
  /** Whether this host has a static busybox. */
  isUsable(): boolean;
  /** Loads the step tools on first use. Throws `InvalidConfig` if the host lacks a prerequisite. */
  tools(): Promise<StepTools>;
}

/** Looks up the command of an image or container in the engine. */
export interface Commands {
  ofImage(
    image: string,
    signal: AbortSignal,
  ): Promise<{
    readonly entrypoint: string[];
    readonly args: string[];
    readonly stopSignal: string | undefined;
  }>;
  /** Makes sure that the engine has an image without files, and returns its name. */
  readonly emptyImage: (signal: AbortSignal) => Promise<string>;
  /** Returns the container's command without its entrypoint. */
  ofContainer(id: string, signal: AbortSignal): Promise<string[]>;
}

/** Stand-ins use a different cell ID, which keeps them out of the cell's workload lists. */
export const standInOwner = ({
  clusterId,
  cellId,
}: {
  readonly clusterId: string;
  readonly cellId: string;
}) => ({ clusterId, cellId: `${cellId}+http` });
