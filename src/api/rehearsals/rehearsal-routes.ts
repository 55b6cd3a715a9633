/** Routes for rehearsals of applications, and for drills of backups. */

import { z } from 'zod';
import { applicationNameSchema } from '../../model/application.ts';
import { domainNameSchema } from '../../model/ids.ts';
import { dataSourceSchema, rehearsalLimits, rehearsalSchema } from '../../model/rehearsal.ts';
import { backupSettingsSchema } from '../../model/volume-backup.ts';
import { applicationRoutes } from '../applications/application-routes.ts';
import { paths } from '../paths.ts';
import { volumeParams } from '../volumes/volume-routes.ts';

const params = z.object({ name: applicationNameSchema });
const oneParams = z.object({ name: domainNameSchema, id: domainNameSchema });
const pauseLimitMs = backupSettingsSchema.shape.pauseLimitMs.optional();

const body = applicationRoutes.planApplication.body.omit({ noSnapshot: true }).extend({
  /** The rehearsal fails rather than pause the real containers for longer. Default: 15 s. */
  pauseLimitMs,
  /** For how long the copy stays after the result, in ms. Absent: it is removed at once. */
  keepMs: z.number().int().min(1_000).max(rehearsalLimits.keepMaxMs).optional(),
});

export const rehearsalPlanSchema = z.object({
  application: z.string(),
  services: z.array(z.object({ name: z.string(), image: z.string(), instances: z.number().int() })),
  /** Without `from`, a volume starts empty. */
  volumes: z.array(z.object({ name: z.string(), from: dataSourceSchema.optional() })),
  /** What the copies take on each cell at first. A snapshot takes nothing until it is written. */
  room: z.array(z.object({ cellId: z.string(), neededBytes: z.number(), freeBytes: z.number() })),
  /** The real LRPs that are paused while their volumes are copied. */
  pauses: z.array(z.string()),
  pauseLimitMs: z.number(),
  /** The longest pause of the last rehearsal of this application. */
  lastPauseMs: z.number().optional(),
  /** Where the copy differs from the real thing. */
  notes: z.array(z.string()),
});
export type RehearsalPlan = z.infer<typeof rehearsalPlanSchema>;

export const rehearsalRoutes = {
  /** What `startRehearsal` would copy, run and pause. `InsufficientResources` when the copy does not fit. */
  planRehearsal: { ...paths.planRehearsal, params, body, response: rehearsalPlanSchema },
  /** Begins to run the request under another name, on copies of the volumes. The leader ends it, and removes the copy. */
  startRehearsal: { ...paths.startRehearsal, params, body, response: rehearsalSchema },
  /** Rehearsals and drills, the newest first. */
  listRehearsals: {
    ...paths.listRehearsals,
    query: z.strictObject({
      /** Only those of this application. */
      domain: domainNameSchema.optional(),
    }),
    response: z.object({ revision: z.number(), rows: z.array(rehearsalSchema) }),
  },
  /** One rehearsal or drill with its report. `id` is its name. */
  getRehearsal: { ...paths.getRehearsal, params: oneParams, response: rehearsalSchema },
  /** Cancels a rehearsal, or removes a copy that was kept. The report stays. */
  endRehearsal: { ...paths.endRehearsal, params: oneParams, response: rehearsalSchema },
  /** What `startDrill` would restore, run and pause. */
  planDrill: { ...paths.planDrill, params: volumeParams, response: rehearsalPlanSchema },
  /** Begins a rehearsal of the services of a volume on its newest backup. */
  startDrill: { ...paths.startDrill, params: volumeParams, response: rehearsalSchema },
  /** Sets when drills begin by themselves. It changes no setting of the backups. */
  setDrill: {
    ...paths.setDrill,
    params: volumeParams,
    body: z.strictObject({
      schedule: backupSettingsSchema.shape.schedule,
      timeZone: backupSettingsSchema.shape.timeZone.optional(),
    }),
    response: z.object({ nextAt: z.number().optional() }),
  },
} as const;
