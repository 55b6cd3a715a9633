/** The volume disk details in a cell's presence record. */

import { z } from 'zod';
import { domainNameSchema } from './ids.ts';
import { pointLimits, pointSummarySchema } from './restore-point.ts';
import { drawnIdSchema, volumeNameSchema } from './volume.ts';

/** Capped to keep the presence record small. */
export const volumeNotesMax = 64;
/** A host from an earlier cluster must report all its data, or a service could start without it. */
export const foundSetsMax = 1_024;

/** A complete copy that is not in any record, or has a later epoch than its volume's record. */
const foundSetSchema = z.object({
  id: drawnIdSchema,
  volumeId: drawnIdSchema,
  domain: domainNameSchema,
  name: volumeNameSchema,
  /** The epoch in which the copy was written. */
  epoch: z.number().int().min(1),
  /** Whether it was ever the active copy, so that containers may have written to it. */
  hasCounted: z.boolean().optional(),
  /** The copy used to be a PostgreSQL mirror. */
  isSealed: z.boolean().optional(),
  /** That mirror's directory was changed outside Skep. */
  isAltered: z.boolean().optional(),
  /** The epoch in which another copy became active. */
  replacedIn: z.number().int().optional(),
  /** When it was completed, activated or replaced, in ms since 1970. */
  at: z.number().optional(),
});
export type FoundSet = Readonly<z.infer<typeof foundSetSchema>>;

const poolStatusSchema = z.object({
  /** While the host is `converting`, its volumes are still on the old disk. */
  state: z.enum(['converting', 'mounted', 'unmounted']),
  /** The loop file or device. */
  source: z.string().max(4_096),
  /** Present for a readable loop file: its size, whether its space is reserved, and the disk that it is on. */
  file: z
    .object({
      sizeMb: z.number(),
      isPreallocated: z.boolean(),
      disk: z.object({ freeMb: z.number(), totalMb: z.number() }),
    })
    .optional(),
  /** Whether the data from before the conversion is still on the host. */
  hasOriginals: z.boolean(),
});
export type PoolStatus = Readonly<z.infer<typeof poolStatusSchema>>;

export const volumeDiskSchema = z.object({
  /** The volume directory on the host. Each copy's data is in `DIR/ID/data`. */
  folder: z.string().max(4_096),
  /** Only updated after a change of 10% or more, or when a pool crosses a threshold. Omitted if the disk cannot be read. */
  freeMb: z.number().optional(),
  totalMb: z.number().optional(),
  canSnapshot: z.boolean(),
  /** Present if the host has a storage pool. */
  pool: poolStatusSchema.optional(),
  /** Why the disk cannot be read. */
  problem: z.string().max(1_024).optional(),
  /** IDs of copies that are recorded on this host but missing from its disk. */
  missing: z.array(drawnIdSchema).max(volumeNotesMax).optional(),
  found: z.array(foundSetSchema).max(volumeNotesMax).optional(),
  /** The rest of `found`. 0.5.0 servers refuse a longer list there. */
  moreFound: z.array(foundSetSchema).max(foundSetsMax).optional(),
  /** The restore points on this host, by application. */
  points: z.array(pointSummarySchema).max(pointLimits.summaries).optional(),
});
export type VolumeDisk = Readonly<z.infer<typeof volumeDiskSchema>>;

/** The latest epoch of its volume that a set has seen. */
export const latestEpoch = ({ epoch, replacedIn = 0 }: Pick<FoundSet, 'epoch' | 'replacedIn'>): number =>
  Math.max(epoch, replacedIn);

/** Below this much free space, a database will soon fail to write. */
const fullBelowMb = 256;

/** A small disk is considered full below 5% free. */
export function isFull({ freeMb, totalMb = Infinity }: Partial<VolumeDisk> = {}): boolean {
  return freeMb !== undefined && freeMb < Math.min(fullBelowMb, totalMb / 20);
}

/** What happens when a pool has less than this percentage free. In a full pool, even overwriting a cloned file fails. */
export const poolThresholds = { alert: 20, refuseCopies: 10, deleteSnapshots: 5 } as const;

export type Space = Pick<VolumeDisk, 'freeMb' | 'totalMb'>;

export const isBelow = ({ freeMb = Infinity, totalMb = 0 }: Space, percent: number): boolean =>
  100 * freeMb < percent * totalMb;

export const isPoolBelow = (disk: VolumeDisk | undefined, threshold: keyof typeof poolThresholds): boolean =>
  disk?.pool?.state === 'mounted' && isBelow(disk, poolThresholds[threshold]);
