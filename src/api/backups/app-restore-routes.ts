/** Routes for `skep app restore`, which calls them in this order. All of them also require the `console` role. */

import { z } from 'zod';
import { applicationNameSchema } from '../../model/application.ts';
import { cellIdSchema } from '../../model/ids.ts';
import { rehearsalSchema } from '../../model/rehearsal.ts';
import { backupIdSchema, backupSchema } from '../../model/volume-backup.ts';
import { applicationRoutes } from '../applications/application-routes.ts';
import { applicationPlanSchema } from '../applications/application-shapes.ts';
import { paths } from '../paths.ts';
import { rehearsalPlanSchema } from '../rehearsals/rehearsal-routes.ts';

export const copyNameSchema = applicationNameSchema.max(48, 'must be at most 48 characters');

const params = z.object({ name: applicationNameSchema });
const body = z.strictObject({
  /** A cluster backup. Default: the latest one in which the application was deployed. */
  backup: backupIdSchema.optional(),
  /** Uses the latest backups at or before this time, in ms since 1970. */
  at: z.number().optional(),
  /** Starts an isolated copy with this name, and leaves the application unchanged. */
  as: copyNameSchema.optional(),
  /** The host for the volumes. Default: their current or previous hosts. */
  cell: cellIdSchema.optional(),
});

const appRestorePlanSchema = z.object({
  backup: z.object({ id: z.string(), at: z.number() }),
  revision: z.number(),
  volumes: z.array(
    z.object({ name: z.string(), backup: backupSchema, cellId: z.string(), replacesData: z.boolean() }),
  ),
  /** Images that are loaded from the backup. */
  images: z.array(z.string()),
  warnings: z.array(z.string()),
  /** The deployment plan, when restoring in place. */
  deployment: applicationPlanSchema.optional(),
  /** The plan for the copy, when restoring as a copy. */
  copy: rehearsalPlanSchema.optional(),
});
export type AppRestorePlan = z.infer<typeof appRestorePlanSchema>;

/** The message of the revision that a restore deploys. */
export const restoredMessage = (backup: string): string => `restored from backup ${backup}`;

export const appRestoreRoutes = {
  /** Previews the restore of one application from a cluster backup. */
  planAppRestore: { ...paths.planAppRestore, params, body, response: appRestorePlanSchema },
  /** Loads the application's images, then starts the copy, or a job that restores its volumes and deploys it. */
  restoreAppData: {
    ...paths.restoreAppData,
    params,
    body: body.extend({
      /** The IDs of the volume backups in the plan. */
      volumes: z.array(backupIdSchema).max(10_000),
    }),
    response: z.object({ jobId: z.string().optional(), copy: rehearsalSchema.optional() }),
  },
  /** Deploys the definition and secrets from the backup, without restoring any volumes. */
  deployRestoredApp: {
    ...paths.deployRestoredApp,
    params,
    body: z.strictObject({
      /** The cluster backup in the plan. */
      backup: backupIdSchema,
    }),
    response: applicationRoutes.applyApplication.response,
  },
} as const;
