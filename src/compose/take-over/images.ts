/** A migration keeps the images that are running, because a newer one could change the data and prevent a rollback. */

import { SkepError } from '../../base/core/errors.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import { fullImageName, isBuiltName, isExact, splitImage, withoutDigest } from '../../model/image-name.ts';
import type { Old } from './old.ts';
import { memberFor } from './order.ts';
import { titleOf } from './review.ts';

export interface RunningImage {
  readonly service: string;
  /** The image's name in the deployment. */
  readonly image: string;
  /** A registry digest if `isInRegistry`, and otherwise the image's ID in the original engine. */
  readonly id: string;
  readonly isInRegistry: boolean;
}

export const pullHint = 'To use the images in the Compose file instead, add --pull';

/** Throws if the file names a different image. Swarm services that did not resolve their tag have nothing to pin. */
export function runningImages(spec: ApplicationSpec, olds: readonly Old[]): RunningImage[] {
  return olds.flatMap((old) => {
    const { image } = memberFor(spec, old) ?? {};
    const containers = old.containers.filter(({ State }) => State.Running || !old.isUp);
    const named = old.service?.Spec.TaskTemplate.ContainerSpec?.Image ?? containers[0]?.Config.Image;
    if (image === undefined || named === undefined) return [];

    const names = [named, withoutDigest(named)].map(fullImageName);
    if (!isBuiltName(image) && !names.includes(fullImageName(image)))
      throw new SkepError(
        'InvalidStateTransition',
        `${titleOf(old)} uses image ${named}, but the Compose file specifies ${image}`,
        {
          hint: `migrate with ${withoutDigest(named)}, and update afterwards. ${pullHint}`,
        },
      );
    if (new Set(containers.map(({ Image }) => Image)).size > 1)
      throw new SkepError('InvalidStateTransition', `${titleOf(old)} use different versions of ${named}`, {
        hint: `recreate them from one image first. ${pullHint}`,
      });

    const isInRegistry = old.service !== undefined;
    const id = isInRegistry ? splitImage(named).digest : containers[0]?.Image;
    return id === undefined || isExact(image) ? [] : { service: old.key, image, id, isInRegistry };
  });
}

/** @param pins digests by the name of a service or sidecar */
export function withPins(spec: ApplicationSpec, pins: ReadonlyMap<string, string>) {
  const digests: Record<string, string> = {};
  const services = spec.services.map((service) => {
    const { name, lrp } = service;
    const digest = pins.get(name);
    if (digest !== undefined) digests[lrp.guid] = digest;

    // Only a sidecar with `after` can be a service in the file.
    const sidecars = lrp.sidecars?.map((one) =>
      one.after && pins.has(one.name) ? { ...one, imageDigest: pins.get(one.name) } : one,
    );
    return sidecars ? { ...service, lrp: { ...lrp, sidecars } } : service;
  });
  return { spec: { ...spec, services }, ...(Object.keys(digests).length > 0 && { digests }) };
}
