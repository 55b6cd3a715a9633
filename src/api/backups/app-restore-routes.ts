/** Routes for `skep restore`, which calls them in this order. All but the timeline also require the `console` role. */

import { z } from 'zod';
import { applicationNameSchema } from '../../model/application.ts';
import { cellIdSchema } from '../../model/ids.ts';
import { rehearsalSchema } from '../../model/rehearsal.ts';
import { isPointId } from '../../model/restore-point.ts';
import { routeHostSchema } from '../../model/route.ts';
import { drawnIdSchema } from '../../model/volume.ts';
import { backupSchema } from '../../model/volume-backup.ts';
import { applicationRoutes } from '../applications/application-routes.ts';
import { applicationPlanSchema } from '../applications/application-shapes.ts';
import { paths } from '../paths.ts';
import { rehearsalPlanSchema } from '../rehearsals/rehearsal-routes.ts';
import type { AppPoint } from '../volumes/point-routes.ts';

export const copyNameSchema = applicationNameSchema.max(48, 'must be at most 48 characters');

/** Selects the data that the latest restore replaced. Earlier ones have IDs such as `undo-4f2a91c0`. */
export const latestUndo = 'undo';
export const isUndoId = (id: string): boolean => id.startsWith(latestUndo);

export const restoreIdSchema = z
  .string()
  .regex(/^([0-9a-f]{8,64}|rp-[a-z0-9]{8}|undo(-[a-z0-9]{1,8})?)$/, "must be an ID from 'skep backup ls'");

/** `replaced`: the data and revision that an in-place restore replaced. */
const restoreKindSchema = z.enum(['backup', 'point', 'replaced']);
export type RestoreKind = z.infer<typeof restoreKindSchema>;

export const kindLabels = { backup: 'backup', point: 'restore point', replaced: 'replaced data' } as const;

const timelineRowSchema = z.object({
  kind: restoreKindSchema,
  id: z.string(),
  /** The instant of the data, in ms since 1970. */
  at: z.number(),
  /** Omitted for a backup of the whole cluster. */
  application: z.string().optional(),
  volumes: z.array(z.string()).optional(),
  revision: z.number().optional(),
  bytes: z.number().optional(),
  /** The host that stores a restore point. */
  host: z.string().optional(),
  /** What is damaged or missing. */
  problem: z.string().optional(),
});
export type TimelineRow = z.infer<typeof timelineRowSchema>;

export const pointRow = (
  application: string,
  { id, at, cellId, revision, volumes, lacks, problem }: AppPoint,
): TimelineRow => ({
  kind: 'point',
  id,
  at,
  application,
  volumes: volumes.map(({ name }) => name),
  revision,
  bytes: volumes.reduce((sum, { bytes }) => sum + bytes, 0),
  host: cellId,
  problem: problem ?? (lacks.length === 0 ? undefined : `does not include ${lacks.join(', ')}`),
});

export const stagingRouteSchema = z.strictObject({
  /** The hostname of the copy. */
  host: routeHostSchema.refine((host) => !host.startsWith('*'), 'must be a hostname without a wildcard'),
  /** The SHA-512 crypt hash of its password. A refresh keeps the previous password. */
  hash: z.string().regex(/^\$6\$[\w$./=]{90,120}$/),
  /** Where the route leads. Default: where the application's own routes lead. */
  target: z
    .strictObject({
      /** The service's name in the Compose file. */
      service: z.string().max(63),
      /** The container port. */
      port: z.number().int().min(1).max(65_535),
    })
    .optional(),
});

const params = z.object({ name: applicationNameSchema });
const body = z.strictObject({
  /** An ID from the timeline. Default: the latest cluster backup in which the application was deployed. */
  backup: restoreIdSchema.optional(),
  /** Uses the latest backup or restore point at or before this time, in ms since 1970. */
  at: z.number().optional(),
  /** Starts an isolated copy with this name, and leaves the application unchanged. */
  as: copyNameSchema.optional(),
  /** Makes the copy a staging copy: an application that people can visit with a password. */
  route: stagingRouteSchema.optional(),
  /** The host for the volumes. Default: their current or previous hosts. */
  cell: cellIdSchema.optional(),
});

const appRestorePlanSchema = z.object({
  kind: restoreKindSchema,
  /** The source, whatever its kind. */
  backup: z.object({ id: z.string(), at: z.number() }),
  revision: z.number(),
  volumes: z.array(
    z.object({
      name: z.string(),
      id: z.string(),
      at: z.number(),
      backup: backupSchema.optional(),
      cellId: z.string(),
      replacesData: z.boolean(),
    }),
  ),
  /** Images that are loaded from the backup. */
  images: z.array(z.string()),
  warnings: z.array(z.string()),
  /** The deployment plan, when restoring in place or as a staging copy. */
  deployment: applicationPlanSchema.optional(),
  staging: z.object({ url: z.string().optional(), isRefresh: z.boolean() }).optional(),
  /** The plan for a copy without a route. */
  copy: rehearsalPlanSchema.optional(),
});
export type AppRestorePlan = z.infer<typeof appRestorePlanSchema>;

/** The message of the revision that a restore deploys. */
export function restoredMessage(id: string): string {
  if (isUndoId(id)) return 'a restore was undone';
  return `restored from ${kindLabels[isPointId(id) ? 'point' : 'backup']} ${id}`;
}

export const appRestoreRoutes = {
  /** Lists what can be restored, newest first. Backups are listed only for admins. `unlisted` says what is missing. */
  listRestoreSources: {
    ...paths.listRestoreSources,
    query: z.strictObject({
      /** Default: the cluster's backups, and the latest restore point of each application. */
      application: applicationNameSchema.optional(),
    }),
    response: z.object({ rows: z.array(timelineRowSchema), unlisted: z.array(z.string()) }),
  },
  /** Previews the restore of one application. */
  planAppRestore: { ...paths.planAppRestore, params, body, response: appRestorePlanSchema },
  /** Loads the application's images, then starts the copy, or a job that restores its volumes and deploys it. */
  restoreAppData: {
    ...paths.restoreAppData,
    params,
    body: body.extend({
      /** The IDs of the volumes' sources in the plan. */
      volumes: z.array(drawnIdSchema).max(10_000),
    }),
    response: z.object({ jobId: z.string().optional(), copy: rehearsalSchema.optional() }),
  },
  /** Deploys the definition and secrets from the backup, without restoring any volumes. */
  deployRestoredApp: {
    ...paths.deployRestoredApp,
    params,
    body: z.strictObject({
      /** The source in the plan. */
      backup: restoreIdSchema,
    }),
    response: applicationRoutes.applyApplication.response,
  },
} as const;
