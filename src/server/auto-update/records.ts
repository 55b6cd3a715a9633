/** Reads and writes the records of watched images. */
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import type { ImageWatch, WatchImage } from '../../model/image-watch.ts';
import { keyOf } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ApiContext, Call } from '../context.ts';
import { isAbout } from '../images/watch-findings.ts';
import { decodeRecord, put, write } from '../write.ts';

export interface Watched {
  readonly lrp: DesiredLrp;
  readonly setting: WatchImage;
  readonly watch: ImageWatch;
}

/** Returns the watched LRPs whose record matches their desired image, sorted by name. */
export function watchedIn(state: ClusterState): Watched[] {
  return [...state.watchedLrps].sort().flatMap((guid) => {
    const lrp = state.desired.get(guid)?.value;
    const watch = state.imageWatches.get(guid)?.value;
    if (lrp?.watchImage === undefined || lrp.removedAt !== undefined) return [];
    return watch !== undefined && isAbout(watch, lrp) ? { lrp, setting: lrp.watchImage, watch } : [];
  });
}

/** @param change returns undefined to write nothing */
export async function changeWatch(
  context: ApiContext,
  call: Call,
  guid: ProcessGuid,
  change: (old: ImageWatch | undefined) => ImageWatch | undefined,
): Promise<void> {
  const key = keyOf('imageWatch', { guid });
  await write(context, call, [key], ([record]) => {
    const next = change(decodeRecord('imageWatch', record));
    return { puts: next === undefined ? [] : [put(key, next)], result: undefined };
  });
}
