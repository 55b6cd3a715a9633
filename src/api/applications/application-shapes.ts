/** Response schemas for applications. Responses never include secret values. */

import { z } from 'zod';
import { actualLrpSchema } from '../../model/actual-lrp.ts';
import { applySchema, applyStepSchema, revisionFactsSchema } from '../../model/application-record.ts';
import { cellIdSchema, processGuidSchema } from '../../model/ids.ts';
import { secretKindSchema } from '../../model/secret.ts';
import { failoverVerdictSchema } from '../failover/verdict.ts';
import { followViewSchema } from '../gitops/follow-shapes.ts';
import { differenceSchema, planSchema } from '../status/plan-shapes.ts';
import { dockerVolumeSchema } from './foreign-shapes.ts';

const healthShape = {
  /** `idle` if nothing is meant to be running. */
  health: z.enum(['ok', 'idle', 'warn', 'bad']),
  /** Describes any problem or operation in progress. Empty otherwise. */
  why: z.string(),
  wanted: z.number().int(),
  ready: z.number().int(),
  /** Instances of one-shot services that have exited with status 0. */
  completed: z.number().int(),
};

export const applicationRowSchema = z.object({
  name: z.string(),
  ...healthShape,
  /** `failed`: the last `up` or `rollback` failed. */
  state: z.enum(['up', 'changing', 'failed', 'stopping', 'down']),
  /** Set if no service has instances left to run, as after `skep stop`. */
  isStopped: z.boolean().optional(),
  revision: z.number().int(),
  /** Time of the last change, in ms since 1970. */
  at: z.number(),
  by: z.string(),
  /** The image of each service. */
  versions: z.array(z.object({ service: z.string(), image: z.string() })),
  /** Each service with its full name, the hosts of its first 100 instances, and its sidecars. */
  members: z.array(
    z.object({
      service: z.string(),
      guid: z.string(),
      cells: z.array(z.string()),
      sidecars: z.array(z.string()),
    }),
  ),
  /** The names of its routes, and its published ports such as `:8080`. */
  addresses: z.array(z.string()),
  /** Requests and errors per second across all its routes. Omitted if it has no routes or no data is available. */
  traffic: z.object({ rate: z.number(), errorRate: z.number() }).optional(),
  /** The names of the middlewares that it defines. */
  middlewares: z.array(z.string()),
  /** Whether it survives the loss of any one host. Absent if it has no services to run. */
  failover: failoverVerdictSchema.optional(),
  /** For a staging copy, the application that it was restored from. */
  copyOf: z.string().optional(),
  /** Recovery status after a host failure. */
  outage: z.string().optional(),
  /** Omitted unless the application is deployed from a Git repository. */
  follow: followViewSchema.optional(),
});
export type ApplicationRow = z.infer<typeof applicationRowSchema>;

const serviceViewSchema = z.object({
  name: z.string(),
  guid: processGuidSchema,
  ...healthShape,
  /** Omitted, along with `definition`, if the service does not currently exist. */
  image: z.string().optional(),
  definition: z.number().int().optional(),
  /** The first 100 instances. */
  instances: z.array(
    actualLrpSchema.pick({ index: true, state: true, presence: true, cellId: true, routable: true }),
  ),
  /** The volumes that it mounts. */
  volumes: z.array(z.string()),
  /**
   * Sidecar volumes also appear in the service's `volumes`. `ended` counts the instances in which the sidecar exited
   * with status 0.
   */
  sidecars: z
    .array(
      z.object({
        name: z.string(),
        image: z.string(),
        volumes: z.array(z.string()),
        ended: z.number().int(),
      }),
    )
    .optional(),
});
export type ApplicationServiceView = z.infer<typeof serviceViewSchema>;

export const applicationViewSchema = applicationRowSchema.extend({
  /** In dependency order. */
  services: z.array(serviceViewSchema),
  /** All of the application's volumes. Use `getVolume` for details. */
  volumes: z.array(z.object({ name: z.string(), home: z.string().optional() })),
  /** `depends` and `dials` connect two services. `route` connects a route to a service. */
  connections: z.array(
    z.object({
      kind: z.enum(['depends', 'dials', 'route']),
      from: z.string(),
      to: z.string(),
      port: z.number().int().optional(),
      /** For `depends`, whether `from` restarts together with `to`. */
      restart: z.boolean().optional(),
    }),
  ),
  /** The last `up`, `rollback` or `down`. Here, `text` also describes what a step is doing or waiting for. */
  apply: applySchema,
  /**
   * End of the monitoring period, in ms since 1970. Set only while everything is updated and healthy but still being
   * monitored.
   */
  watchedUntil: z.number().optional(),
  /** The application's revisions, newest first. */
  history: z.array(revisionFactsSchema),
});
export type ApplicationView = z.infer<typeof applicationViewSchema>;

const servicePlanSchema = z.object({
  name: z.string(),
  guid: processGuidSchema,
  ...applyStepSchema.pick({ action: true, isFirst: true }).shape,
  /** For a new service: its image and number of instances. */
  differences: z.array(differenceSchema),
  /** Where its instances would be placed, which would stop and which could not be scheduled. */
  ...planSchema.pick({ moves: true, stops: true, unplaced: true, stopFirst: true }).shape,
  /** The volumes that the update snapshots, and whether the old instances keep running during the snapshot. */
  ...planSchema.pick({ snapshots: true, snapshotsEarly: true }).shape,
  /** Image directories whose data is removed with the old containers. */
  deletes: z.array(z.string()),
  ...planSchema.pick({ uncheckedHosts: true }).shape,
  /**
   * Image `VOLUME`s whose data is kept, but where the new instances will not find it. The client asks the user to
   * confirm by typing the name.
   */
  startsWithout: z.array(z.string()).optional(),
  /** One sentence for each other data location that the service would lose access to. */
  leavesData: z.array(z.string()).optional(),
  /** Sidecars that were removed from the file. */
  removesSidecars: z.array(z.string()).optional(),
  /** Files that hosts rewrite without restarting instances, and the signal sent afterwards. */
  reloads: z.array(z.object({ path: z.string(), signal: z.string() })).optional(),
  /** Set for a one-shot service that may already have run before the cluster state was restored. */
  mayRepeat: z.boolean().optional(),
  /** Set if the service returns to its old image although its unfinished update has changed data. Says which. */
  changedData: z.string().optional(),
  /** Its ports that other services connect to. */
  dialled: z.array(z.object({ port: z.number().int(), by: z.string() })),
});
export type ServicePlan = z.infer<typeof servicePlanSchema>;

export const applicationPlanSchema = z.object({
  name: z.string(),
  /** The current desired revision. Omitted for a new application. */
  revision: z.number().int().optional(),
  /** Identifies the state that the plan is based on. Pass it to `applyApplication`. */
  basis: z.string(),
  /** False if there is nothing to do. */
  hasChanges: z.boolean(),
  /** All services in dependency order, with removed services last. */
  services: z.array(servicePlanSchema),
  /** The routes that would change. */
  routes: z.array(
    z.object({
      name: z.string(),
      action: z.enum(['create', 'update', 'remove']),
      differences: z.array(differenceSchema),
    }),
  ),
  /** Only secrets and files whose value changes. */
  secrets: z.array(
    z.object({ kind: secretKindSchema, name: z.string(), action: z.enum(['create', 'update']) }),
  ),
  /**
   * Only affected volumes. `fill`: the client must populate the volume from `folder` before applying the plan.
   * `outdated`: the directory has changed since then. `refill`: the client replaces its data. `leave`: the volume is no
   * longer mounted, but is kept.
   */
  volumes: z.array(
    z.object({
      name: z.string(),
      action: z.enum(['create', 'adopt', 'update', 'fill', 'outdated', 'refill', 'leave']),
      folder: z.string().optional(),
      /** For `adopt`, the Docker volumes to adopt. `name` is the shared or per-instance volume name. */
      adopts: z
        .array(
          z.object({
            name: z.string(),
            cellId: cellIdSchema,
            volume: dockerVolumeSchema.pick({ name: true, bytes: true, users: true }),
          }),
        )
        .optional(),
      differences: z.array(differenceSchema),
      /** How long a standby sync would pause the containers. Included only when that setting changes. */
      pause: z.string().optional(),
      /** The sync interval and disk space that failover requires. Only when that setting changes. */
      failover: z.string().optional(),
    }),
  ),
  /** What changes in the application itself, such as its middlewares. */
  differences: z.array(differenceSchema),
  /** Whether it will survive the loss of any one host after the deployment. */
  failover: failoverVerdictSchema.optional(),
  /** Warnings to show before confirmation. */
  warnings: z.array(z.string()),
});
export type ApplicationPlan = z.infer<typeof applicationPlanSchema>;
