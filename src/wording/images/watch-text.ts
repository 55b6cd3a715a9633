/** Describes the `watchImage` setting and its results. */

import type { Difference } from '../../api/status/plan-shapes.ts';
import { spanOf } from '../../base/core/words.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { splitImage } from '../../model/image-name.ts';
import type { WatchImage } from '../../model/image-watch.ts';

export const hoursText = ({ autoUpdate, timeZone = 'UTC' }: WatchImage): string =>
  `${autoUpdate} (${timeZone})`;

export function watchText(watch: WatchImage | undefined): string {
  if (watch === undefined) return 'off';
  const what =
    watch.autoUpdate === undefined
      ? 'report new images'
      : `${watch.rehearse ? 'rehearse and ' : ''}update during ${hoursText(watch)}`;
  return watch.everyMs === undefined ? what : `${what}, check every ${spanOf(watch.everyMs)}`;
}

/**
 * A tag without digits, such as `latest`, is assumed to move. Other tags may never change even as new versions are
 * released.
 */
export function withoutNewsText(image: string, highestTag: string | undefined): string {
  const { tag = 'latest' } = splitImage(image);
  if (highestTag === tag || !/\d/.test(tag)) return 'up to date';
  if (highestTag === undefined) return 'the tag still points to the same image; other tags were not checked';
  return `latest in its release series; ${highestTag} is also available`;
}

type Watching = Pick<DesiredLrp, 'watchImage'>;

export function watchDifferences(
  { watchImage: old }: Watching,
  { watchImage: next }: Watching,
): Difference[] {
  const [before, after] = [watchText(old), watchText(next)];
  return before === after && old?.everyMs === next?.everyMs ? [] : [{ field: 'watch image', before, after }];
}

export const watchChanges = (before: Watching, next: Watching): string[] =>
  watchDifferences(before, next).map(({ field, after }) => `${field}: ${after}`);
