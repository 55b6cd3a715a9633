/** Routes for rolling updates, restarts and rebalancing. */
import { z } from 'zod';
import { definitionNumberSchema, definitionSchema } from '../../model/definition.ts';
import { processGuidSchema } from '../../model/ids.ts';
import { rebalanceMovesMax } from '../../model/rebalance.ts';
import { rolloutAtOnceMax, rolloutIndexesMax, rolloutProblemSchema } from '../../model/rollout.ts';
import { paths } from '../paths.ts';
import { planSchema } from '../status/plan-shapes.ts';
import { updateShape } from './update-shapes.ts';

/** A request's records are written in one transaction, whose size is limited. */
export const restartLrpsMax = 50;

export const rolloutViewSchema = z.object({
  /** `restart`, `update`, `rollback`. There may be more in later releases. */
  kind: z.string(),
  id: z.string(),
  by: z.string(),
  /** When it was requested, in ms since 1970. */
  at: z.number(),
  /** How many instances may be replaced at one time. */
  atOnce: z.number().int(),
  /** Number of instances replaced so far. `of` is the total. */
  done: z.number().int(),
  of: z.number().int(),
  /** Instances that have no container, so there is nothing to replace. */
  skipped: z.number().int(),
  /** Indexes that are being replaced now. */
  turns: z.array(z.number().int()),
  /**
   * `preparing` (running the pre-update command), `replacing`, `canary` (awaiting approval), `watching` (monitoring the
   * new instances), `paused`, `returning` (rolling back) or `ended`.
   */
  phase: z.string().optional(),
  /** The version to roll back to if the update fails. Omitted for a restart. */
  from: definitionNumberSchema.optional(),
  /** The update's target version. Omitted for a restart. */
  to: definitionNumberSchema.optional(),
  /** The task that runs before any instance is replaced. */
  before: z.string().optional(),
  /** Hosts that are fetching the new images while the old instances keep running. */
  preparingOn: z.array(z.string()).optional(),
  /** End of the monitoring period, while new instances are being monitored. */
  until: z.number().optional(),
  /** When it ended. Absent while it is in progress. */
  endedAt: z.number().optional(),
  /** Why the rollout stopped early, is rolling back or is waiting. `code` is machine-readable. */
  problem: rolloutProblemSchema.optional(),
  /** After a failure, which data the new version may have changed, and the ways back. */
  data: z.string().optional(),
});
export type RolloutView = z.infer<typeof rolloutViewSchema>;

export const definitionViewSchema = definitionSchema.extend({
  /** True if this is the service's desired version. */
  isWanted: z.boolean(),
  /** The number of instances running this definition. */
  instances: z.number().int(),
});
export type DefinitionView = z.infer<typeof definitionViewSchema>;

export const rolloutRoutes = {
  /**
   * Starts a rolling update or rollback, which is reverted or paused if it fails. Poll `GET /v1/lrps/:guid` for
   * progress. Fails with `ResourceConflict` during another update, unless `takeOver` is set.
   */
  startUpdate: {
    ...paths.startUpdate,
    params: z.object({ guid: processGuidSchema }),
    body: z.strictObject(updateShape),
    response: z.object({
      revision: z.number(),
      /** The definition that should run now. */
      definition: definitionNumberSchema,
      /** The fields that differ from the previous version. Empty if nothing changed. */
      fields: z.array(z.string()),
      /** ID of the started update. Omitted if there was nothing to replace. */
      id: z.string().optional(),
      /** Replaces `id` for a PostgreSQL upgrade: the volume, and the ID of its job. */
      upgrade: z.object({ domain: z.string(), name: z.string(), job: z.string() }).optional(),
      /** Notes for the user about the update. */
      notes: z.array(z.string()).optional(),
    }),
  },
  /** Pauses, resumes or cancels a service update. */
  steerUpdate: {
    ...paths.steerUpdate,
    params: z.object({ guid: processGuidSchema, order: z.enum(['pause', 'continue', 'abort']) }),
    response: z.object({
      revision: z.number(),
      rollout: rolloutViewSchema,
      notes: z.array(z.string()).optional(),
    }),
  },
  /** Lists a service's recent definitions, newest first. */
  listDefinitions: {
    ...paths.listDefinitions,
    params: z.object({ guid: processGuidSchema }),
    response: z.object({ revision: z.number(), definitions: z.array(definitionViewSchema) }),
  },
  /**
   * Starts a rolling restart of each service in turn. `lrps` entries have a `guid` and optional `indexes`. The
   * restart stops if a new instance crashes or times out. Poll `GET /v1/lrps/:guid` for progress. Fails with
   * `ResourceConflict` if one is already restarting.
   */
  restart: {
    ...paths.restart,
    body: z.strictObject({
      /** Services to restart. Use `indexes` to select specific instances. */
      lrps: z
        .array(
          z.strictObject({
            guid: processGuidSchema,
            indexes: z.array(z.number().int().min(0)).min(1).max(rolloutIndexesMax).optional(),
          }),
        )
        .min(1)
        .max(restartLrpsMax),
      /** How many instances to replace at the same time. */
      atOnce: z.number().int().min(1).max(rolloutAtOnceMax).default(1),
      /** Timeout for each replacement to become ready, in ms. */
      timeoutMs: z.number().int().min(1_000).max(86_400_000).default(300_000),
      /** Discards the files that a Compose service has written outside its mounts. */
      recreate: z.boolean().optional(),
    }),
    response: z.object({
      revision: z.number(),
      restarts: z.array(z.object({ guid: z.string(), id: z.string() })),
      /** Notes for the user, such as data that a new instance may not find. */
      notes: z.array(z.string()).optional(),
    }),
  },
  /** Cancels a restart, leaving the remaining instances untouched. */
  stopRestart: {
    ...paths.stopRestart,
    params: z.object({ guid: processGuidSchema }),
    response: z.object({ revision: z.number(), done: z.number().int(), of: z.number().int() }),
  },
  /** Spreads instances evenly across hosts. Fails with `ResourceConflict` if a rebalance is in progress. */
  rebalance: {
    ...paths.rebalance,
    body: z.strictObject({
      /** Maximum number of instances to move. */
      maxMoves: z.number().int().min(1).max(rebalanceMovesMax).default(100),
    }),
    response: z.object({ revision: z.number(), plan: planSchema }),
  },
  /** Cancels a rebalance. `asked` is the number of planned moves, and `left` is the number unfinished. */
  stopRebalance: {
    ...paths.stopRebalance,
    response: z.object({ revision: z.number(), left: z.number().int(), asked: z.number().int() }),
  },
} as const;
