/** Parses the manifest of a cluster backup. */
import { z } from 'zod';
import { SkepError } from '../../base/core/errors.ts';
import { parseJson } from '../../base/core/read-json.ts';
import { type Manifest, manifestFormat, manifestSchema } from '../../model/backup-manifest.ts';
import { currentFormat } from '../../model/release.ts';

const headSchema = manifestSchema.pick({ release: true, storeFormat: true }).extend({ format: z.number() });

/** Throws if the manifest is damaged, or is from a newer release whose records this one cannot read. */
export function parseManifest(text: string): Manifest {
  const json = parseJson(text);
  const head = headSchema.safeParse(json).data;
  if (head !== undefined && (head.format > manifestFormat || head.storeFormat > currentFormat))
    throw new SkepError(
      'InvalidRequest',
      `this backup was created by a newer Skep version: ${head.release}`,
      {
        hint: 'use that Skep version or a later one',
      },
    );
  const manifest = manifestSchema.safeParse(json).data;
  if (manifest !== undefined) return manifest;
  throw new SkepError('InvalidRequest', 'cannot read the backup manifest');
}
