/** Routes that reboot a host, or take it out of the cluster. */
import { z } from 'zod';
import { cellIdSchema } from '../../model/ids.ts';
import { paths } from '../paths.ts';

const params = z.object({ id: cellIdSchema });

const obstacleSchema = z.object({ text: z.string(), hint: z.string() });
export type Obstacle = Readonly<z.infer<typeof obstacleSchema>>;

const rebootPlanSchema = z.object({
  host: cellIdSchema,
  /** Names this boot of the host. Absent: the host did not say. */
  hostBoot: z.string().optional(),
  /** How long ago that boot was. */
  uptimeMs: z.number().optional(),
  /** What asks for a reboot. Absent: nothing does. */
  neededFor: z.string().optional(),
  /** Why the host cannot be rebooted. */
  refusal: obstacleSchema.optional(),
  /** What would not survive the reboot. */
  risks: z.array(obstacleSchema),
  /** How many instances move to other hosts. */
  moves: z.number().int(),
  /** How many tasks the reboot waits for. */
  tasks: z.number().int(),
  /** LRPs that are away until the host is back, because their volumes are there. */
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
  /** What else somebody should know before they agree. */
  notes: z.array(z.string()),
});
export type RebootPlan = z.infer<typeof rebootPlanSchema>;

const hostHealthSchema = z.object({
  isPresent: z.boolean(),
  hostBoot: z.string().optional(),
  /** What is not well with the host or with the servers. */
  lacks: z.array(z.string()),
  /** LRPs of the whole cluster that lack a ready instance, at most 1,000. */
  unready: z.array(z.object({ guid: z.string(), reason: z.string() })),
});
export type HostHealth = z.infer<typeof hostHealthSchema>;

const removalPlanSchema = z.object({
  host: cellIdSchema,
  /** `absent`: the cluster has no cell of this name. */
  cell: z.enum(['present', 'away', 'absent']),
  isServer: z.boolean(),
  /** `true`: it has a certificate that is not revoked. */
  isTrusted: z.boolean(),
  /** Why the host must stay. */
  obstacles: z.array(obstacleSchema),
  /** Data that only this host has, and that does not move. A person must give it up. */
  leavesData: z.array(obstacleSchema).optional(),
  /** How many instances move to other hosts. */
  moves: z.number().int(),
  tasks: z.number().int(),
  /** The volumes that must move first. */
  volumes: z.array(z.object({ volume: z.string(), to: cellIdSchema, bytes: z.number().optional() })),
  /** The edge hosts without it. Absent: operators have not named it as one. */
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
