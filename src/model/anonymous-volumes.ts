/** Skep stores a Compose service's anonymous volumes under names that it derives from the service and the path. */

import { unnamedVolumeOf } from './application-names.ts';
import type { DesiredLrpSpec } from './desired-lrp.ts';
import { type VolumeMount, volumeMounts } from './volume-use.ts';

/** @param declared the application's volumes. A named one can look like an anonymous one, but also has a Docker name */
export function anonymousMounts(
  service: string,
  lrp: Pick<DesiredLrpSpec, 'mounts' | 'sidecars'>,
  declared: readonly { readonly name: string; readonly adopt?: string | undefined }[] = [],
): VolumeMount[] {
  const owners = [service, ...(lrp.sidecars ?? []).map(({ name }) => name)];
  return volumeMounts(lrp).filter(({ volume, path, each }) => {
    if (each !== true || declared.some(({ name, adopt }) => name === volume && adopt !== undefined))
      return false;
    // A volume for an image's VOLUME gets a numeric suffix if its name is taken.
    return owners.some((owner) =>
      [volume, volume.replace(/-\d+$/, '')].includes(unnamedVolumeOf(owner, path)),
    );
  });
}

/** Identifies the plan's warning, which does not apply with `skep up -V`. */
export const keptAnonymousText = 'reuses its anonymous volume';
