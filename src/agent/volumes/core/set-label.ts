/** The label file stored next to each copy of a volume. The cell uses it to compare its disk with the cluster state. */
import { z } from 'zod';
import { diskWriterSchema } from '../../../api/volumes/volume-protocol.ts';
import { drawnIdSchema } from '../../../model/volume.ts';

const dockerOriginSchema = z.object({
  name: z.string(),
  /** The volume's `_data`, as Docker last reported it. */
  path: z.string(),
  /** Where the files are while they are detached from the Docker volume. */
  movedTo: z.string().optional(),
  /** The files are on a different file system than the other copies. */
  isApart: z.boolean().optional(),
});
export type DockerOrigin = Readonly<z.infer<typeof dockerOriginSchema>>;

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
  /** The adopted Docker volume that the files belong to. */
  docker: dockerOriginSchema.optional(),
  /** The `_data` of the Docker volume that the files came from. It stays blocked while this copy exists. */
  blockedPath: z.string().optional(),
  /** Docker Compose has the volume's current data. */
  isComposeOwned: z.boolean().optional(),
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
  /** Containers of a PostgreSQL upgrade may be running on it. */
  isUpgrading: z.boolean().optional(),
  writtenBy: z.array(diskWriterSchema).optional(),
  /** When this file was written, in ms since 1970. Renaming the volume does not change it. */
  at: z.number(),
});
export type SetLabel = Readonly<z.infer<typeof setLabelSchema>>;

/** Identifies a new copy and its volume. */
export type SetNames = Pick<SetLabel, 'id' | 'volumeId' | 'domain' | 'name' | 'epoch'>;
