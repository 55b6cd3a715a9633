/** Routes for applications. */

import { z } from 'zod';
import { applicationNameSchema, applicationSpecSchema } from '../../model/application.ts';
import { applicationLimits } from '../../model/application-names.ts';
import { revisionNumberSchema } from '../../model/application-record.ts';
import { cellIdSchema, processGuidSchema } from '../../model/ids.ts';
import { secretNameSchema } from '../../model/secret.ts';
import { volumeNameSchema } from '../../model/volume.ts';
import { pushQuerySchema } from '../images/image-copies.ts';
import { paths } from '../paths.ts';
import { applicationPlanSchema, applicationRowSchema, applicationViewSchema } from './application-shapes.ts';
import { containerStatesSchema, inspectedProjectSchema } from './compose-projects.ts';
import { surveyRequestShape, surveySchema, swarmSecretShape } from './foreign-shapes.ts';

const params = z.object({ name: applicationNameSchema });
const projectParams = z.object({ id: cellIdSchema, project: applicationNameSchema });

const serviceNames = z.array(z.string().max(63)).max(applicationLimits.services);

const requestShape = {
  /** The desired application configuration. */
  spec: applicationSpecSchema.optional(),
  /** The number of an earlier revision, instead of `spec`. */
  to: revisionNumberSchema.optional(),
  /** Deploys only these services and their dependencies, without removing anything. */
  only: serviceNames.min(1).optional(),
  /** With `only`, leaves the dependencies unchanged too. */
  noDeps: z.boolean().optional(),
  /** Services to leave unchanged even though they are missing from `spec`. */
  keep: serviceNames.optional(),
  /** Resolves image tags again. By default, services keep their pinned images. */
  pull: z.boolean().default(false),
  /** The image digest to pin for each of these services, instead of resolving its tag. */
  digests: z.record(processGuidSchema, z.string().regex(/^sha256:[a-f0-9]{64}$/)).optional(),
  /** Volumes that the client will repopulate from their directories or, when deploying, has just repopulated. */
  refill: z.array(volumeNameSchema).max(applicationLimits.volumes).default([]),
  /** For each new volume, the host whose Docker volume to adopt if several have one. */
  adopt: z.record(volumeNameSchema, cellIdSchema).optional(),
  /** New volumes to start empty, even if matching Docker volumes exist. */
  empty: z.array(volumeNameSchema).max(applicationLimits.volumes).optional(),
  /** The host for the instances that this deployment starts, if they can run there. */
  preferredHost: cellIdSchema.optional(),
  /** Marks a migration from Compose or Swarm, whose replicas may keep sharing their mounts. */
  isMigration: z.boolean().optional(),
  /** Images that will be pushed before the deployment, so the plan does not report them as missing. */
  pendingImages: z.array(z.string().max(1_024)).max(1_000).optional(),
  /** Skips volume snapshots, so data cannot be rolled back. Not available to application users. */
  noSnapshot: z.boolean().optional(),
  /** Allows upgrading PostgreSQL data to its image's major version, which stops the database. */
  upgradePostgres: z.boolean().optional(),
  /** Services whose data the client rolls back before deploying, so the plan does not check their current data. */
  dataRollbacks: z.array(processGuidSchema).max(applicationLimits.services).optional(),
};

/** `id` identifies the deployment in `getApplication`. Omitted if there was nothing to do. */
const begun = z.object({ revision: z.number(), id: z.string().optional() });

export const applicationRoutes = {
  /** Lists applications by name, with their health, versions, addresses and traffic. */
  listApplications: {
    ...paths.listApplications,
    response: z.object({ revision: z.number(), rows: z.array(applicationRowSchema) }),
  },
  /** Returns an application's services, volumes, connections, history and deployment progress. */
  getApplication: { ...paths.getApplication, params, response: applicationViewSchema },
  /** Returns an application's configuration without secret values. Omit `revision` for the running configuration. */
  getApplicationSpec: {
    ...paths.getApplicationSpec,
    params,
    query: z.strictObject({
      /** Defaults to the running configuration. */
      revision: z.coerce.number().int().min(1).optional(),
    }),
    response: z.object({ revision: revisionNumberSchema, spec: applicationSpecSchema }),
  },
  /** Previews `applyApplication`, with the same validation. */
  planApplication: {
    ...paths.planApplication,
    params,
    body: z.strictObject(requestShape),
    response: applicationPlanSchema,
  },
  /**
   * Stores a revision and deploys it in dependency order, superseding any deployment in progress. Fails with
   * `ResourceConflict` if the application has changed since the plan.
   */
  applyApplication: {
    ...paths.applyApplication,
    params,
    body: z.strictObject({
      ...requestShape,
      /** The value returned with the plan. */
      basis: z.string().max(64),
      /** A note for the history. */
      message: z.string().max(1_024).default(''),
    }),
    response: begun,
  },
  /**
   * Removes the routes, then the services in reverse dependency order. Volumes are kept. `forget` also deletes
   * history and secrets.
   */
  removeApplication: {
    ...paths.removeApplication,
    params,
    query: z.strictObject({
      /** Also deletes the application's history and secrets. */
      forget: z.stringbool().default(false),
    }),
    response: begun,
  },
  /** Queries each host for its Swarm node, the given Docker volumes and the containers using them. */
  surveyEngines: { ...paths.surveyEngines, body: z.strictObject(surveyRequestShape), response: surveySchema },
  /** Has a host pull the images and check the bind mounts that a deployment needs. Checks its ports on the other hosts. */
  prepareApplication: {
    ...paths.prepareApplication,
    params,
    body: z.strictObject({
      ...requestShape,
      /** The host to prepare. */
      preferredHost: cellIdSchema,
    }),
    response: z.object({}),
  },
  /** Returns the containers of a Compose project, including their environment. Also requires the console role. */
  inspectComposeProject: {
    ...paths.inspectComposeProject,
    params: projectParams,
    response: inspectedProjectSchema,
  },
  /** Stops or starts containers of a Compose project, and sets their restart policies. Also requires the console role. */
  setComposeContainers: {
    ...paths.setComposeContainers,
    params: projectParams,
    body: z.strictObject({
      /** The containers to change, all at the same time. */
      containers: containerStatesSchema,
    }),
    response: z.object({}),
  },
  /** Pushes an image that a Compose project uses to the cluster. Also requires the console role. */
  pushComposeImage: {
    ...paths.pushComposeImage,
    params: projectParams,
    body: z.strictObject({
      /** The image's ID on the host. */
      imageId: z.string().regex(/^(sha256:)?[a-f0-9]{64}$/),
      /** The name to push it under. */
      image: pushQuerySchema.shape.image,
    }),
    response: z.object({}),
  },
  /** Imports a secret from a running Swarm container. The value never leaves the cluster. */
  importSecret: {
    ...paths.importSecret,
    params: z.object({ name: secretNameSchema }),
    body: z.strictObject({
      /** The container's host. */
      cellId: cellIdSchema,
      ...swarmSecretShape,
    }),
    response: z.object({ revision: z.number(), version: z.number() }),
  },
} as const;
