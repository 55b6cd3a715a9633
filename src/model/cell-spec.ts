/** Operator settings for cells and the brain. They persist while a cell is offline. */
import { z } from 'zod';
import { networkNameSchema } from './container-network.ts';
import { defaults } from './defaults.ts';
import { cellIdSchema } from './ids.ts';
import { labelNameSchema } from './placement.ts';
import { defaultServiceRange, serviceRangeSchema } from './service.ts';

const who = { by: z.string(), at: z.number(), reason: z.string().default('') };

export const upkeepSchema = z.object({
  kind: z.enum(['reboot', 'removal']),
  /** The leader ends the drain when the host reports a different boot ID. */
  hostBoot: z.string().optional(),
  /** Whether instances that cannot be rescheduled are stopping, once their open requests finish. */
  isStopping: z.boolean().optional(),
  /** When the reboot was requested. */
  orderedAt: z.number().optional(),
});
export type Upkeep = Readonly<z.infer<typeof upkeepSchema>>;

export const drainSchema = z.object({
  ...who,
  /** When remaining instances are stopped. If omitted, there is no deadline. */
  deadlineAt: z.number().optional(),
  /** Stop everything at once, without waiting for replacements. */
  force: z.boolean().default(false),
  /** Number of instances to move at once. Defaults to all. */
  maxParallel: z.number().int().min(1).optional(),
  /** The number of instances on the host when the drain began. */
  instances: z.number().int().min(0).optional(),
  /** When the host became empty. Set by the leader. */
  doneAt: z.number().optional(),
  /** Present when `skep host reboot` or `skep host rm` has begun the drain. */
  upkeep: upkeepSchema.optional(),
});
export type Drain = Readonly<z.infer<typeof drainSchema>>;

/** Volumes that move together before a drain. `job` is the ID that their move job gets. */
const drainMoveSchema = z.object({ job: z.string(), to: cellIdSchema, volumes: z.array(z.string()) });
export type DrainMove = Readonly<z.infer<typeof drainMoveSchema>>;

const pendingDrainSchema = z.object({
  ...who,
  /** The time from the start of the drain until its deadline, in ms. If omitted, there is no deadline. */
  deadlineMs: z.number().optional(),
  maxParallel: drainSchema.shape.maxParallel,
  upkeep: upkeepSchema.optional(),
  /** Drain without waiting for updates or new standby copies, even if some instances cannot be rescheduled. */
  anyway: z.boolean(),
  /** Other hosts being drained. */
  alongside: z.array(cellIdSchema),
  moves: z.array(drainMoveSchema),
  /** Why the drain will not start. */
  failure: z.string().optional(),
});
export type PendingDrain = Readonly<z.infer<typeof pendingDrainSchema>>;
export type DrainOrder = Omit<PendingDrain, 'moves' | 'failure'>;

export const cellLabelsSchema = z.record(
  labelNameSchema,
  z
    .string()
    .max(256)
    .regex(/^\P{Cc}*$/u, 'must be a single line'),
);

export const cellSpecSchema = z.object({
  v: z.literal(1),
  cellId: cellIdSchema,
  /** Prevents new workloads from being scheduled here. Running workloads are unaffected. */
  cordon: z.object(who).optional(),
  /** Moves all workloads to other hosts, starting replacements first. A drained host is also cordoned. */
  drain: drainSchema.optional(),
  /** A drain that starts once the leader has moved the host's volumes. */
  pendingDrain: pendingDrainSchema.optional(),
  /** Labels set by operators. They override labels in the host's settings. */
  labels: cellLabelsSchema.optional(),
});
export type CellSpec = Readonly<z.infer<typeof cellSpecSchema>>;

/** Cluster-wide settings for scheduling and servers. */
export const brainSettingsSchema = z.object({
  v: z.literal(1),
  /** Maximum concurrent container starts in the cluster, or 0 for unlimited. */
  maxStarting: z.number().int().min(0).default(0),
  /** Maximum concurrent container starts per host, or 0 for unlimited. */
  maxStartingPerCell: z.number().int().min(0).default(0),
  /** Scheduling penalty for each container starting on a host. */
  startingWeight: z.number().min(0).max(100).default(0.25),
  /** How strongly to fill the first hosts in a zone before the others. Use 0 to disable. */
  binPackWeight: z.number().min(0).max(100).default(0),
  /** Lets services evict lower-priority instances when there is no capacity. */
  preemption: z.boolean().default(false),
  /** Rebalances instances across hosts automatically. */
  autoRebalance: z.boolean().default(false),
  /** Promotes and replaces servers automatically. */
  autoServers: z.boolean().default(true),
  /** Number of servers to maintain. */
  wantedServers: z.union([z.literal(1), z.literal(3), z.literal(5)]).default(3),
  /** Delay before replacing an unresponsive server, in ms. */
  serverReplaceAfterMs: z.number().int().min(1_000).default(defaults.serverReplaceAfterMs),
  /** IP range for services and containers. It cannot be changed while services have addresses. */
  serviceRange: serviceRangeSchema.default(defaultServiceRange),
  /** Shared networks that applications can refer to before any service has joined them. */
  networks: z.array(networkNameSchema).max(256).optional(),
  /** Seconds allowed for open requests to finish before the stop signal. Default: 60. */
  requestWaitSeconds: z.number().int().min(0).max(300).optional(),
  /** An operator confirmed the loss, so the storm guard allows lost instances to be replaced until this time. */
  stormConfirmedUntil: z.number().optional(),
});
export type BrainSettings = Readonly<z.infer<typeof brainSettingsSchema>>;
export const defaultBrainSettings: BrainSettings = brainSettingsSchema.parse({ v: 1 });

export const requestWaitMsOf = (settings: BrainSettings | undefined): number =>
  settings?.requestWaitSeconds === undefined ? defaults.requestWaitMs : settings.requestWaitSeconds * 1_000;
