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
  /** How many instances may leave the cell at one time. Absent: all at once. */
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
  /** How many containers may start at one time in the whole cluster. 0: no limit. */
  maxStarting: z.number().int().min(0).default(0),
  /** How many containers may start at one time on one cell. 0: no limit. */
  maxStartingPerCell: z.number().int().min(0).default(0),
  /** How much each starting container counts against a cell when the brain chooses one. */
  startingWeight: z.number().min(0).max(100).default(0.25),
  /** Above 0, the brain fills the first cells of a zone before the next ones. 0: off. */
  binPackWeight: z.number().min(0).max(100).default(0),
  /** `true`: an LRP of higher priority may stop instances of lower priority when there is no room. */
  preemption: z.boolean().default(false),
  /** `true`: the brain moves instances by itself until the cells are evenly used. */
  autoRebalance: z.boolean().default(false),
  /** `true`: the leader adds and replaces servers by itself. */
  autoServers: z.boolean().default(true),
  /** How many servers the leader keeps. */
  wantedServers: z.union([z.literal(1), z.literal(3), z.literal(5)]).default(3),
  /** How long a server must be silent before another host replaces it, in milliseconds. */
  serverReplaceAfterMs: z.number().int().min(1_000).default(defaults.serverReplaceAfterMs),
  /** The addresses of services and containers. Nobody can change it while there are services. */
  serviceRange: serviceRangeSchema.default(defaultServiceRange),
  /** Networks that applications may name although no LRP is on them yet. */
  networks: z.array(networkNameSchema).max(256).optional(),
  /** How long an instance may finish the requests of routes before its stop signal, in seconds. Absent: 60. */
  requestWaitSeconds: z.number().int().min(0).max(300).optional(),
  /** Until then the storm guard replaces what is lost, because an operator confirmed the loss. */
  stormConfirmedUntil: z.number().optional(),
});
export type BrainSettings = Readonly<z.infer<typeof brainSettingsSchema>>;
export const defaultBrainSettings: BrainSettings = brainSettingsSchema.parse({ v: 1 });

export const requestWaitMsOf = (settings: BrainSettings | undefined): number =>
  settings?.requestWaitSeconds === undefined ? defaults.requestWaitMs : settings.requestWaitSeconds * 1_000;
