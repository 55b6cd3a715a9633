/** Schemas for what a host reports about Docker's own volumes and about containers that Skep did not start. */

import { z } from 'zod';
import { applicationLimits } from '../../model/application-names.ts';
import { dockerVolumePatternSchema } from '../../model/docker-volume.ts';
import { cellIdSchema, domainNameSchema } from '../../model/ids.ts';
import { dataDirectorySchema } from '../../model/mount.ts';
import { drawnIdSchema, volumeNameSchema } from '../../model/volume.ts';

const engineIdSchema = z.string().regex(/^[a-z0-9]{12,64}$/, 'must be a container engine ID');

const foreignContainerSchema = z.object({
  name: z.string(),
  /** The container's Swarm service. */
  service: z.string().optional(),
  /** The container's Swarm slot, starting at 1. */
  slot: z.number().int().optional(),
});
export type ForeignContainer = z.infer<typeof foreignContainerSchema>;

export const adoptedSetSchema = z.object({
  id: drawnIdSchema,
  volumeId: drawnIdSchema,
  domain: domainNameSchema,
  name: volumeNameSchema,
});

export const dockerVolumeSchema = z.object({
  name: z.string(),
  /** False if a driver or options determine where its files are stored. */
  isPlain: z.boolean(),
  /** True if the host's settings do not allow Skep to adopt it. */
  isForbidden: z.boolean().optional(),
  /** Omitted if the size was not requested or could not be measured in time. */
  bytes: z.number().optional(),
  /** Running containers outside Skep that mount it. */
  users: z.array(foreignContainerSchema),
  /** A Skep container is ready to start on the volume as soon as those containers stop. */
  isAwaited: z.boolean(),
  /** The data set that it has already been adopted as. */
  set: adoptedSetSchema.optional(),
});
export type DockerVolume = z.infer<typeof dockerVolumeSchema>;

const composeContainerSchema = z.object({
  name: z.string(),
  service: z.string(),
  isRunning: z.boolean(),
  /** The container's writable bind mounts that contain data. */
  directories: z.array(z.object({ source: z.string(), target: z.string() })),
  /** The container paths of its anonymous volumes that contain data. */
  anonymous: z.array(z.string()).optional(),
});
export type ComposeContainer = z.infer<typeof composeContainerSchema>;

export const importedPathSchema = z.object({
  /** `unknown`: the directory has data, but this host has no record of importing it into the volume. */
  state: z.enum(['empty', 'unchanged', 'changed', 'unknown']),
  /** The running containers that can write to the directory. */
  writers: z.array(z.string()),
  /** The running containers outside Skep that mount it, or a path in it, read-only. */
  readers: z.array(z.string()).optional(),
  /** One of the mounted paths that a symbolic link leads out of the directory. */
  link: z.object({ source: z.string(), target: z.string() }).optional(),
});
export type ImportedPath = z.infer<typeof importedPathSchema>;

export const engineSurveySchema = z.object({
  /** The hostname reported by the container engine. */
  hostname: z.string(),
  /** Omitted if the host is not in a Swarm. */
  nodeId: z.string().optional(),
  volumes: z.array(dockerVolumeSchema),
  /** The containers of the requested Compose project. */
  containers: z.array(composeContainerSchema).optional(),
});
export type EngineSurvey = z.infer<typeof engineSurveySchema>;

export const surveySchema = z.object({
  cells: z.array(engineSurveySchema.extend({ cellId: cellIdSchema })),
  silent: z.array(z.object({ cellId: cellIdSchema, why: z.string() })),
});
export type Survey = z.infer<typeof surveySchema>;

export const surveyRequestShape = {
  /** Docker volume names, which can contain templates such as `{{.Task.Slot}}`. */
  volumes: z.array(dockerVolumePatternSchema).max(applicationLimits.volumes),
  /** Also lists the containers of this Compose project. */
  project: domainNameSchema.optional(),
};

export const swarmSecretShape = {
  /** ID of a running Swarm container. */
  container: engineIdSchema,
  /** The secret's Swarm ID. */
  secret: engineIdSchema,
};

export const foreignAskSchema = z.discriminatedUnion('action', [
  z.object({ action: z.literal('survey'), ...surveyRequestShape, isMeasured: z.boolean() }),
  /** Responds with the data set that the Docker volume was adopted as. */
  z.object({ action: z.literal('adopt'), volume: volumeNameSchema, set: adoptedSetSchema }),
  /** Renames an adopted copy's data back into its Docker volume. `ifNeeded`: only if an original could mount it. */
  z.object({ action: z.literal('attach'), set: drawnIdSchema, ifNeeded: z.boolean() }),
  /** Responds with the host paths that contain data. */
  z.object({
    action: z.literal('usedPaths'),
    paths: z.array(dataDirectorySchema).max(applicationLimits.volumes),
  }),
  /** Compares a host directory with its state when it was imported into the set. */
  z.object({
    action: z.literal('importedPath'),
    path: dataDirectorySchema,
    set: drawnIdSchema,
    /** The paths in the directory that services mount. */
    mounted: z.array(z.string()).optional(),
  }),
  z.object({ action: z.literal('secret'), ...swarmSecretShape }),
]);
export type ForeignAsk = z.infer<typeof foreignAskSchema>;
