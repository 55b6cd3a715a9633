/** What a container mounts: a volume of its application, or a directory or file of its host. */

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
  /** `true`: the container cannot change it. */
  readOnly: z.boolean().optional(),
};

const volumeMountSchema = z.strictObject({
  kind: z.literal('volume'),
  /** Name of a volume of the same application. Skep creates it when it is first used. */
  volume: volumeNameSchema,
  /** `true`: each instance has a volume of its own, such as `data.0`. With `everyCell` each cell has, such as `data.host-a`. */
  each: z.boolean().optional(),
  /** `true`: a new volume stays empty. Otherwise it gets the files that the image has at `path`. */
  noCopy: z.boolean().optional(),
  /** Only this directory or file of the volume, such as `uploads/2024`. A directory that is missing is created. */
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
  /** A directory or file of the host. The settings of the cell must allow it. */
  source: absolute('on the host').or(z.literal('/')),
  /** `true`: a missing directory is created. Otherwise the container waits for it. */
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
