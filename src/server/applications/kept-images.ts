/** Prevents a file that still specifies the old image from reverting an automatic update. */
import type { ApplicationSpec } from '../../model/application.ts';
import type { Defined } from '../../model/definition.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { splitImage } from '../../model/image-name.ts';
import { isLaterTag } from '../../model/image-series.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { ownLrp } from '../records/applications.ts';

type Image = Pick<Defined, 'image' | 'imageDigest'>;

export interface KeptImages {
  readonly spec: ApplicationSpec;
  /** Keyed by LRP. After `skep down` this is the last image that ran, so that a database is not downgraded. */
  readonly images: ReadonlyMap<ProcessGuid, Image>;
  readonly warnings: readonly string[];
}

function isLater(image: string, than: string): boolean {
  const [later, own] = [splitImage(image), splitImage(than)];
  return later.name === own.name && isLaterTag(later.tag ?? '', own.tag ?? '');
}

export function keptImages(state: ClusterState, file: ApplicationSpec): KeptImages {
  const images = new Map<ProcessGuid, Image>();
  const warnings: string[] = [];
  const services = file.services.map((service) => {
    const { guid, image: named } = service.lrp;
    const watch = state.imageWatches.get(guid)?.value;
    if (watch === undefined || watch.replaced.length === 0) return service;
    const { image, imageDigest } = ownLrp(state, file.name, guid) ?? watch;
    images.set(guid, { image, imageDigest });
    if (!watch.replaced.includes(named) || !isLater(image, named)) return service;
    warnings.push(
      `service ${service.name} will keep using ${image}, because an automatic image update replaced ${named}. Set the image to ${image} in the Compose file. To revert: skep update ${guid} --image ${named}`,
    );
    return { ...service, lrp: { ...service.lrp, image } };
  });
  return { spec: { ...file, services }, images, warnings };
}
