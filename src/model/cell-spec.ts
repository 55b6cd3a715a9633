/** What operators set for a cell and for the brain. It stays while the cell is away. */
import { z } from 'zod';
import { networkNameSchema } from './container-network.ts';
import { defaults } from './defaults.ts';
import { cellIdSchema } from './ids.ts';
import { labelNameSchema } from './placement.ts';
import { defaultServiceRange, serviceRangeSchema } from './service.ts';

const who = { by: z.string(), at: z.number(), reason: z.string().default('') };

export const upkeepSchema = z.object({
  kind: z.enum(['reboot', 'removal']),
  /** The brain ends the drain when the cell reports another boot of its host. */
  hostBoot: z.string().optional(),
  /** `true`: what finds no other place stops now, after its open requests. */
  isStopping: z.boolean().optional(),
  /** When the host was told to reboot. */
  orderedAt: z.number().optional(),
});
export type Upkeep = Readonly<z.infer<typeof upkeepSchema>>;

export const drainSchema = z.object({
  ...who,
  /** When instances that still run here are stopped. Absent: never. */
  deadlineAt: z.number().optional(),
  /** Stop everything at once, without waiting for replacements. */
  force: z.boolean().default(false),
  /** Number of instances to move at once. Defaults to all. */
  maxParallel: z.number().int().min(1).optional(),
  /** How many instances were here when the drain began. */
  instances: z.number().int().min(0).optional(),
  /** When nothing was left here. The brain sets it. */
  doneAt: z.number().optional(),
  /** Present when `skep host reboot` or `skep host rm` has begun the drain. */
  upkeep: upkeepSchema.optional(),
});
export type Drain = Readonly<z.infer<typeof drainSchema>>;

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
  /** Nothing new is placed here. What runs stays. */
  cordon: z.object(who).optional(),
  /** Everything here moves to other cells. Replacements start first. A drained cell is cordoned too. */
  drain: drainSchema.optional(),
  /** Labels that operators set. They win over those from the settings of the cell. */
  labels: cellLabelsSchema.optional(),
});
export type CellSpec = Readonly<z.infer<typeof cellSpecSchema>>;

/** What operators set for the brain and the servers. */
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
  /** Until then the storm guard replaces what is lost, because an operator confirmed the loss. */
  stormConfirmedUntil: z.number().optional(),
});
export type BrainSettings = Readonly<z.infer<typeof brainSettingsSchema>>;
export const defaultBrainSettings: BrainSettings = brainSettingsSchema.parse({ v: 1 });

export const requestWaitMsOf = (settings: BrainSettings | undefined): number =>
  settings?.requestWaitSeconds === undefined ? defaults.requestWaitMs : settings.requestWaitSeconds * 1_000;
