/** What the answers of cells and registries about an image mean: which digest to pin, and what a plan warns of. */

import { uncheckedImageText } from '../../../api/images/image-copies.ts';
import type { HeldImage, Platform, RegistryImage } from '../../../api/images/image-shapes.ts';
import { someOf } from '../../../base/core/text.ts';
import type { Defined } from '../../../model/definition.ts';
import type { CellId } from '../../../model/ids.ts';
import { fullImageName, isBuiltName } from '../../../model/image-name.ts';

/** What each cell that answered has under a name. */
export type Held = ReadonlyMap<CellId, HeldImage | undefined>;

/** What the registry has under a name, or why nobody knows. */
export type InRegistry = RegistryImage | { readonly reason: string; readonly isUnanswered?: true };

/** Somebody loaded or built the image on a host, so its name is about that one and not about a registry. */
export function isOnlyOnHosts(held: Held): boolean {
  return [...held.values()].some((image) => image?.isFromRegistry === false);
}

type Named = Pick<Defined, 'image' | 'imageDigest'>;

/**
 * The digest to pin. Undefined: the name is kept.
 *
 * @param before what the LRP should run so far. If nobody knows what its name means now, it keeps its image
 *
 * @param found undefined: no registry was asked, because the image is only on hosts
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

export interface ImageOutlook {
  /** One sentence each. */
  readonly warnings: readonly string[];
  /** The `VOLUME`s of the images that run. */
  readonly deletes: readonly string[];
}

export interface OutlookFacts {
  readonly guid: string;
  /** What is to run. */
  readonly after: Named;
  /** Only asked when no digest is pinned. */
  readonly held: Held;
  /** The hosts that are missing from `held` because they did not respond. */
  readonly silent: readonly CellId[];
  /** Undefined: nobody asked. */
  readonly found: InRegistry | undefined;
  /** What the cells with instances run. Undefined: the cell did not answer. */
  readonly running: readonly (HeldImage | undefined)[];
  /** Of all cells. */
  readonly platforms: readonly Platform[];
}

export function outlookOf(facts: OutlookFacts): ImageOutlook {
  const { after, running } = facts;
  const images = running.filter((image) => image !== undefined);
  const isUnknown = running.length > 0 && images.length === 0;
  const warnings = [
    after.imageDigest === undefined ? differing(facts) : undefined,
    after.imageDigest === undefined ? nowhere(facts) : undefined,
    unfit(facts),
    isUnknown
      ? `the hosts running ${facts.guid} did not respond. If the service has data in an anonymous volume, the new instances will start without that data. To check, run the command again when the hosts are reachable`
      : undefined,
  ];
  return {
    warnings: warnings.filter((warning) => warning !== undefined),
    deletes: [...new Set(images.flatMap(({ volumes }) => volumes))].sort(),
  };
}

/** More cells than this are only counted. */
const namedCells = 5;

function differing({ after, held }: OutlookFacts): string | undefined {
  const having = [...held].flatMap(([cellId, image]) =>
    image === undefined ? [] : [{ cellId, id: image.id, fingerprint: image.fingerprint }],
  );
  // Engines with another kind of store give the same image another id.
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

function nowhere({ after, held, silent, found }: OutlookFacts): string | undefined {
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
