/** A summary of a directory's file metadata. It shows whether a copy has changed, without reading any file. */
import { z } from 'zod';

export const sampleSize = 16;
export const pathSampleSchema = z.array(z.number()).max(sampleSize);

export const fingerprintSchema = z.object({
  /** The number of entries other than directories. */
  files: z.number(),
  bytes: z.number(),
  /** Covers names, types, owners, modes, link targets, sizes and modification times. */
  hash: z.number(),
  /** Hashes of some file paths. The next sync looks for them to detect an emptied volume. */
  sample: pathSampleSchema,
});
export type Fingerprint = Readonly<z.infer<typeof fingerprintSchema>>;
