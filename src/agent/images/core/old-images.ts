/**
 * Chooses which images to remove when the disk fills up: only those that Skep pulled or received, and that no container
 * or recent definition needs. When in doubt, an image is kept.
 */

import type { Millis } from '../../../model/ids.ts';
import { fullImageName, repositoryOf, splitImage } from '../../../model/image-name.ts';
import type { StoredImage } from '../../core/stored-image.ts';

/** An image that Skep pulled or received. */
export interface PulledImage {
  readonly id: string;
  /** The names it was requested by. */
  readonly names: readonly string[];
  readonly at: Millis;
  /** A pushed image cannot be pulled again from a registry. */
  readonly isPushed?: boolean | undefined;
}

/** Each removal takes a second, and the disk is checked again soon. */
const removedMax = 8;
const enoughBytes = 512 * 1_048_576;

/** An image is pushed before the definition that uses it, possibly with other builds or a prompt in between. */
const awaitedMs = 3_600_000;

export const isJustPushed = ({ isPushed, at }: PulledImage, now: Millis): boolean =>
  isPushed === true && now - at < awaitedMs;

/**
 * Returns the images that Skep pulled and no container uses, oldest first, each with every name that could refer to it.
 */
export function unusedImages(
  pulled: readonly PulledImage[],
  stored: readonly StoredImage[],
): readonly StoredImage[] {
  const listed = new Map(stored.map((image) => [image.id, image]));
  return pulled
    .toSorted((a, b) => a.at - b.at)
    .flatMap(({ id, names }) => {
      const image = listed.get(id);
      if (image === undefined || image.isUsed) return [];
      // Any other name was added outside Skep, by someone who may still want the image.
      if (!image.names.every((name) => names.some((asked) => comesWith(asked, name)))) return [];
      return [{ ...image, names: [...new Set([id, ...names, ...image.names])] }];
    });
}

/** Whether pulling `asked` also gives the image this name. */
function comesWith(asked: string, name: string): boolean {
  if (splitImage(name).digest !== undefined) return repositoryOf(name) === repositoryOf(asked);
  const { name: repository, tag, digest } = splitImage(asked);
  const isOnlyDigest = tag === undefined && digest !== undefined;
  return !isOnlyDigest && fullImageName(name) === fullImageName(`${repository}:${tag ?? 'latest'}`);
}

/**
 * Returns the IDs of the images to remove, oldest first, until enough space is freed.
 * @param needed image names that the cluster needs
 */
export function imagesToRemove(
  unused: readonly StoredImage[],
  needed: ReadonlySet<string>,
): readonly string[] {
  const gone: string[] = [];
  let freed = 0;
  for (const { id, names, bytes } of unused) {
    if (freed >= enoughBytes || gone.length >= removedMax) break;
    if (names.some((name) => needed.has(name))) continue;
    gone.push(id);
    freed += bytes;
  }
  return gone;
}
