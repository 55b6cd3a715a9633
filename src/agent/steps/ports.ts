/** What a cell needs to run steps in its containers, and to send requests as they would. */
import type { DownloadStep, RunStep, UploadStep } from '../../model/step-tree.ts';
import type { ContainerSpec } from '../core/container.ts';
import type { Line } from './core/tree.ts';

export interface HttpRequest {
  /** No error quotes more of it than its host and port. A login in it is sent as basic authentication. */
  readonly url: string;
  readonly method: 'GET' | 'POST' | 'PUT';
  readonly headers?: Readonly<Record<string, string>>;
  /** A stream needs the header `content-length`. */
  readonly body?: Uint8Array | AsyncIterable<Uint8Array>;
  /** It fails when no byte comes or goes for so long. */
  readonly silenceMs: number;
  readonly signal: AbortSignal;
}

export interface HttpAnswer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: AsyncIterable<Uint8Array>;
}

/**
 * Sends one request, and follows no redirect. A process in the container resolves the name and connects, so the request
 * reaches only what the container may reach. It shows no certificate. The connection ends when `read` does.
 * Throws `HttpError` when the other side or the network fails.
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
  /** 0: no limit. */
  readonly diskMb: number;
}

export interface RunOptions {
  /** All its output goes to standard error. */
  readonly isAside: boolean;
  /** It gets the signals that tell a program to reload, such as SIGHUP. */
  readonly reloads: boolean;
}

/** One text for each container, which outlives the agent. */
interface ProgressStore {
  read(containerId: string): Promise<string | undefined>;
  write(containerId: string, text: string): Promise<void>;
  containers(): Promise<readonly string[]>;
  remove(containerId: string): Promise<void>;
}

/** A step that fails throws `StepError`. After any other error the same call may be made again. */
export interface StepTools {
  readonly progress: ProgressStore;
  /** The container with a first process that waits for steps. */
  withRunner(spec: ContainerSpec, signal: AbortSignal): Promise<ContainerSpec>;
  /** The container with a first process that only sleeps, for `http`. */
  asSleeper(spec: ContainerSpec, seconds: number): ContainerSpec;
  readonly emptyImage: Commands['emptyImage'];
  /** Starts the process unless it has begun, and returns its exit status. When the signal aborts, it runs on. */
  run(place: StepPlace, step: RunStep, how: RunOptions): Promise<number>;
  /** A process that has not begun then never does. */
  signal(place: StepPlace, name: 'TERM' | 'KILL'): Promise<void>;
  /** Returns the size of the archive in bytes. */
  download(place: StepPlace, step: DownloadStep): Promise<number>;
  /** Returns the size of the file in bytes. It fails if an earlier call has begun to send it. */
  upload(place: StepPlace, step: UploadStep): Promise<number>;
  /** Writes to the log of the container. */
  say(place: InContainer, line: Line): Promise<void>;
  /** The first process becomes the container's own command, or exits. Only the first call counts. */
  end(place: InContainer, how: 'command' | number): Promise<void>;
  /** For a running container that was made by `withRunner` or `asSleeper`. */
  http(containerId: string): SendHttp;
}

export interface StepHost {
  /** Whether this host has a static busybox. */
  isUsable(): boolean;
  /** Loads the code at its first use. Throws `InvalidConfig` with what the host lacks. */
  tools(): Promise<StepTools>;
}

/** What the engine knows about the command of an image or a container. */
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
  /** Without its entrypoint. */
  ofContainer(id: string, signal: AbortSignal): Promise<string[]>;
}

/** Under another name of the cell, a stand-in is in no list of the cell's work. */
export const standInOwner = ({
  clusterId,
  cellId,
}: {
  readonly clusterId: string;
  readonly cellId: string;
}) => ({ clusterId, cellId: `${cellId}+http` });
