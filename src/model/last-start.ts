/** A cell records the mounts and images of each LRP's last start, because a restored store may not have them. */
import { z } from 'zod';
import { containerOf, dataPlaces } from './data-places.ts';
import type { DesiredLrp } from './desired-lrp.ts';
import { processGuidSchema } from './ids.ts';
import { imageToRun } from './image-name.ts';
import type { VolumeId } from './volume-use.ts';

/** Capped to keep the presence record small. */
export const lastStartsMax = 64;
const placesMax = 8;

const writtenPlaceSchema = z.object({
  /** Omitted for the main container. */
  sidecar: z.string().optional(),
  path: z.string(),
  /** As in `DataPlace`. */
  source: z.string(),
  /** Volume name. Omitted for a bind mount. */
  volume: z.string().optional(),
  /** Stable across renames. Omitted for bind mounts and per-instance volumes. */
  volumeId: z.string().optional(),
  image: z.string(),
});
export type WrittenPlace = Readonly<z.infer<typeof writtenPlaceSchema>>;

export const lastStartSchema = z.object({
  guid: processGuidSchema,
  places: z.array(writtenPlaceSchema).max(placesMax),
  /** The definition that ran, if its container had an anonymous volume. No other definition inherits that data. */
  withAnonymousVolume: z.string().optional(),
  /** Start time, by the host's clock. */
  at: z.number(),
  /** The store's last restore time as of this start, or 0 if it had never been restored. */
  restoredAt: z.number(),
});
export type LastStart = Readonly<z.infer<typeof lastStartSchema>>;

type IdOf = (volume: VolumeId) => string | undefined;

/** Returns the volumes and host directories that the LRP's containers can write to. */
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

/** Appends this start to the history. Returns the same array if there is nothing to record. */
export function withStart(
  starts: readonly LastStart[],
  lrp: DesiredLrp,
  idOf: IdOf,
  start: Omit<LastStart, 'guid' | 'places'>,
): readonly LastStart[] {
  // One-shot runs are recorded separately.
  if (lrp.completes === 'must' || lrp.rehearsal !== undefined) return starts;
  const places = writtenPlaces(lrp, idOf).slice(0, placesMax);
  const others = starts.filter(({ guid }) => guid !== lrp.guid);
  const hasData = places.length > 0 || start.withAnonymousVolume !== undefined;
  if (!hasData && others.length === starts.length) return starts;
  return [...others, { guid: lrp.guid, places, ...start }].slice(-lastStartsMax);
}
