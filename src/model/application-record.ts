/**
 * The stored state of an application. The application record is small and tracks all progress, so any leader can resume
 * from it. Each revision has its own record, which replicas do not cache.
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
  /** The version holding the value of each secret and file. Services refer to versions with the same values. */
  secrets: z.array(
    z.object({
      kind: secretKindSchema,
      name: secretNameSchema,
      version: secretVersionSchema,
      external: z.boolean().optional(),
    }),
  ),
  /** Image digest of each service. */
  digests: z.record(z.string(), z.string()),
});
export type Revision = Readonly<z.infer<typeof revisionSchema>>;

export const applyStepSchema = z.object({
  kind: z.enum(['service', 'route']),
  /** The name of the service in the file, or the name of the route. */
  name: z.string(),
  /** `keep`: unchanged, but must be healthy. `repeat`: reruns a one-shot service that did not complete. */
  action: z.enum(['create', 'update', 'keep', 'repeat', 'remove']),
  /** `skipped` means that it was not attempted because another step failed. */
  state: z.enum(['waiting', 'going', 'done', 'failed', 'skipped']),
  /** Whether it is removed before all other steps, because a service needs its port, name or volume. */
  isFirst: z.boolean().optional(),
  /** When the step started, in ms since 1970. */
  since: z.number().optional(),
  /** The definition that the service should run. */
  definition: definitionNumberSchema.optional(),
  /** Why the step failed or was skipped. */
  text: z.string().optional(),
});
export type Step = Readonly<z.infer<typeof applyStepSchema>>;

/** The last `up`, `rollback` or `down`. */
export const applySchema = z.object({
  /** Random ID. */
  id: z.string(),
  kind: z.enum(['up', 'rollback', 'down']),
  at: z.number(),
  by: z.string(),
  /** Services are listed in dependency order. */
  steps: z.array(applyStepSchema),
  /** Whether to delete the application's history and secrets when `down` finishes. */
  forget: z.boolean().optional(),
  /** Whether updates skip volume snapshots. Cleared when the operation ends. */
  noSnapshot: z.boolean().optional(),
  /** Whether updates may upgrade PostgreSQL data. Cleared when the operation ends. */
  upgradePostgres: z.boolean().optional(),
  /** The host for new instances, if they can run there. Cleared when the operation ends. */
  preferredHost: cellIdSchema.optional(),
  /** One-shot services that had completed in the backup being restored, and must not run again. */
  completed: z.array(z.object({ guid: processGuidSchema, at: z.number() })).optional(),
  /** Schedules that were paused in the backup being restored, and are created paused. */
  pausedSchedules: z.array(z.string()).optional(),
  /** Omitted while in progress. */
  endedAt: z.number().optional(),
});
export type Apply = Readonly<z.infer<typeof applySchema>>;

export const revisionFactsSchema = z.object({
  number: revisionNumberSchema,
  at: z.number(),
  by: z.string(),
  message: z.string(),
  /** The commit, if it was deployed from Git. */
  commit: z.string().optional(),
  /** The earlier revision that it rolls back to. */
  from: revisionNumberSchema.optional(),
  /** Summary of changes, such as `web: image, env`. Never includes values. */
  changes: z.array(z.string()),
  /** True if the revision only added, changed or removed configurations for `skep task run`. Rollbacks skip it. */
  isForTasks: z.boolean().optional(),
  /** `overtaken` means that another command superseded it. Omitted while in progress. */
  outcome: z.enum(['done', 'failed', 'overtaken']).optional(),
  /** When the deployment finished, and the definition that each service ran. */
  ran: z
    .object({
      at: z.number(),
      definitions: z.array(z.object({ service: z.string(), number: definitionNumberSchema })),
    })
    .optional(),
  /** Why the deployment failed. */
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

/** Marks an application as an isolated copy of another. It applies to every deployment. */
const stagingSchema = z.object({
  /** The application that it was restored from. */
  of: applicationNameSchema,
  /** The only hostname that reaches the copy. */
  host: z.string(),
  /** The hash of the route's password. The user is named after the copy. */
  hash: z.string(),
  /** Where the route leads. If omitted, it mirrors the application's own HTTP routes. */
  target: z.object({ service: z.string(), port: z.number().int() }).optional(),
});
export type Staging = Readonly<z.infer<typeof stagingSchema>>;

/** What an in-place restore replaced, which is enough to undo it. */
const replacedSchema = z.object({
  id: z.string(),
  at: z.number(),
  revision: revisionNumberSchema,
  /** The IDs of the volumes' old copies. */
  sets: z.array(z.string()),
  completed: applySchema.shape.completed,
});
export type Replaced = Readonly<z.infer<typeof replacedSchema>>;

export const applicationSchema = z.object({
  v: z.literal(1),
  name: applicationNameSchema,
  /** The application's revisions, newest first. */
  history: z.tuple([revisionFactsSchema], revisionFactsSchema),
  /** Services, including those pending removal. `needs` lists each service's dependencies. */
  services: z.array(
    z.object({
      name: z.string(),
      guid: processGuidSchema,
      needs: z.array(z.string()),
      /** Set for a worker. While it has one instance, that instance stops before its replacement starts. */
      runsAlone: z.boolean().optional(),
    }),
  ),
  /** Route names, including those pending removal. */
  routes: z.array(z.string()),
  /** The application's own secrets and files, each with the last revision that uses it. */
  secrets: z.array(
    z.object({ kind: secretKindSchema, name: secretNameSchema, revision: revisionNumberSchema }),
  ),
  /** Digest of the directory that each volume was populated from. */
  filled: z.record(z.string(), z.string()),
  /** The names of the middlewares in its newest revision. */
  middlewares: z.array(z.string()),
  apply: applySchema,
  /** Whether the latest revision enables failover for the whole application. */
  hasFailover: z.boolean().optional(),
  /** The setting of the latest revision. */
  restorePoints: applicationShape.restorePoints,
  spareHosts: z.array(spareHostSchema).optional(),
  staging: stagingSchema.optional(),
  /** Newest first. */
  replaced: z.array(replacedSchema).optional(),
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
