/** Asks a cell about the files that its instances have written outside their mounts. */
import { z } from 'zod';

export const filesAskSchema = z.object({
  /** Names such as `web/0`. */
  instances: z.array(z.string()),
  /** The next containers start without these files. The response is then empty. */
  discard: z.boolean().optional(),
});
export type FilesAsk = z.infer<typeof filesAskSchema>;

/** A container with changes outside its temporary, cache and log directories. */
export const instanceFilesSchema = z.object({
  guid: z.string(),
  index: z.number().int(),
  sidecar: z.string().optional(),
  /** One of the changed paths. */
  example: z.string(),
  /** The directories with substantial data. */
  directories: z.array(z.string()),
});
export type InstanceFiles = z.infer<typeof instanceFilesSchema>;
