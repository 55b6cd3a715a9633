/** Comparing an inactive copy with the active data, to find the files that only the copy has. */
import { z } from 'zod';
import { andMore, formatBytes, plural } from '../../base/core/text.ts';
import { drawnIdSchema } from '../../model/volume.ts';
import { volumePathSchema } from '../../model/volume-backup.ts';
import { fileListSchema } from './restore-points.ts';

const copy = { volumeId: drawnIdSchema, setId: drawnIdSchema };

/** Streams an index of the active copy in batches. An empty batch ends it. */
export const indexAskSchema = z.object({ action: z.literal('index'), ...copy });
export type IndexAsk = z.infer<typeof indexAskSchema>;
/** The hashes of each file's path and version. */
export const indexBatchSchema = z.array(z.tuple([z.number(), z.number()]));
export type IndexBatch = z.infer<typeof indexBatchSchema>;

/** Reads that index from the stream, and responds with `differenceSchema`. */
export const compareAskSchema = z.object({ action: z.literal('compare'), ...copy, path: volumePathSchema });
export type CompareAsk = z.infer<typeof compareAskSchema>;

const totalSchema = z.object({ files: z.number(), bytes: z.number() });
const totals = {
  /** Files that the active data does not have. */
  missing: totalSchema,
  /** Files whose type, size, modification time or link target is different in the active data. */
  different: totalSchema,
};

export const differenceSchema = fileListSchema.extend(totals);
export type Difference = z.infer<typeof differenceSchema>;

export const copyComparisonSchema = z.object({
  ...totals,
  /** The paths of some of these files, missing ones first. Empty without the `console` role. */
  examples: z.array(z.string()),
  /** For a mirrored database, how to interpret the differences. */
  note: z.string().optional(),
});
export type CopyComparison = z.infer<typeof copyComparisonSchema>;

const totalText = ({ files, bytes }: z.infer<typeof totalSchema>): string =>
  `${plural(files, 'file')} (${formatBytes(bytes)})`;

export function comparisonLines(
  name: string,
  { missing, different, examples, note }: CopyComparison,
): string[] {
  const files = missing.files + different.files;
  if (files === 0)
    return [`The active data has every file in ${name}, with the same size and modification time.`];

  const paths = examples.map((path) => JSON.stringify(path)).join(', ');
  return [
    missing.files > 0 && `WARNING: ${name} has ${totalText(missing)} that the active data does not have.`,
    different.files > 0 &&
      `${name} has ${totalText(different)} whose size, modification time or type differs from the active data.`,
    examples.length > 0 && `Affected files: ${paths}${andMore(files - examples.length)}`,
    note !== undefined && note,
    `To list them before deleting the copy: skep volume files ${name} --changed`,
  ].filter((line) => line !== false);
}

export const notComparedText = (name: string, reason: string): string =>
  `WARNING: Skep cannot compare ${name} with the active data, so it may have files that exist nowhere else: ${reason}`;
