/** The interface to what the container engine of this host holds for others, such as Swarm and Compose. */
import type { ForeignContainer } from '../api/applications/foreign-shapes.ts';

export interface ForeignVolume {
  readonly name: string;
  /** Its directory on this host. Undefined: a driver or options say where its files are. */
  readonly path: string | undefined;
}

export interface EngineContainer {
  readonly name: string;
  readonly isRunning: boolean;
  /** Skep started it. */
  readonly isManaged: boolean;
  readonly composeService?: string | undefined;
  /** Only the writable ones. A bind mount has no `volume`. */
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
  /** The containers that mount the volume, have not ended, and do not belong to Skep. */
  users(volume: string, signal: AbortSignal): Promise<ForeignContainer[]>;
  /** Removes the container that keeps the engine from pruning an adopted volume. */
  release(volume: string, signal: AbortSignal): Promise<void>;
  /** The value of a secret that Swarm has given to a running container. It reads no other file. */
  secret(container: string, secret: string, signal: AbortSignal): Promise<Uint8Array>;
}
