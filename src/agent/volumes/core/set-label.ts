/** The label file stored next to each copy of a volume. The cell uses it to compare its disk with the cluster state. */
import { z } from 'zod';
import { diskWriterSchema } from '../../../api/volumes/volume-protocol.ts';
import { drawnIdSchema } from '../../../model/volume.ts';

export const setLabelSchema = z.object({
  /** The name of the copy's directory. */
  id: drawnIdSchema,
  volumeId: drawnIdSchema,
  domain: z.string(),
  name: z.string(),
  /** The epoch in which the copy was written. The home cell raises it when the copy becomes active. */
  epoch: z.number().int().min(1),
  /** All of the copy's data has been written to disk. */
  isComplete: z.boolean(),
  /**
   * The copy has been active, so containers may have written to it. It is never overwritten, and only an operator can
   * remove it.
   */
  hasCounted: z.boolean().optional(),
  /** The epoch in which another copy became active, as far as this cell knows. */
  replacedIn: z.number().int().optional(),
  /**
   * The adopted Docker volume that holds the files. `isApart` means it is on a different file system than the other
   * copies.
   */
  docker: z.object({ name: z.string(), path: z.string(), isApart: z.boolean().optional() }).optional(),
  /** The host directory that it was imported from, and that directory's fingerprint at the time. */
  importedFrom: z.object({ path: z.string(), fingerprint: z.string() }).optional(),
  /** The subdirectory being populated from an image. An empty string means the data root. */
  filling: z.string().optional(),
  /** It was a mirror's follower, and must never connect to that primary again. */
  isSealed: z.boolean().optional(),
  /** Identifies the files of a follower's data directory. */
  directoryId: z.string().optional(),
  /** Marks a former follower whose files were modified externally. Only an operator can activate or remove it. */
  isAltered: z.boolean().optional(),
  writtenBy: z.array(diskWriterSchema).optional(),
  /** When this file was written, in ms since 1970. Renaming the volume does not change it. */
  at: z.number(),
});
export type SetLabel = Readonly<z.infer<typeof setLabelSchema>>;

/** Identifies a new copy and its volume. */
export type SetNames = Pick<SetLabel, 'id' | 'volumeId' | 'domain' | 'name' | 'epoch'>;
