/** Routes for application rehearsals and backup drills. */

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

const body = applicationRoutes.planApplication.body.omit({ noSnapshot: true, dataRollbacks: true }).extend({
  /** Maximum pause for live containers before the rehearsal fails. Default: 15 s. */
  pauseLimitMs,
  /** How long to keep the test copy, in ms. By default, it is removed immediately. */
  keepMs: z.number().int().min(1_000).max(rehearsalLimits.keepMaxMs).optional(),
});

const drillBody = body.pick({ pauseLimitMs: true });

export const rehearsalPlanSchema = z.object({
  application: z.string(),
  services: z.array(z.object({ name: z.string(), image: z.string(), instances: z.number().int() })),
  /** Without `from`, a volume starts empty. */
  volumes: z.array(z.object({ name: z.string(), from: dataSourceSchema.optional() })),
  /** Initial disk space needed on each host. A snapshot uses none until it is written to. */
  room: z.array(z.object({ cellId: z.string(), neededBytes: z.number(), freeBytes: z.number() })),
  /** The live services that are paused while their volumes are copied. */
  pauses: z.array(z.string()),
  pauseLimitMs: z.number(),
  /** The longest pause of the last rehearsal of this application. */
  lastPauseMs: z.number().optional(),
  /** How the copy differs from the live application. */
  notes: z.array(z.string()),
});
export type RehearsalPlan = z.infer<typeof rehearsalPlanSchema>;

export const rehearsalRoutes = {
  /**
   * Previews what `startRehearsal` would copy, run and pause. Fails with `InsufficientResources` if there is no
   * capacity.
   */
  planRehearsal: { ...paths.planRehearsal, params, body, response: rehearsalPlanSchema },
  /** Starts a test deployment under another name, on copies of the volumes. It is cleaned up automatically. */
  startRehearsal: { ...paths.startRehearsal, params, body, response: rehearsalSchema },
  /** Lists rehearsals and drills, newest first. */
  listRehearsals: {
    ...paths.listRehearsals,
    query: z.strictObject({
      /** Filters by application. */
      domain: domainNameSchema.optional(),
    }),
    response: z.object({ revision: z.number(), rows: z.array(rehearsalSchema) }),
  },
  /** Returns a rehearsal or drill and its report. `id` is its name. */
  getRehearsal: { ...paths.getRehearsal, params: oneParams, response: rehearsalSchema },
  /** Cancels a rehearsal or removes its test copy. The report is kept. */
  endRehearsal: { ...paths.endRehearsal, params: oneParams, response: rehearsalSchema },
  /** Previews what `startDrill` would restore, run and pause. */
  planDrill: { ...paths.planDrill, params: volumeParams, response: rehearsalPlanSchema },
  /** Tests a volume's latest backup by running a copy of its services on it. */
  startDrill: { ...paths.startDrill, params: volumeParams, response: rehearsalSchema },
  /** Previews what `startFailoverDrill` would copy, run and pause. */
  planFailoverDrill: { ...paths.planFailoverDrill, params, body: drillBody, response: rehearsalPlanSchema },
  /** Tests an application's failover by running it on clones of its standby copies. */
  startFailoverDrill: { ...paths.startFailoverDrill, params, body: drillBody, response: rehearsalSchema },
  /** Sets the restore drill schedule, without changing any backup settings. */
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
