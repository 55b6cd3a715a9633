/** Pins sidecar images and adds volumes for their `VOLUME`s. Both are stored in the revision's services. */

import type { ApplicationSpec } from '../../model/application.ts';
import { unnamedVolumeOf } from '../../model/application-names.ts';
import type { Defined } from '../../model/definition.ts';
import { type DesiredLrp } from '../../model/desired-lrp.ts';
import { instanceName } from '../../model/ids.ts';
import { plainDirectory, volumeAbove } from '../../model/image-data.ts';
import { imageToRun } from '../../model/image-name.ts';
import { type Mount, mountsSchema } from '../../model/mount.ts';
import type { Sidecar } from '../../model/sidecar.ts';
import { volumeMounts } from '../../model/volume-use.ts';
import { endedSidecarsText } from '../../wording/workloads/sidecar-text.ts';
import type { ApiContext } from '../context.ts';
import { findImage } from '../images/early-pull.ts';
import { askable } from '../images/images.ts';
import { pinSidecars, sidecarNotes } from '../images/sidecars.ts';
import type { ServiceChange } from './compare-services.ts';
import { unkept } from './image-volumes.ts';
import type { Kept } from './kept.ts';

/** @param last the running or last-run definition of each LRP */
export async function withWholeSidecars(
  context: ApiContext,
  spec: ApplicationSpec,
  { last, kept, pull }: { last: ReadonlyMap<string, Defined>; kept: Kept; pull: boolean },
  signal: AbortSignal,
): Promise<ApplicationSpec> {
  const services = spec.services.map(async (service) => {
    const { lrp } = service;
    if (kept.lrps.has(lrp.guid) || lrp.sidecars === undefined) return service;
    const before = last.get(lrp.guid);
    const { sidecars = [] } = await pinSidecars(context, before, lrp, signal, { pull });
    const whole = sidecars.map(async (sidecar) => {
      const image = imageToRun(sidecar);
      const { volumes: declared } = await findImage(
        context,
        image,
        askable(context, context.replica.state),
        signal,
      );
      return withImageVolumes(
        sidecar,
        before?.sidecars?.find(({ name }) => name === sidecar.name),
        declared,
      );
    });
    return { ...service, lrp: { ...lrp, sidecars: await Promise.all(whole) } };
  });
  return { ...spec, services: await Promise.all(services) };
}

/**
 * Adds an anonymous volume for each image `VOLUME`, as for a service. Only a new sidecar gets new ones, because a new
 * mount would hide a running sidecar's data. Existing volumes are kept.
 */
function withImageVolumes(
  sidecar: Sidecar,
  before: Sidecar | undefined,
  declared: readonly string[] = [],
): Sidecar {
  const mountAt = (path: string): Mount => ({
    kind: 'volume',
    volume: unnamedVolumeOf(sidecar.name, path),
    each: true,
    path,
  });
  const had = volumeMounts(before ?? {}).flatMap(({ volume, path, each }) =>
    each === true && volume === unnamedVolumeOf(sidecar.name, path) ? path : [],
  );
  const isNew = before === undefined && sidecar.completes !== 'must';
  const fresh = isNew
    ? declared.map(plainDirectory).filter((path) => volumeAbove(sidecar, path) === undefined)
    : [];
  const more = unkept([...had, ...fresh], sidecar).map(mountAt);
  const mounts = [...(sidecar.mounts ?? []), ...more];
  // An image may declare too many paths, or one that cannot be mounted.
  return more.length > 0 && mountsSchema.safeParse(mounts).success ? { ...sidecar, mounts } : sidecar;
}

export function sidecarWarnings(
  context: ApiContext,
  services: readonly ServiceChange[],
  pendingImages: readonly string[] = [],
): string[] {
  const starting = services.filter(({ action, update }) => action === 'create' || update);
  const unknown = starting
    .flatMap(({ next }) => next?.sidecars ?? [])
    .filter((one) => !pendingImages.includes(imageToRun(one)))
    .filter((one) => context.images.volumesOf(imageToRun(one)) === undefined)
    .map(({ name }) => name);
  const unseen = `cannot check which VOLUME paths the image for sidecar ${unknown.join(', ')} declares, because no host has reported having the image yet. Data in a VOLUME that is not listed under \`volumes\` may not be carried over when an instance is replaced`;
  return [
    ...starting.flatMap(({ guid, next }) => sidecarNotes(context, guid, next)),
    ...(unknown.length > 0 ? [unseen] : []),
    ...services.flatMap((one) =>
      one.next && !starting.includes(one) ? endedWarnings(context, one.next) : [],
    ),
  ];
}

/**
 * Only warns, because restarting an exited sidecar restarts the whole instance, which a deployment without changes must
 * not do.
 */
const endedWarnings = ({ replica }: ApiContext, { guid }: DesiredLrp): string[] =>
  [...(replica.state.actual.get(guid) ?? [])].flatMap(([index, { ordinary }]) => {
    const [name, text] = [instanceName(guid, index), endedSidecarsText(ordinary?.value ?? {})];
    return text === '' ? [] : `in ${name}, ${text}. To restart all its containers: skep restart ${name}`;
  });
