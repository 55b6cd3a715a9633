/** What the API answers about applications. No answer holds the value of a secret. */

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
  /** `idle`: nothing is to run. */
  health: z.enum(['ok', 'idle', 'warn', 'bad']),
  /** What is wrong or in progress. Empty: there is nothing to say. */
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
  /** When somebody last changed it, in ms since 1970. */
  at: z.number(),
  by: z.string(),
  /** The image of each service. */
  versions: z.array(z.object({ service: z.string(), image: z.string() })),
  /** Each service with its LRP, the cells of its first 100 instances, and its sidecars. Absent: the server is older. */
  members: z
    .array(
      z.object({
        service: z.string(),
        guid: z.string(),
        cells: z.array(z.string()),
        sidecars: z.array(z.string()),
      }),
    )
    .optional(),
  /** The names of its routes, and its published ports such as `:8080`. */
  addresses: z.array(z.string()),
  /** Requests and errors a second, on all its routes. Absent: it has no route, or nobody knows. */
  traffic: z.object({ rate: z.number(), errorRate: z.number() }).optional(),
  /** The names of the middlewares that it defines. */
  middlewares: z.array(z.string()),
  /** Whether it survives the loss of any one host. Absent if it has no services to run. */
  failover: failoverVerdictSchema.optional(),
  /** While it is recovering from a host failure: what is happening. */
  outage: z.string().optional(),
  /** Absent: it follows no repository. */
  follow: followViewSchema.optional(),
});
export type ApplicationRow = z.infer<typeof applicationRowSchema>;

const serviceViewSchema = z.object({
  name: z.string(),
  guid: processGuidSchema,
  ...healthShape,
  /** Absent with `definition`: there is no such LRP now. */
  image: z.string().optional(),
  definition: z.number().int().optional(),
  /** The first 100. */
  instances: z.array(
    actualLrpSchema.pick({ index: true, state: true, presence: true, cellId: true, routable: true }),
  ),
  /** The volumes that it mounts. */
  volumes: z.array(z.string()),
  /** `volumes` above include theirs. `ended`: in how many instances it has exited with status 0. */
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
  /** In the order of their dependencies. */
  services: z.array(serviceViewSchema),
  /** All volumes of the application. `getVolume` has more. */
  volumes: z.array(z.object({ name: z.string(), home: z.string().optional() })),
  /** `depends` and `dials` lead from a service to a service, `route` from a route to a service. */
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
  /** The last `up`, `rollback` or `down`. Here `text` also says what a step does or waits for. */
  apply: applySchema,
  /** Set while all is new and healthy, and the cluster only watches it: when that ends, in ms since 1970. */
  watchedUntil: z.number().optional(),
  /** The newest first. */
  history: z.array(revisionFactsSchema),
});
export type ApplicationView = z.infer<typeof applicationViewSchema>;

const servicePlanSchema = z.object({
  name: z.string(),
  guid: processGuidSchema,
  ...applyStepSchema.pick({ action: true, isFirst: true }).shape,
  /** For a new service: its image and number of instances. */
  differences: z.array(differenceSchema),
  /** Where its instances would go, which would stop, and which would find no place. */
  ...planSchema.pick({ moves: true, stops: true, unplaced: true, stopFirst: true }).shape,
  /** The volumes of which its update keeps a snapshot, and whether the old instances run meanwhile. */
  ...planSchema.pick({ snapshots: true, snapshotsEarly: true }).shape,
  /** Directories of the image whose data goes with the old containers. */
  deletes: z.array(z.string()),
  /** `VOLUME`s of the image whose data stays where the new instances do not look. The client then asks for the name. */
  startsWithout: z.array(z.string()).optional(),
  /** One sentence for each other place whose data it would no longer have. */
  leavesData: z.array(z.string()).optional(),
  /** Its sidecars that the file no longer has. */
  removesSidecars: z.array(z.string()).optional(),
  /** Files that its cells rewrite while the instances stay, and the signal that those then get. */
  reloads: z.array(z.object({ path: z.string(), signal: z.string() })).optional(),
  /** `true`: it is a one-shot service that may have done this work before the store was restored. */
  mayRepeat: z.boolean().optional(),
  /** Its ports that other services dial. */
  dialled: z.array(z.object({ port: z.number().int(), by: z.string() })),
});
export type ServicePlan = z.infer<typeof servicePlanSchema>;

export const applicationPlanSchema = z.object({
  name: z.string(),
  /** The revision that should run now. Absent: the application is new. */
  revision: z.number().int().optional(),
  /** Stands for what the plan has seen. Send it with `applyApplication`. */
  basis: z.string(),
  /** `false`: there is nothing to do. */
  hasChanges: z.boolean(),
  /** All services, in the order of their dependencies. Those that are removed come last. */
  services: z.array(servicePlanSchema),
  /** Only routes that change. */
  routes: z.array(
    z.object({
      name: z.string(),
      action: z.enum(['create', 'update', 'remove']),
      differences: z.array(differenceSchema),
    }),
  ),
  /** Only secrets and files that get another value. */
  secrets: z.array(
    z.object({ kind: secretKindSchema, name: z.string(), action: z.enum(['create', 'update']) }),
  ),
  /**
   * Only volumes that something happens to. `fill`: the client must fill it from `folder` before it applies the plan.
   * `outdated`: the directory has changed since. `refill`: the client replaces its data. `leave`: no service mounts it any more, and it stays.
   */
  volumes: z.array(
    z.object({
      name: z.string(),
      action: z.enum(['create', 'adopt', 'update', 'fill', 'outdated', 'refill', 'leave']),
      folder: z.string().optional(),
      /** With `adopt`: the Docker volumes that it gets. `name` is the volume, or that of one instance. */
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
      /** How long a refresh of its standby copy would pause the containers. Only when that setting changes. */
      pause: z.string().optional(),
      /** The sync interval and disk space that failover requires. Only when that setting changes. */
      failover: z.string().optional(),
    }),
  ),
  /** What changes in the application itself, such as its middlewares. */
  differences: z.array(differenceSchema),
  /** Whether it will survive the loss of any one host after the deployment. */
  failover: failoverVerdictSchema.optional(),
  /** What somebody should know before they agree. */
  warnings: z.array(z.string()),
});
export type ApplicationPlan = z.infer<typeof applicationPlanSchema>;
