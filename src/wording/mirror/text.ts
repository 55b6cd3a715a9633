/** Describes a mirror for the status, `skep why` and the terminal UI. */
import { formatMb } from '../../base/core/text.ts';
import type { Volume } from '../../model/volume.ts';
import { pairedFollower } from '../../model/volume-mirror.ts';
import { volumeText } from '../../model/volume-use.ts';

export const noNetworkingText =
  "mirrors require service networking, which is unavailable on the volume's host";

/** Such as `mirror on b, lag <1 MiB`. Empty if the volume has no mirror. */
export function mirrorSummary({ mirror }: Pick<Volume, 'mirror'>): string {
  if (mirror === undefined) return '';

  const [paired, newest] = [pairedFollower(mirror), mirror.followers.at(-1)];
  if (paired === undefined) return newest ? `mirror on ${newest.cellId}, not in sync` : 'no mirror';

  const lag = mirror.lagMb === undefined ? '' : `, lag <${formatMb(mirror.lagMb)}`;
  return `mirror on ${paired.cellId}${lag}${newest === paired ? '' : `, moving to ${newest?.cellId}`}`;
}

export function mirrorText({ home, mirror, fallback }: Pick<Volume, 'home' | 'mirror' | 'fallback'>): string {
  if (fallback !== undefined) return `the database ${fallbackText(fallback.reason)}`;
  if (mirror === undefined || home === undefined) return '';

  const gaps = mirror.notMirrored?.join(', ');
  return `primary on ${home}, ${mirrorSummary({ mirror })}${gaps ? `. Not mirrored: ${gaps}` : ''}`;
}

export const alteredText = 'its directory was emptied, replaced or rolled back outside Skep';

/**
 * The warning for an operation that discards a volume's mirror. Empty if it has none.
 * @param cause such as `the restore`
 */
export function rebuildWarnings(
  volume: Pick<Volume, 'domain' | 'name' | 'mirror'> | undefined,
  cause: string,
): string[] {
  if (!volume?.mirror?.followers.length) return [];
  return [
    `${cause} discards the mirror of volume ${volumeText(volume)}, so the database cannot fail over until a new mirror is in sync`,
  ];
}

export const mirrorRemovalText = (volume: string): string =>
  `this deletes the mirror of volume ${volume}, so recent commits can be lost if its host fails`;

/** Begins the reason for a database that could be mirrored, but whose application has other data. */
export const otherDataText = 'it recovers to the same instant as';

export const fallbackText = (reason: string): string =>
  reason.startsWith(otherDataText)
    ? `uses periodic copies, so that ${reason}`
    : `uses periodic copies, because it cannot be mirrored: ${reason}`;
