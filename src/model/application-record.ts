/**
 * What the cluster keeps of an application. The record of the application is small and holds all progress, so any leader
 * continues with it. Each revision has a record of its own, which no replica holds.
 */

import { z } from 'zod';
import { applicationNameSchema, applicationShape } from './application.ts';
import { definitionNumberSchema } from './definition.ts';
import { cellIdSchema, processGuidSchema } from './ids.ts';
import { secretKindSchema, secretNameSchema, secretVersionSchema } from './secret.ts';

export const revisionNumberSchema = z.number().int().min(1);

export const revisionSchema = z.object({
  ...applicationShape,
  v: z.literal(1),
  number: revisionNumberSchema,
  /** The version that has the value of each secret and file. The services name versions with the same values. */
  secrets: z.array(
    z.object({
      kind: secretKindSchema,
      name: secretNameSchema,
      version: secretVersionSchema,
      external: z.boolean().optional(),
    }),
  ),
  /** By LRP: the exact image. */
  digests: z.record(z.string(), z.string()),
});
export type Revision = Readonly<z.infer<typeof revisionSchema>>;

export const applyStepSchema = z.object({
  kind: z.enum(['service', 'route']),
  /** The name of the service in the file, or the name of the route. */
  name: z.string(),
  /** `keep`: nothing changes, but it must be healthy. `repeat`: a one-shot service that did not complete runs again. */
  action: z.enum(['create', 'update', 'keep', 'repeat', 'remove']),
  /** `skipped`: it was not touched, because something else failed. */
  state: z.enum(['waiting', 'going', 'done', 'failed', 'skipped']),
  /** `true`: it is removed before anything else happens, because a service needs its port, name or volume. */
  isFirst: z.boolean().optional(),
  /** When it began, in ms since 1970. */
  since: z.number().optional(),
  /** The definition that the LRP is to run. */
  definition: definitionNumberSchema.optional(),
  /** Why it failed or was skipped. */
  text: z.string().optional(),
});
export type Step = Readonly<z.infer<typeof applyStepSchema>>;

/** The last `up`, `rollback` or `down`. */
export const applySchema = z.object({
  /** Drawn at random. */
  id: z.string(),
  kind: z.enum(['up', 'rollback', 'down']),
  at: z.number(),
  by: z.string(),
  /** Services come in the order of their dependencies. */
  steps: z.array(applyStepSchema),
  /** `true`: at the end of `down`, its history and its secrets are deleted. */
  forget: z.boolean().optional(),
  /** `true`: its updates keep no snapshots of the volumes. It is removed at the end. */
  noSnapshot: z.boolean().optional(),
  /** One-shot services that had completed in the backup being restored, and must not run again. */
  completed: z.array(z.object({ guid: processGuidSchema, at: z.number() })).optional(),
  /** Absent: it is in progress. */
  endedAt: z.number().optional(),
});
export type Apply = Readonly<z.infer<typeof applySchema>>;

export const revisionFactsSchema = z.object({
  number: revisionNumberSchema,
  at: z.number(),
  by: z.string(),
  message: z.string(),
  /** The commit of a followed repository that it applies. */
  commit: z.string().optional(),
  /** It returns to this earlier revision. */
  from: revisionNumberSchema.optional(),
  /** What it changed, such as `web: image, env`. It names no values. */
  changes: z.array(z.string()),
  /** It only added, changed or removed configurations for `skep task run`, so rollbacks skip it. */
  isForTasks: z.boolean().optional(),
  /** `overtaken`: another command came before it had ended. Absent: it is in progress. */
  outcome: z.enum(['done', 'failed', 'overtaken']).optional(),
  /** When it had been applied, and with which definition of each service. */
  ran: z
    .object({
      at: z.number(),
      definitions: z.array(z.object({ service: z.string(), number: definitionNumberSchema })),
    })
    .optional(),
  /** Why it failed. */
  text: z.string().optional(),
});
export type RevisionFacts = Readonly<z.infer<typeof revisionFactsSchema>>;

/** A second host that keeps the images of a service without volumes, in case the service's only host fails. */
const spareHostSchema = z.object({
  guid: processGuidSchema,
  generation: definitionNumberSchema,
  host: cellIdSchema,
  isChecked: z.boolean(),
  /** Why that host, or another that could be chosen, cannot start the service. */
  failure: z.string().optional(),
});
export type SpareHost = Readonly<z.infer<typeof spareHostSchema>>;

export const applicationSchema = z.object({
  v: z.literal(1),
  name: applicationNameSchema,
  /** The newest first. */
  history: z.tuple([revisionFactsSchema], revisionFactsSchema),
  /** Its services, with those that are not removed yet. `needs`: the services that this one depends on. */
  services: z.array(z.object({ name: z.string(), guid: processGuidSchema, needs: z.array(z.string()) })),
  /** The names of its routes, with those that are not removed yet. */
  routes: z.array(z.string()),
  /** Its own secrets and files, each with the last revision that names it. */
  secrets: z.array(
    z.object({ kind: secretKindSchema, name: secretNameSchema, revision: revisionNumberSchema }),
  ),
  /** By volume: the digest of its directory when that filled it. */
  filled: z.record(z.string(), z.string()),
  /** The names of the middlewares in its newest revision. */
  middlewares: z.array(z.string()),
  apply: applySchema,
  /** Its newest revision enables failover for the whole application. */
  hasFailover: z.boolean().optional(),
  spareHosts: z.array(spareHostSchema).optional(),
  /** The result of the last failover drill. */
  lastDrill: z
    .object({
      at: z.number(),
      hasPassed: z.boolean(),
      /** Such as `became healthy on host-b in 12 s`, or the cause of the failure. */
      text: z.string(),
      /** The rehearsal that has the full report. */
      rehearsal: z.string(),
    })
    .optional(),
});
export type Application = Readonly<z.infer<typeof applicationSchema>>;
