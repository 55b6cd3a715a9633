/** Endpoints for the record of a migration from Compose, and for handing the application back. */

import { z } from 'zod';
import { applicationNameSchema } from '../../model/application.ts';
import {
  handBackPhaseSchema,
  handedVolumesSchema,
  migrationSchema,
  originalProjectSchema,
} from '../../model/migration.ts';
import { drawnIdSchema } from '../../model/volume.ts';
import { paths } from '../paths.ts';

const params = z.object({ name: applicationNameSchema });

const obstacleSchema = z.object({ text: z.string(), hint: z.string() });
export type HandBackObstacle = z.infer<typeof obstacleSchema>;

export const migrationLeftoversSchema = z.object({
  /** Why the migration cannot be finished yet. */
  obstacle: obstacleSchema.optional(),
  /** The backed-up volumes that the migration copied, and when each copy was complete. */
  copies: z.array(z.object({ volume: z.string(), at: z.number() })),
  /** The host paths that services and schedules mount. */
  mounted: z.array(z.string()),
});
export type MigrationLeftovers = z.infer<typeof migrationLeftoversSchema>;

export const migrationRoutes = {
  /** Records a Compose project's containers before a migration stops them. Repeating it keeps their first state. */
  saveMigration: {
    ...paths.saveMigration,
    params,
    body: z.strictObject({
      ...originalProjectSchema.shape,
      /** Whether any of the containers is running. */
      isRunning: z.boolean(),
    }),
    response: migrationSchema,
  },
  /** Returns the migration record, the images and secrets that changed since, and what prevents a hand-back. */
  getMigration: {
    ...paths.getMigration,
    params,
    response: z.object({
      migration: migrationSchema,
      changes: z.array(z.string()),
      obstacles: z.array(obstacleSchema),
      leftovers: migrationLeftoversSchema.optional(),
    }),
  },
  /** Lets the original containers of an application that is down mount its adopted Docker volumes again. */
  releaseVolumes: {
    ...paths.releaseVolumes,
    params,
    body: z.strictObject({
      /** Whether the original containers are about to restart, so that Compose will have the current data. */
      isRollback: z.boolean(),
    }),
    response: z.object({}),
  },
  /** Records the next phase of a hand-back. Fails unless all of the application's workloads have stopped. */
  advanceHandBack: {
    ...paths.advanceHandBack,
    params,
    body: z.strictObject({
      /** The phase to enter. */
      phase: handBackPhaseSchema,
      /** The attempt to continue. Omit it to begin a new one. */
      id: drawnIdSchema.optional(),
      /** For a new attempt, the application's volumes. */
      volumes: handedVolumesSchema.default([]),
    }),
    response: z.object({ id: drawnIdSchema }),
  },
} as const;
