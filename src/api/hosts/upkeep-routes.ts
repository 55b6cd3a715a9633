/** Endpoints for rebooting and removing hosts. */
import { z } from 'zod';
import { cellIdSchema } from '../../model/ids.ts';
import { paths } from '../paths.ts';

const params = z.object({ id: cellIdSchema });

const obstacleSchema = z.object({ text: z.string(), hint: z.string() });
export type Obstacle = Readonly<z.infer<typeof obstacleSchema>>;

const rebootPlanSchema = z.object({
  host: cellIdSchema,
  /** Identifies the host's current boot. Omitted if the host did not report it. */
  hostBoot: z.string().optional(),
  /** Time since that boot. */
  uptimeMs: z.number().optional(),
  /** What requires a reboot, if anything. */
  neededFor: z.string().optional(),
  /** Why the host cannot be rebooted. */
  refusal: obstacleSchema.optional(),
  /** What would not survive the reboot. */
  risks: z.array(obstacleSchema),
  /** How many instances move to other hosts. */
  moves: z.number().int(),
  /** How many tasks the reboot waits for. */
  tasks: z.number().int(),
  /** Services that are down until the host returns, because it stores their volumes. */
  pauses: z.array(z.object({ guid: z.string(), volumes: z.array(z.string()) })),
  /** The moves that would avoid those pauses. Each has either a destination or an obstacle. */
  volumeMoves: z
    .array(
      z.object({
        application: z.string().optional(),
        volumes: z.array(z.string()),
        to: cellIdSchema.optional(),
        obstacle: z.string().optional(),
      }),
    )
    .optional(),
  /** Additional notes to show before confirmation. */
  notes: z.array(z.string()),
});
export type RebootPlan = z.infer<typeof rebootPlanSchema>;

const hostHealthSchema = z.object({
  isPresent: z.boolean(),
  hostBoot: z.string().optional(),
  /** Problems with the host or the servers. */
  lacks: z.array(z.string()),
  /** Up to 1,000 services in the cluster that are missing a ready instance. */
  unready: z.array(z.object({ guid: z.string(), reason: z.string() })),
});
export type HostHealth = z.infer<typeof hostHealthSchema>;

const removalPlanSchema = z.object({
  host: cellIdSchema,
  /** `absent` if the cluster has no host with this name that runs workloads. */
  cell: z.enum(['present', 'away', 'absent']),
  isServer: z.boolean(),
  /** True if it has an unrevoked certificate. */
  isTrusted: z.boolean(),
  /** Reasons why the host cannot be removed. */
  obstacles: z.array(obstacleSchema),
  /** Data that exists only on this host and will not be moved. The user must agree to abandon it. */
  leavesData: z.array(obstacleSchema).optional(),
  /** How many instances move to other hosts. */
  moves: z.number().int(),
  tasks: z.number().int(),
  /** The volumes that must move first. */
  volumes: z.array(z.object({ volume: z.string(), to: cellIdSchema, bytes: z.number().optional() })),
  /** The remaining edge hosts. Omitted unless this host was explicitly configured as one. */
  edgeHosts: z.array(cellIdSchema).optional(),
  notes: z.array(z.string()),
});
export type RemovalPlan = z.infer<typeof removalPlanSchema>;

/** `waitsFor`: what still keeps the host in service. */
const progress = z.object({ waitsFor: z.array(z.string()) });

export const upkeepRoutes = {
  /** Returns the health of a host and the servers, and any services that are not ready. */
  getHostHealth: { ...paths.getHostHealth, params, response: hostHealthSchema },
  /** Previews the effect of rebooting a host. */
  planReboot: {
    ...paths.planReboot,
    params,
    query: z.object({
      /** The preferred destination for `volumeMoves`, such as a host that has already rebooted. */
      prefer: cellIdSchema.optional(),
    }),
    response: rebootPlanSchema,
  },
  /**
   * Performs one repeatable reboot step. `begin` drains the host, `continue` stops workloads that cannot move and is
   * repeated until none remain, and `reboot` restarts it. The drain ends automatically when the host returns.
   */
  rebootHost: {
    ...paths.rebootHost,
    params,
    body: z.strictObject({
      /** The step to take. */
      step: z.enum(['begin', 'continue', 'reboot']),
      /** The value from the plan. Nothing is done if the host has rebooted since. */
      hostBoot: z.string().regex(/^[\w-]{1,64}$/),
      /** Proceeds despite the reported `risks`. */
      anyway: z.boolean().default(false),
    }),
    response: progress,
  },
  /** Previews a host's removal and lists any blockers. `force` works as in `removeServer`. */
  planHostRemoval: {
    ...paths.planHostRemoval,
    params,
    query: z.object({
      /** As in `removeServer`. */
      force: z.stringbool().default(false),
    }),
    response: removalPlanSchema,
  },
  /** Drains a host for removal, without a deadline. `begin` starts the drain, and `continue` reports what remains. */
  drainForRemoval: {
    ...paths.drainForRemoval,
    params,
    body: z.strictObject({
      /** The step to take. */
      step: z.enum(['begin', 'continue']),
    }),
    response: progress,
  },
} as const;
