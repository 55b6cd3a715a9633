/**
 * Decides which images go when the disk fills. Only images that Skep brought may go, and only while no container and no
 * recent definition needs them. In doubt an image stays.
 */

import type { Millis } from '../../../model/ids.ts';
import { fullImageName, repositoryOf, splitImage } from '../../../model/image-name.ts';
import type { StoredImage } from '../../core/stored-image.ts';

/** An image that Skep pulled or received. */
export interface PulledImage {
  readonly id: string;
  /** As they were asked for. */
  readonly names: readonly string[];
  readonly at: Millis;
  /** No registry could give it again. */
  readonly isPushed?: boolean | undefined;
}

/** Removing an image takes a second, and the disk is looked at again soon. */
const removedMax = 8;
const enoughBytes = 512 * 1_048_576;

/** A push comes before the definition that names it, and other builds or a question may lie between them. */
const awaitedMs = 3_600_000;

export const isJustPushed = ({ isPushed, at }: PulledImage, now: Millis): boolean =>
  isPushed === true && now - at < awaitedMs;

/** Images that Skep pulled and no container uses, the oldest first. Each has all names under which somebody may need it. */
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
      // Another name is from somebody else, who may want the image.
      if (!image.names.every((name) => names.some((asked) => comesWith(asked, name)))) return [];
      return [{ ...image, names: [...new Set([id, ...names, ...image.names])] }];
    });
}

/** Whether an image gets this name when Skep pulls it as `asked`. */
function comesWith(asked: string, name: string): boolean {
  if (splitImage(name).digest !== undefined) return repositoryOf(name) === repositoryOf(asked);
  const { name: repository, tag, digest } = splitImage(asked);
  const isOnlyDigest = tag === undefined && digest !== undefined;
  return !isOnlyDigest && fullImageName(name) === fullImageName(`${repository}:${tag ?? 'latest'}`);
}

/**
 * The ids of those that go now: the oldest, until they free enough.
 *
 * @param needed names that the cluster needs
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
