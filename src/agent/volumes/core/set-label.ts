/** The file beside each set of a volume's data. It lets the cell compare its disk with the records. */
import { z } from 'zod';
import { diskWriterSchema } from '../../../api/volumes/volume-protocol.ts';
import { drawnIdSchema } from '../../../model/volume.ts';

export const setLabelSchema = z.object({
  /** The name of the set's directory. */
  id: drawnIdSchema,
  volumeId: drawnIdSchema,
  domain: z.string(),
  name: z.string(),
  /** The epoch in which it was written. The home raises it when the set begins to count. */
  epoch: z.number().int().min(1),
  /** All of its data is on the disk. */
  isComplete: z.boolean(),
  /** Containers may have written to it. Such a set is never overwritten, and only an operator removes it. */
  hasCounted: z.boolean().optional(),
  /** The cell has learned that another set counts since this epoch. */
  replacedIn: z.number().int().optional(),
  /** Its files are those of this Docker volume. `isApart`: on another file system than the other sets. */
  docker: z.object({ name: z.string(), path: z.string(), isApart: z.boolean().optional() }).optional(),
  /** The host directory that it was imported from, and that directory's fingerprint at the time. */
  importedFrom: z.object({ path: z.string(), fingerprint: z.string() }).optional(),
  /** This directory below its data is getting the files of an image. Empty: the data itself. */
  filling: z.string().optional(),
  /** It was a mirror's follower, and must never connect to that primary again. */
  isSealed: z.boolean().optional(),
  /** Identifies the files of a follower's data directory. */
  directoryId: z.string().optional(),
  /** It was a follower until something else changed its files. Only an operator activates or removes it. */
  isAltered: z.boolean().optional(),
  writtenBy: z.array(diskWriterSchema).optional(),
  /** When this file was written, in ms since 1970. A new name of the volume does not change it. */
  at: z.number(),
});
export type SetLabel = Readonly<z.infer<typeof setLabelSchema>>;

/** What a new set is for. */
export type SetNames = Pick<SetLabel, 'id' | 'volumeId' | 'domain' | 'name' | 'epoch'>;
