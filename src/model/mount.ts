/** Container mounts: application volumes and bind mounts. */

import { z } from 'zod';
import { isDataDirectory } from './host-mounts.ts';
import { volumeNameSchema } from './volume.ts';

const absolute = (what: string) =>
  z
    .string()
    .max(1_024)
    .regex(/^(\/(?!\.\.?(\/|$))[^/:\p{Cc}]+)+$/u, `must be an absolute path ${what}, without ":" and ".."`);

export const containerPathSchema = absolute('in the container');

/** A host directory that can be replaced with a volume. */
export const dataDirectorySchema = absolute('on the host').refine(
  isDataDirectory,
  'must not be a system path',
);

const placeShape = {
  /** Path inside the container. */
  path: containerPathSchema,
  /** Mounts it read-only. */
  readOnly: z.boolean().optional(),
};

const volumeMountSchema = z.strictObject({
  kind: z.literal('volume'),
  /** Name of a volume of the same application. Skep creates it when it is first used. */
  volume: volumeNameSchema,
  /**
   * Gives each instance its own volume, such as `data.0`. With `everyCell`, there is one per host, such as
   * `data.host-a`.
   */
  each: z.boolean().optional(),
  /** Leaves a new volume empty instead of copying in the image's files at `path`. */
  noCopy: z.boolean().optional(),
  /** Mounts only this path within the volume, such as `uploads/2024`. A missing directory is created. */
  subpath: z
    .string()
    .max(1_024)
    .refine(
      (text) => absolute('').safeParse(`/${text}`).success,
      'must be a relative path, without ":" and ".."',
    )
    .optional(),
  ...placeShape,
});

const hostMountSchema = z.strictObject({
  kind: z.literal('host'),
  /** A directory or file on the host. The host's settings must allow it. */
  source: absolute('on the host').or(z.literal('/')),
  /** Creates the directory if it is missing. Otherwise the container waits for it. */
  create: z.boolean().optional(),
  ...placeShape,
});

export const mountSchema = z.discriminatedUnion('kind', [volumeMountSchema, hostMountSchema]);
export type Mount = Readonly<z.infer<typeof mountSchema>>;

export const mountsSchema = z
  .array(mountSchema)
  .max(64)
  .refine(
    (all) => new Set(all.map(({ path }) => path)).size === all.length,
    'must not contain duplicate paths',
  );
