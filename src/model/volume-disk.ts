/** What a cell says in its presence about the disk with its volumes. */
import { z } from 'zod';
import { domainNameSchema } from './ids.ts';
import { drawnIdSchema, volumeNameSchema } from './volume.ts';

/** A presence must stay small. */
export const volumeNotesMax = 64;
/** A host from an earlier cluster must name all its data, or a service could start without it. */
export const foundSetsMax = 1_024;

/** A complete set that the records do not name, or that is of a later epoch than its volume's record. */
const foundSetSchema = z.object({
  id: drawnIdSchema,
  volumeId: drawnIdSchema,
  domain: domainNameSchema,
  name: volumeNameSchema,
  /** The epoch in which it was written. */
  epoch: z.number().int().min(1),
  /** Containers may have written to it. Otherwise it is only a copy. */
  hasCounted: z.boolean().optional(),
  /** It was a PostgreSQL mirror. */
  isSealed: z.boolean().optional(),
  /** That mirror's directory was changed outside Skep. */
  isAltered: z.boolean().optional(),
  /** Another set has counted since this epoch. */
  replacedIn: z.number().int().optional(),
  /** When it was completed, began to count or was replaced, in ms since 1970. */
  at: z.number().optional(),
});
export type FoundSet = Readonly<z.infer<typeof foundSetSchema>>;

export const volumeDiskSchema = z.object({
  /** The directory of the host. A set has its data in `DIR/ID/data`. */
  folder: z.string().max(4_096),
  /** It changes only by a tenth or more. Absent: the disk cannot be read. */
  freeMb: z.number().optional(),
  totalMb: z.number().optional(),
  canSnapshot: z.boolean(),
  /** Why the disk cannot be read. */
  problem: z.string().max(1_024).optional(),
  /** The ids of sets that the records place here, and that the disk does not have. */
  missing: z.array(drawnIdSchema).max(volumeNotesMax).optional(),
  found: z.array(foundSetSchema).max(volumeNotesMax).optional(),
  /** The rest of `found`. Older servers refuse a longer list there. */
  moreFound: z.array(foundSetSchema).max(foundSetsMax).optional(),
});
export type VolumeDisk = Readonly<z.infer<typeof volumeDiskSchema>>;

/** The latest epoch of its volume that a set has seen. */
export const latestEpoch = ({ epoch, replacedIn = 0 }: Pick<FoundSet, 'epoch' | 'replacedIn'>): number =>
  Math.max(epoch, replacedIn);

/** With less room than this, a database soon cannot write. */
const fullBelowMb = 256;

/** A small disk counts as full when a twentieth is left. */
export function isFull({ freeMb, totalMb = Infinity }: Partial<VolumeDisk> = {}): boolean {
  return freeMb !== undefined && freeMb < Math.min(fullBelowMb, totalMb / 20);
}
