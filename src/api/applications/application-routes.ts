/** Routes for applications. */

import { z } from 'zod';
import { applicationNameSchema, applicationSpecSchema } from '../../model/application.ts';
import { applicationLimits } from '../../model/application-names.ts';
import { revisionNumberSchema } from '../../model/application-record.ts';
import { cellIdSchema } from '../../model/ids.ts';
import { secretNameSchema } from '../../model/secret.ts';
import { volumeNameSchema } from '../../model/volume.ts';
import { paths } from '../paths.ts';
import { applicationPlanSchema, applicationRowSchema, applicationViewSchema } from './application-shapes.ts';
import { surveyRequestShape, surveySchema, swarmSecretShape } from './foreign-shapes.ts';

const params = z.object({ name: applicationNameSchema });

const serviceNames = z.array(z.string().max(63)).max(applicationLimits.services);

const requestShape = {
  /** What is to run. */
  spec: applicationSpecSchema.optional(),
  /** The number of an earlier revision, instead of `spec`. */
  to: revisionNumberSchema.optional(),
  /** Changes only these services of `spec` and those that they depend on, and removes nothing. */
  only: serviceNames.min(1).optional(),
  /** Services that stay as they run, although `spec` lacks them. */
  keep: serviceNames.optional(),
  /** `true`: ask the registries what each image's name means now. Otherwise a service keeps its exact image. */
  pull: z.boolean().default(false),
  /** Volumes whose data the client replaces by their directories. In an apply: those that it has just filled. */
  refill: z.array(volumeNameSchema).max(applicationLimits.volumes).default([]),
  /** By new volume: the cell whose Docker volume it gets, where several have one. */
  adopt: z.record(volumeNameSchema, cellIdSchema).optional(),
  /** New volumes that begin empty, whatever Docker volumes the cells have. */
  empty: z.array(volumeNameSchema).max(applicationLimits.volumes).optional(),
  /** `true`: the updates keep no snapshots of the volumes, so their data cannot be rolled back. Not for a user of one application. */
  noSnapshot: z.boolean().optional(),
};

/** `id` names the apply in `getApplication`. Absent: there was nothing to do. */
const begun = z.object({ revision: z.number(), id: z.string().optional() });

export const applicationRoutes = {
  /** Applications by name, with health, versions, addresses and requests. */
  listApplications: {
    ...paths.listApplications,
    response: z.object({ revision: z.number(), rows: z.array(applicationRowSchema) }),
  },
  /** One application, with services, volumes, connections, history and the progress of the last apply. */
  getApplication: { ...paths.getApplication, params, response: applicationViewSchema },
  /** An application as a client would send it, without the values of secrets. Without `revision`: as it runs now. */
  getApplicationSpec: {
    ...paths.getApplicationSpec,
    params,
    query: z.strictObject({
      /** Absent: as it runs now. */
      revision: z.coerce.number().int().min(1).optional(),
    }),
    response: z.object({ revision: revisionNumberSchema, spec: applicationSpecSchema }),
  },
  /** What `applyApplication` would change. What that would refuse is refused here too. */
  planApplication: {
    ...paths.planApplication,
    params,
    body: z.strictObject(requestShape),
    response: applicationPlanSchema,
  },
  /**
   * Stores a new revision. The cluster then changes the services in the order of their dependencies. It takes over from
   * an apply in progress. `ResourceConflict` when the application has changed since the plan.
   */
  applyApplication: {
    ...paths.applyApplication,
    params,
    body: z.strictObject({
      ...requestShape,
      /** From the plan. */
      basis: z.string().max(64),
      /** A note for the history. */
      message: z.string().max(1_024).default(''),
    }),
    response: begun,
  },
  /** Removes the routes, then the services in reverse order. Volumes stay. `forget` also deletes history and secrets. */
  removeApplication: {
    ...paths.removeApplication,
    params,
    query: z.strictObject({
      /** `true`: also delete its history and its secrets. */
      forget: z.stringbool().default(false),
    }),
    response: begun,
  },
  /** Asks every cell for its Swarm node, for these Docker volumes, and for the containers that run on them. */
  surveyEngines: { ...paths.surveyEngines, body: z.strictObject(surveyRequestShape), response: surveySchema },
  /** Makes a new secret from one that Swarm has given to a running container. The value stays in the cluster. */
  importSecret: {
    ...paths.importSecret,
    params: z.object({ name: secretNameSchema }),
    body: z.strictObject({
      /** The cell of the container. */
      cellId: cellIdSchema,
      ...swarmSecretShape,
    }),
    response: z.object({ revision: z.number(), version: z.number() }),
  },
} as const;
