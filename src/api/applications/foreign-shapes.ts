/** What a cell says about Docker's own volumes, and about the containers that Skep has not started. */

import { z } from 'zod';
import { applicationLimits } from '../../model/application-names.ts';
import { dockerVolumePatternSchema } from '../../model/docker-volume.ts';
import { cellIdSchema, domainNameSchema } from '../../model/ids.ts';
import { dataDirectorySchema } from '../../model/mount.ts';
import { drawnIdSchema, volumeNameSchema } from '../../model/volume.ts';

const engineIdSchema = z.string().regex(/^[a-z0-9]{12,64}$/, 'must be a container engine ID');

const foreignContainerSchema = z.object({
  name: z.string(),
  /** Its Swarm service. */
  service: z.string().optional(),
  /** Its Swarm slot, from 1. */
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
  /** `false`: a driver or options say where its files are. */
  isPlain: z.boolean(),
  /** `true`: the settings of the cell do not let Skep adopt it. */
  isForbidden: z.boolean().optional(),
  /** Absent: nobody asked, or it is too large to measure in time. */
  bytes: z.number().optional(),
  /** The foreign containers that run on it. */
  users: z.array(foreignContainerSchema),
  /** A container of Skep is ready to start on it, and waits only for these. */
  isAwaited: z.boolean(),
  /** The set that it is already. */
  set: adoptedSetSchema.optional(),
});
export type DockerVolume = z.infer<typeof dockerVolumeSchema>;

const composeContainerSchema = z.object({
  name: z.string(),
  service: z.string(),
  isRunning: z.boolean(),
  /** Its writable bind mounts that contain data. */
  directories: z.array(z.object({ source: z.string(), target: z.string() })),
});
export type ComposeContainer = z.infer<typeof composeContainerSchema>;

export const importedPathSchema = z.object({
  /** `unknown`: the directory has data, but this host has no record of importing it into the volume. */
  state: z.enum(['empty', 'unchanged', 'changed', 'unknown']),
  /** The running containers that can write to it. */
  writers: z.array(z.string()),
});
export type ImportedPath = z.infer<typeof importedPathSchema>;

export const engineSurveySchema = z.object({
  /** The name that the engine has for its host. */
  hostname: z.string(),
  /** Absent: it is in no Swarm. */
  nodeId: z.string().optional(),
  volumes: z.array(dockerVolumeSchema),
  /** The containers of the requested Compose project. Hosts before 0.5.0 omit this. */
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
  /** Answers with the set that the Docker volume is afterwards. */
  z.object({ action: z.literal('adopt'), volume: volumeNameSchema, set: adoptedSetSchema }),
  /** Responds with those of the host paths that hold data. */
  z.object({
    action: z.literal('usedPaths'),
    paths: z.array(dataDirectorySchema).max(applicationLimits.volumes),
  }),
  /** Compares a host directory with its state when it was imported into the set. */
  z.object({ action: z.literal('importedPath'), path: dataDirectorySchema, set: drawnIdSchema }),
  z.object({ action: z.literal('secret'), ...swarmSecretShape }),
]);
export type ForeignAsk = z.infer<typeof foreignAskSchema>;
