/** The interface to engine resources that belong to other tools, such as Swarm and Compose. */

import type {
  ContainerState,
  InspectedContainer,
  InspectedImage,
} from '../api/applications/compose-projects.ts';
import type { Layer } from '../api/applications/container-data.ts';
import type { ForeignContainer } from '../api/applications/foreign-shapes.ts';
import type { WritableMount } from './core/container.ts';

export interface ForeignVolume {
  readonly name: string;
  /** The volume's directory on this host. Undefined if a driver or options determine its location. */
  readonly path: string | undefined;
}

export interface EngineContainer {
  readonly id: string;
  readonly name: string;
  readonly isRunning: boolean;
  readonly isPaused?: boolean;
  /** True if Skep started the container. */
  readonly isManaged: boolean;
  /** Set only for containers that `docker compose up` created. */
  readonly composeProject?: string | undefined;
  readonly composeService?: string | undefined;
  readonly composeDirectory?: string | undefined;
  /** Set only for a Swarm task: its stack, or its service if it belongs to none. */
  readonly swarmStack?: string | undefined;
  /** The container's writable mounts. */
  readonly mounts: readonly WritableMount[];
  readonly readOnlyMounts: readonly WritableMount[];
}

export interface Foreign {
  /** Includes stopped containers. */
  allContainers(signal: AbortSignal): Promise<EngineContainer[]>;
  /** Returns undefined if the container no longer exists. */
  inspect(id: string, signal: AbortSignal): Promise<InspectedContainer | undefined>;
  inspectImage(id: string, signal: AbortSignal): Promise<InspectedImage | undefined>;
  layer(id: string, signal: AbortSignal): Layer;
  /** Streams the contents of a directory in a container as a tar archive. */
  readDirectory(id: string, path: string, signal: AbortSignal): Promise<AsyncIterable<Uint8Array>>;
  /** Sets a container's restart policy, and then starts it or waits for it to stop. */
  setState(state: ContainerState, signal: AbortSignal): Promise<void>;
  /** Suspends a container so that it can only be killed. Even `docker stop` then causes no graceful shutdown. */
  freeze(id: string, signal: AbortSignal): Promise<void>;
  /** Calls `onChange` whenever a Compose container starts, resumes or exits. Settles when the connection ends. */
  watchCompose(onChange: () => void, signal: AbortSignal): Promise<void>;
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
