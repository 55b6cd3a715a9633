/** Interprets cell and registry responses about an image: which digest to pin and what a plan should warn about. */

import { uncheckedImageText } from '../../../api/images/image-copies.ts';
import type { HeldImage, Platform, RegistryImage } from '../../../api/images/image-shapes.ts';
import { someOf } from '../../../base/core/text.ts';
import type { Defined } from '../../../model/definition.ts';
import type { CellId } from '../../../model/ids.ts';
import { fullImageName, isBuiltName } from '../../../model/image-name.ts';

/** The image that each responding cell has under a given name. */
export type Held = ReadonlyMap<CellId, HeldImage | undefined>;

/** The registry's image for a name, or the reason the lookup failed. */
export type InRegistry = RegistryImage | { readonly reason: string; readonly isUnanswered?: true };

/** True if the image was built or loaded on a host, in which case its name does not refer to a registry. */
export function isOnlyOnHosts(held: Held): boolean {
  return [...held.values()].some((image) => image?.isFromRegistry === false);
}

type Named = Pick<Defined, 'image' | 'imageDigest'>;

/**
 * Returns the digest to pin, or undefined to leave the name unpinned.
 *
 * @param before the LRP's current image, whose digest is kept if the same name cannot be resolved
 * @param found undefined if the image exists only on hosts, so no registry was queried
 */
export function digestToPin(
  image: string,
  before: Named | undefined,
  found: InRegistry | undefined,
): string | undefined {
  if (found === undefined) return undefined;
  if ('digest' in found) return found.digest;
  const isSameName = before !== undefined && fullImageName(before.image) === fullImageName(image);
  return isSameName ? before.imageDigest : undefined;
}

export interface OutlookFacts {
  /** The image will be loaded before the deployment. */
  readonly isPending?: boolean;
  /** The image to deploy. */
  readonly after: Named;
  /** Queried only when no digest is pinned. */
  readonly held: Held;
  /** The hosts that are missing from `held` because they did not respond. */
  readonly silent: readonly CellId[];
  /** Undefined if no registry was queried. */
  readonly found: InRegistry | undefined;
  /** The platforms of all cells. */
  readonly platforms: readonly Platform[];
}

/** One sentence each. */
export function warningsOf(facts: OutlookFacts): string[] {
  const unpinned = facts.after.imageDigest === undefined ? [differing(facts), nowhere(facts)] : [];
  return [...unpinned, unfit(facts)].filter((warning) => warning !== undefined);
}

/** Maximum number of cells to list by name. */
const namedCells = 5;

function differing({ after, held }: OutlookFacts): string | undefined {
  const having = [...held].flatMap(([cellId, image]) =>
    image === undefined || image.isCopy ? [] : [{ cellId, id: image.id, fingerprint: image.fingerprint }],
  );
  // Different image stores give the same image different IDs.
  const fingerprints = new Map(
    having.filter((one) => one.fingerprint).map((one) => [one.id, one.fingerprint]),
  );
  const groups = [...Map.groupBy(having, ({ id }) => fingerprints.get(id) ?? id).values()];
  if (groups.length < 2) return undefined;
  const named = groups.map((cells) =>
    someOf(
      cells.map(({ cellId }) => cellId),
      namedCells,
    ),
  );
  return `hosts have different images named ${after.image}: ${named.join(' | ')}`;
}

function nowhere({ after, held, silent, found, isPending }: OutlookFacts): string | undefined {
  if (isPending) return undefined;

  const isSomewhere = [...held.values()].some((image) => image !== undefined);
  if (!isSomewhere && isBuiltName(after.image))
    return silent.length > 0
      ? uncheckedImageText(after.image, silent)
      : `image ${after.image} is not on any host yet. To build it, run 'skep up' from its source directory`;
  if (isSomewhere || found === undefined || 'digest' in found) return undefined;
  if (found.isUnanswered === true) return notPinned(after.image);
  if (silent.length > 0)
    return `${uncheckedImageText(after.image, silent)}. It is not available from its registry: ${found.reason}`;
  const why = `could not get image ${after.image} from the registry: ${found.reason}`;
  return held.size === 0
    ? `${why}. Instances can start only on a host that has the image or can pull it. To see which hosts have it: skep image ls`
    : `image ${after.image} is not on any host, and is not available from its registry: ${found.reason}`;
}

export const notPinned = (image: string): string =>
  `no host responded to the lookup of image ${image}, so its tag is not pinned to a digest. Each host uses its local image with that name, or pulls it. To pin it later: skep update NAME --image ${image}`;

function unfit({ after, held, found, platforms }: OutlookFacts): string | undefined {
  const known = found !== undefined && 'digest' in found ? found.platforms : [];
  const local = [...held.values()].flatMap((image) => (image === undefined ? [] : [image.platform]));
  const made = known.length > 0 ? known : local;
  if (made.length === 0 || platforms.length === 0) return undefined;
  if (made.some((one) => platforms.some(({ os, arch }) => one.os === os && one.arch === arch)))
    return undefined;
  const names = (list: readonly Platform[]) =>
    [...new Set(list.map(({ os, arch }) => `${os}/${arch}`))].join(', ');
  return `image ${after.image} is built for ${names(made)}, but the hosts are ${names(platforms)}`;
}
