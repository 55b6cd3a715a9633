/** Container data in image `VOLUME` paths that the LRP does not mount. */
import { z } from 'zod';
import type { ContainerOptions } from './container-options.ts';
import { isWithin } from './host-mounts.ts';
import { cellIdSchema } from './ids.ts';
import type { Mounting, VolumeMount } from './volume-use.ts';

/** How long a cell retains the data after its container is gone. */
export const keptDays = 7;
/** Maximum number of directories that a cell retains. The smallest are deleted first. */
export const keptMax = 256;
/** Limits the size of the record. */
export const imageDirectoriesMax = 16;

export const imageDirectoriesSchema = z
  .array(
    z.object({
      /** Omitted for the main container. */
      sidecar: z.string().max(63).optional(),
      /** Path inside the container. */
      path: z.string().max(4_096),
      /**
       * `container`: not in any volume. `volume`: stored in the enclosing volume. `joining`: moves there when the
       * container exits.
       */
      place: z.enum(['container', 'joining', 'volume']),
    }),
  )
  .max(imageDirectoriesMax);
export type ImageDirectories = z.infer<typeof imageDirectoriesSchema>;

export const imageDataSchema = z.object({ cellId: cellIdSchema, folders: imageDirectoriesSchema });
export type ImageData = z.infer<typeof imageDataSchema>;

/** A host's summary of the data that containers left behind. */
export const keptSummarySchema = z.object({
  count: z.number().int(),
  /** Such as `db/0 in /var/lib/db`. */
  newest: z.string().max(512),
});

interface Holder {
  readonly imageData?: ImageData | undefined;
}

/** Formats a path as `/data`, or as `db:/data` if it is in the sidecar `db`. */
export const pathIn = ({ sidecar, path }: Pick<ImageDirectories[number], 'sidecar' | 'path'>): string =>
  sidecar === undefined ? path : `${sidecar}:${path}`;

/** Returns the matching directories across all of an instance's containers. */
export const directoriesAt = ({ imageData }: Holder, place: ImageDirectories[number]['place']): string[] =>
  (imageData?.folders ?? []).filter((folder) => folder.place === place).map(pathIn);

/** Returns the cell where an instance has data outside any volume. */
export const cellWithData = ({ imageData }: Holder): ImageData['cellId'] | undefined =>
  imageData?.folders.some(({ place }) => place === 'container') === true ? imageData.cellId : undefined;

/** Normalizes a path as the engine does, because images may declare `/data/` or `//data`. */
export const plainDirectory = (path: string): string =>
  `/${path
    .split('/')
    .filter((part) => part !== '' && part !== '.')
    .join('/')}`;

export type Mounted = Pick<Mounting, 'mounts'> & Pick<ContainerOptions, 'tmpfs'>;

/** Returns the closest mount enclosing a directory, if it is a volume. */
export function volumeAbove({ mounts = [], tmpfs = [] }: Mounted, folder: string): VolumeMount | undefined {
  if (folder.split('/').includes('..')) return undefined;
  const [nearest] = [...mounts, ...tmpfs]
    .filter(({ path }) => isWithin(folder, plainDirectory(path)))
    .sort((a, b) => b.path.length - a.path.length);
  const mount = mounts.find((mount) => mount === nearest);
  return mount?.kind === 'volume' && mount.path !== folder ? mount : undefined;
}

interface Counted {
  readonly instances: number;
  readonly autoscale?: { readonly max: number } | undefined;
}

/** Whether the LRP writes to the volume, and no two of its instances share it. */
export const writesAlone = ({ instances, autoscale }: Counted, { each, readOnly }: VolumeMount): boolean =>
  readOnly !== true && (each === true || (autoscale?.max ?? instances) <= 1);
