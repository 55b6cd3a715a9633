/** Schemas for the Docker Compose projects on a host, which `skep up --take-over` reads and stops through the agent. */

import { z } from 'zod';
import { domainNameSchema } from '../../model/ids.ts';

export const composeProjectSchema = z.object({
  name: z.string(),
  /** The directory in which Compose was run. */
  directory: z.string().optional(),
  /** The number of containers, including stopped ones. */
  containers: z.number().int(),
  running: z.number().int(),
});
export type ComposeProject = z.infer<typeof composeProjectSchema>;

export const composeProjectText = ({ name, running, containers }: ComposeProject): string =>
  `${name} (${running}/${containers} running)`;

const strings = z.array(z.string()).nullish();

const configSchema = z.object({
  Image: z.string().optional(),
  User: z.string().optional(),
  WorkingDir: z.string().optional(),
  Env: strings,
  Cmd: strings,
  // Podman 4 reports a string.
  Entrypoint: strings.catch(undefined),
  Labels: z.record(z.string(), z.string()).nullish(),
  Volumes: z.record(z.string(), z.object({})).nullish(),
  ExposedPorts: z.record(z.string(), z.object({})).nullish(),
  Healthcheck: z.object({ Test: strings }).optional(),
});

const bindingSchema = z.object({ HostIp: z.string().optional(), HostPort: z.string().optional() });

/** The parts of `docker inspect` that a migration needs. */
export const inspectedContainerSchema = z.object({
  Id: z.string(),
  Name: z.string(),
  Image: z.string(),
  State: z.object({
    Running: z.boolean(),
    FinishedAt: z.string().optional(),
    Health: z.object({ Status: z.string() }).nullish(),
  }),
  Config: configSchema,
  HostConfig: z.object({
    NetworkMode: z.string().optional(),
    PortBindings: z.record(z.string(), z.array(bindingSchema).nullable()).nullish(),
    RestartPolicy: z.object({ Name: z.string(), MaximumRetryCount: z.number() }).partial().optional(),
    AutoRemove: z.boolean().optional(),
    Privileged: z.boolean().optional(),
    ReadonlyRootfs: z.boolean().optional(),
    Memory: z.number().optional(),
    NanoCpus: z.number().optional(),
  }),
  Mounts: z
    .array(
      z.object({
        Type: z.string(),
        Name: z.string().optional(),
        Source: z.string().optional(),
        Destination: z.string(),
        RW: z.boolean().optional(),
      }),
    )
    .nullish(),
  NetworkSettings: z
    .object({
      Networks: z.record(z.string(), z.object({})).nullish(),
      Ports: z.record(z.string(), z.array(bindingSchema).nullable()).nullish(),
    })
    .optional(),
});
export type InspectedContainer = z.infer<typeof inspectedContainerSchema>;

export const inspectedImageSchema = z.object({ RepoDigests: strings, Config: configSchema.nullish() });
export type InspectedImage = z.infer<typeof inspectedImageSchema>;

const mountSourceSchema = z.object({
  kind: z.enum(['directory', 'empty-directory', 'file', 'other']),
  /** The SHA-256 hash of a file that is small enough to upload with an application. */
  hash: z.string().optional(),
  /** The path without links, if it has any. */
  resolved: z.string().optional(),
  /** A mount point at or below the path. */
  mountPoint: z.string().optional(),
});
export type MountSource = z.infer<typeof mountSourceSchema>;

/** A directory in which a container has written data outside its mounts. */
const containerDataSchema = z.object({
  path: z.string(),
  /** The size of the files that the container has written. */
  bytes: z.number(),
  /** True if only some of the files were measured. */
  isPartial: z.boolean(),
  /** The largest file that was measured. */
  largest: z.string().optional(),
  /** True if the directory contains neither files from the image nor a mounted directory. */
  isSeparate: z.boolean(),
});
export type ContainerData = z.infer<typeof containerDataSchema>;

export const inspectedProjectSchema = z.object({
  containers: z.array(inspectedContainerSchema),
  /** The host's other containers, with only their names, images, ports, networks and Compose labels. */
  neighbours: z.array(inspectedContainerSchema),
  /** The containers' images, by ID. */
  images: z.record(z.string(), inspectedImageSchema),
  /** The sources of the containers' bind mounts and volumes, by path. */
  sources: z.record(z.string(), mountSourceSchema),
  /** Whether the host has an IPv6 address that other machines could connect to. */
  hasIpv6: z.boolean().optional(),
  /**
   * Each container's data outside its mounts, or the reason it could not be checked, by container ID. Includes the
   * running tasks of a Swarm stack with the project's name.
   */
  data: z
    .record(
      z.string(),
      z.object({ directories: z.array(containerDataSchema), failure: z.string().optional() }),
    )
    .optional(),
});
export type InspectedProject = z.infer<typeof inspectedProjectSchema>;

const containerStateSchema = z.object({
  /** The container's ID. */
  id: z.string().regex(/^[a-f0-9]{64}$/, 'must be a container ID'),
  /** Whether to start or stop it. */
  shouldRun: z.boolean(),
  /** Its new restart policy. */
  restart: z.string().max(32),
  /** The retry limit of the `on-failure` policy. */
  maxRetries: z.number().int().min(0),
});
export type ContainerState = z.infer<typeof containerStateSchema>;
export const containerStatesSchema = z.array(containerStateSchema).min(1).max(256);

export const composeAskSchema = z.discriminatedUnion('action', [
  z.object({ action: z.literal('list') }),
  z.object({ action: z.literal('inspect'), project: domainNameSchema, findsData: z.boolean().optional() }),
  z.object({ action: z.literal('set'), project: domainNameSchema, containers: containerStatesSchema }),
]);
export type ComposeAsk = z.infer<typeof composeAskSchema>;

/** Generous, because the engine compares each container's files with its image. */
export const projectInspectionMs = 600_000;

/** Generous, because the engine kills a container after its own stop timeout. */
export const containerStopMs = 900_000;

/** The status of a project's import once it has made the live passes that the client has requested so far. */
export const caughtUpText = (requests: number): string => `finished pass ${requests}`;

export const isAnonymousVolume = (name: string): boolean => /^[a-f0-9]{64}$/.test(name);

/** An image that Compose has built passes its project's labels on to every container, including those of `docker run`. */
export const hasInheritedComposeLabels = (
  labels: Readonly<Record<string, string | undefined>> | null | undefined,
): boolean =>
  labels?.['com.docker.compose.version'] !== undefined && labels['com.docker.compose.oneoff'] === undefined;

/** Converts the name of a project or stack to a valid application name. */
export const applicationOf = (name: string): string =>
  name
    .toLowerCase()
    .replace(/[^a-z\d_-]/g, '-')
    .replace(/^[_-]+/, '')
    .slice(0, 63) || 'app';
