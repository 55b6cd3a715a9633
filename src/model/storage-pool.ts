/** A host's XFS storage pool. `skep host storage` records it in the data directory, where the agent reads it. */
import { z } from 'zod';

/** A loop file of this size, or a spare device. */
export type PoolRequest = { readonly bytes: number } | { readonly device: string };

/** From the `pool-latency` scenario. */
export const loopFileCost = 'where each database commit takes about 0.2 ms longer';

export const poolRecordName = 'pool.json';

/** The pool's files are next to the volume directory, so that one rename moves the originals aside. */
export function poolPaths(mountPoint: string) {
  const directory = `${mountPoint}.pool`;
  return { directory, file: `${directory}/pool.img`, originals: `${directory}/originals` };
}

export const poolRecordSchema = z.object({
  /** The UUID of the XFS file system. */
  uuid: z.string(),
  /** The volume directory. */
  mountPoint: z.string(),
  /** The loop file, unless the pool is on a device. */
  file: z.string().optional(),
  /** The device's name when it was formatted. It is mounted by UUID, because names can change. */
  device: z.string().optional(),
  /** False until the volumes have moved in. */
  isActive: z.boolean(),
  /** The directories that hold the data from before the move. */
  originals: z.array(z.string()),
  /** The Docker volumes that were copied in, with the ID of each copy. */
  adopted: z
    .array(z.object({ id: z.string(), name: z.string(), path: z.string(), inode: z.number() }))
    .optional(),
});
export type PoolRecord = Readonly<z.infer<typeof poolRecordSchema>>;
