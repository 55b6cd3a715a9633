/** Describes a mirror for the status, `skep why` and the terminal UI. */
import { formatMb } from '../../base/core/text.ts';
import type { Volume } from '../../model/volume.ts';
import { pairedFollower } from '../../model/volume-mirror.ts';

/** Such as `mirror on b, lag <1 MiB`. Empty if the volume has no mirror. */
export function mirrorSummary({ mirror }: Pick<Volume, 'mirror'>): string {
  if (mirror === undefined) return '';

  const [paired, newest] = [pairedFollower(mirror), mirror.followers.at(-1)];
  if (paired === undefined) return newest ? `mirror on ${newest.cellId}, not in sync` : 'no mirror';

  const lag = mirror.lagMb === undefined ? '' : `, lag <${formatMb(mirror.lagMb)}`;
  return `mirror on ${paired.cellId}${lag}${newest === paired ? '' : `, moving to ${newest?.cellId}`}`;
}

export function mirrorText({ home, mirror }: Pick<Volume, 'home' | 'mirror'>): string {
  if (mirror === undefined || home === undefined) return '';

  const gaps = mirror.notMirrored?.join(', ');
  return `primary on ${home}, ${mirrorSummary({ mirror })}${gaps ? `. Not mirrored: ${gaps}` : ''}`;
}

export const alteredText = 'its directory was emptied, replaced or rolled back outside Skep';
