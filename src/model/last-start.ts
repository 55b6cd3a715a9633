/** A cell notes with which mounts and images each LRP has started last, because a restored store may not know that. */
import { z } from 'zod';
import { containerOf, dataPlaces } from './data-places.ts';
import type { DesiredLrp } from './desired-lrp.ts';
import { processGuidSchema } from './ids.ts';
import { imageToRun } from './image-name.ts';
import type { VolumeId } from './volume-use.ts';

/** They are a part of the presence, which must stay small. */
export const lastStartsMax = 64;
const placesMax = 8;

const writtenPlaceSchema = z.object({
  /** Absent: the main container. */
  sidecar: z.string().optional(),
  path: z.string(),
  /** As in `DataPlace`. */
  source: z.string(),
  /** The name of the volume. Absent: a directory of the host. */
  volume: z.string().optional(),
  /** It stays the same in a rename. Absent: a directory of the host, or one volume for each instance. */
  volumeId: z.string().optional(),
  image: z.string(),
});
export type WrittenPlace = Readonly<z.infer<typeof writtenPlaceSchema>>;

export const lastStartSchema = z.object({
  guid: processGuidSchema,
  places: z.array(writtenPlaceSchema).max(placesMax),
  /** The definition that ran, if its container had an anonymous volume. No other definition inherits that data. */
  withAnonymousVolume: z.string().optional(),
  /** By the clock of the cell. */
  at: z.number(),
  /** When the store that knew of it was restored. 0: never. */
  restoredAt: z.number(),
});
export type LastStart = Readonly<z.infer<typeof lastStartSchema>>;

type IdOf = (volume: VolumeId) => string | undefined;

/** The volumes and host directories that its containers write. */
export const writtenPlaces = (lrp: DesiredLrp, idOf: IdOf): WrittenPlace[] =>
  dataPlaces(lrp)
    .filter(({ isWritten }) => isWritten)
    .map(({ sidecar, path, source }) => {
      const mount = containerOf(lrp, sidecar).mounts?.find((mount) => mount.path === path);
      const image = imageToRun(lrp.sidecars?.find(({ name }) => name === sidecar) ?? lrp);
      const volume = mount?.kind === 'volume' ? mount.volume : undefined;
      const volumeId = volume && idOf({ domain: lrp.domain, name: volume });
      return { sidecar, path, source, volume, volumeId, image };
    });

/** The notes with this start, which comes last. The same list: there is nothing to note. */
export function withStart(
  starts: readonly LastStart[],
  lrp: DesiredLrp,
  idOf: IdOf,
  start: Omit<LastStart, 'guid' | 'places'>,
): readonly LastStart[] {
  // The runs of one-shot services have notes of their own.
  if (lrp.completes === 'must' || lrp.rehearsal !== undefined) return starts;
  const places = writtenPlaces(lrp, idOf).slice(0, placesMax);
  const others = starts.filter(({ guid }) => guid !== lrp.guid);
  const hasData = places.length > 0 || start.withAnonymousVolume !== undefined;
  if (!hasData && others.length === starts.length) return starts;
  return [...others, { guid: lrp.guid, places, ...start }].slice(-lastStartsMax);
}
