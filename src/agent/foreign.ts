/** The interface to engine resources that belong to other tools, such as Swarm and Compose. */
import type { ForeignContainer } from '../api/applications/foreign-shapes.ts';

export interface ForeignVolume {
  readonly name: string;
  /** The volume's directory on this host. Undefined if a driver or options determine its location. */
  readonly path: string | undefined;
}

export interface EngineContainer {
  readonly name: string;
  readonly isRunning: boolean;
  /** True if Skep started the container. */
  readonly isManaged: boolean;
  readonly composeService?: string | undefined;
  /** The container's writable mounts. A bind mount has no `volume`. */
  readonly mounts: readonly {
    readonly source: string;
    readonly target: string;
    readonly volume?: string | undefined;
  }[];
}

export interface Foreign {
  /** Without a Compose project, all running containers. Otherwise that project's, including stopped ones. */
  containers(project: string | undefined, signal: AbortSignal): Promise<EngineContainer[]>;
  node(signal: AbortSignal): Promise<{ readonly hostname: string; readonly nodeId?: string | undefined }>;
  volumes(signal: AbortSignal): Promise<ForeignVolume[]>;
  /** Returns the non-Skep containers that mount the volume and have not exited. */
  users(volume: string, signal: AbortSignal): Promise<ForeignContainer[]>;
  /** Removes the container that keeps the engine from pruning an adopted volume. */
  release(volume: string, signal: AbortSignal): Promise<void>;
  /** Reads a Swarm secret from a running container. Cannot read any other file. */
  secret(container: string, secret: string, signal: AbortSignal): Promise<Uint8Array>;
}
