/** The data that a container has in the `VOLUME`s of its image, where its LRP mounts nothing. */
import { z } from 'zod';
import type { ContainerOptions } from './container-options.ts';
import { isWithin } from './host-mounts.ts';
import { cellIdSchema } from './ids.ts';
import type { Mounting, VolumeMount } from './volume-use.ts';

/** How long a cell keeps such data after its container. */
export const keptDays = 7;
/** How many directories a cell keeps. Beyond that the smallest go first. */
export const keptMax = 256;
/** A record must stay small. */
export const imageDirectoriesMax = 16;

export const imageDirectoriesSchema = z
  .array(
    z.object({
      /** Absent: the main container. */
      sidecar: z.string().max(63).optional(),
      /** Path inside the container. */
      path: z.string().max(4_096),
      /** `container`: it is in no volume. `volume`: it lies in the volume above it. `joining`: it will when the container ends. */
      place: z.enum(['container', 'joining', 'volume']),
    }),
  )
  .max(imageDirectoriesMax);
export type ImageDirectories = z.infer<typeof imageDirectoriesSchema>;

export const imageDataSchema = z.object({ cellId: cellIdSchema, folders: imageDirectoriesSchema });
export type ImageData = z.infer<typeof imageDataSchema>;

/** What a cell says in its presence about the data that containers have left. */
export const keptSummarySchema = z.object({
  count: z.number().int(),
  /** Such as `db/0 in /var/lib/db`. */
  newest: z.string().max(512),
});

interface Holder {
  readonly imageData?: ImageData | undefined;
}

/** `/data`, or `db:/data` in the sidecar `db`. */
export const pathIn = ({ sidecar, path }: Pick<ImageDirectories[number], 'sidecar' | 'path'>): string =>
  sidecar === undefined ? path : `${sidecar}:${path}`;

/** Those of all its containers. */
export const directoriesAt = ({ imageData }: Holder, place: ImageDirectories[number]['place']): string[] =>
  (imageData?.folders ?? []).filter((folder) => folder.place === place).map(pathIn);

/** The cell on which an instance has data that no volume holds. */
export const cellWithData = ({ imageData }: Holder): ImageData['cellId'] | undefined =>
  imageData?.folders.some(({ place }) => place === 'container') === true ? imageData.cellId : undefined;

/** As the engine spells it: an image may say `/data/` or `//data`. */
export const plainDirectory = (path: string): string =>
  `/${path
    .split('/')
    .filter((part) => part !== '' && part !== '.')
    .join('/')}`;

export type Mounted = Pick<Mounting, 'mounts'> & Pick<ContainerOptions, 'tmpfs'>;

/** The nearest mount above a directory, if that is a volume. */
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
