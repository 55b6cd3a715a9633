/** Schemas, cell requests and messages for data that containers left in an image `VOLUME`. */
import { z } from 'zod';
import { cellIdSchema } from '../../model/ids.ts';
import { keptDays } from '../../model/image-data.ts';

/** The name format that the container engine uses for anonymous volumes. */
const idSchema = z.string().regex(/^[0-9a-f]{64}$/, 'must be a full anonymous volume ID');

export const keptParams = z.object({ cell: cellIdSchema, id: idSchema });

export const keptOnCellSchema = z.object({
  /** The volume's name in the container engine. */
  id: idSchema,
  /** The previous owner, such as `db/0` or `task import`. */
  of: z.string(),
  /** The mount path in the container. */
  path: z.string(),
  /** The directory on the host. */
  folder: z.string(),
  /** Omitted if the host has not measured it. */
  bytes: z.number().optional(),
  /** When its container ended, in ms since 1970. */
  leftAt: z.number(),
  /** When the host will delete it, in ms since 1970. */
  until: z.number(),
  /** The container that gets the data back if it starts on this host with this definition. */
  heir: z
    .object({
      guid: z.string(),
      index: z.number().int(),
      sidecar: z.string().optional(),
      definition: z.string(),
    })
    .optional(),
});
export type KeptOnCell = z.infer<typeof keptOnCellSchema>;

export const keptDataSchema = keptOnCellSchema.extend({ cellId: cellIdSchema });
export type KeptData = z.infer<typeof keptDataSchema>;

/**
 * Each request returns the affected data. After `take`, no instance gets the data back, because it becomes a named
 * volume.
 */
export const keptAskSchema = z.discriminatedUnion('action', [
  z.object({ action: z.literal('list') }),
  z.object({ action: z.enum(['take', 'remove']), id: idSchema }),
]);
export type KeptAsk = z.infer<typeof keptAskSchema>;

const keptText = `The host retains that data for ${keptDays} days. To list it: skep volume kept`;

export const leavesText = (name: string, folders: readonly string[]): string =>
  `${name} will no longer have access to its data in ${folders.join(', ')}. ${keptText}`;

/** Formats a row of `listDataBeside`. */
export const besideText = ({
  text,
  expires,
}: {
  readonly text: string;
  readonly expires: boolean;
}): string => (expires ? `${text}. ${keptText}` : text);

export const savingText = (name: string): string =>
  `The host retains the data for ${keptDays} days. To move it to a named volume instead, run 'skep stop ${name}' and 'skep volume kept ID --to VOLUME', then mount that volume.`;

export const unkeptText = (name: string, folders: readonly string[]): string =>
  `${name} stores data in an anonymous volume at ${folders.join(', ')}. It will start without that data after an update or on another host. Mount a named volume there, or a tmpfs if the data is disposable`;

export const joinedText = (name: string, folders: readonly string[]): string =>
  `${name} has data in the image VOLUME ${folders.join(', ')}. Skep stores it in the volume mounted at the parent path`;

/** Formats the warning for a plan's `startsWithout` directories. */
export const startsWithoutText = (name: string, folders: readonly string[]): string =>
  `${name} would start without its data in ${folders.join(', ')}. To keep the data, see the warning in the plan.`;
