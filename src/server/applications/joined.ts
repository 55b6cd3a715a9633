/**
 * Checks whether a nested `VOLUME` is stored in its enclosing volume, and whether a plan would leave its data behind.
 */

import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { ApplicationService } from '../../model/application.ts';
import type { Revision } from '../../model/application-record.ts';
import type { DesiredLrpSpec } from '../../model/desired-lrp.ts';
import { plainDirectory, volumeAbove } from '../../model/image-data.ts';
import { unmounted, volumeText } from '../../model/volume-use.ts';
import type { Adoption } from '../../wording/applications/adoption.ts';
import { askCell } from '../ask-cell.ts';
import type { ApiContext } from '../context.ts';
import { type MissedData, movedMounts } from '../mounts/moved-mounts.ts';
import { recordsOf } from './volumes.ts';

const deadlineMs = 10_000;

/**
 * Whether the service's data at `path` is stored in the enclosing volume. After `skep down`, only a marker in the
 * volume records that. Throws if a new volume could hide data that no service claims.
 */
export async function hasJoined(
  context: ApiContext,
  target: Revision,
  { name, lrp }: ApplicationService,
  path: string,
  signal: AbortSignal,
): Promise<boolean> {
  const { state } = context.replica;
  const mount = volumeAbove(lrp, path);
  if (mount === undefined || mount.readOnly === true) return false;

  const volume = recordsOf(state, target, mount.volume).find(({ isNew }) => isNew !== true);
  const home = volume?.home;
  if (volume === undefined || home === undefined) return false;

  const text = volumeText(volume);
  const below = path.slice(plainDirectory(mount.path).length + 1);
  const place = { setId: volume.data, subpath: mount.subpath, below };
  const { owner } = await askCell(context, home, 'dataOwner', place, signal, deadlineMs).catch(
    (cause: unknown) => {
      const message = `could not check on host ${home} whether volume ${text} contains ${name}'s data for ${path}: ${messageOf(cause)}`;
      throw new SkepError('Unavailable', message, { hint: 'try again when the host is responding', cause });
    },
  );
  if (owner === undefined) return false;

  const service = target.services.find((one) => owner.startsWith(`${one.lrp.guid}/`));
  if (service !== undefined) return service.name === name;
  throw new SkepError(
    'InvalidStateTransition',
    `${name} would start with an empty ${path}, but volume ${text} contains ${owner}'s data for that path`,
    {
      hint: `to transfer the data to ${name}, mount the volume only in that service, set its replicas to 1 and deploy ${target.name}. To start without the data, list ${path} under \`volumes\``,
    },
  );
}

/**
 * Finds the `VOLUME`s in which a service would start without its data: an adopted volume lacks it, or a mount has
 * moved.
 * @param folders the `VOLUME`s of its image
 * @param before the LRP that runs now
 */
export function missedData(
  { name, lrp }: ApplicationService,
  folders: readonly string[],
  before: Pick<DesiredLrpSpec, 'mounts'> | undefined,
  adoptions: readonly Adoption[],
): MissedData[] {
  const left = unmounted([...new Set(folders)], lrp).flatMap((path) => {
    const adopted = adoptions.find(({ entry }) => entry === volumeAbove(lrp, path)?.volume);
    if (adopted === undefined) return [];
    const warning = `${name} will start with an empty ${path}. Docker stores that data in an anonymous volume, not in ${adopted.volume.name}. To migrate it, find the volume with 'docker inspect', declare it with \`name:\`, and mount it at ${path}`;
    return { path, warning };
  });
  return [...left, ...movedMounts(name, before ?? {}, lrp, folders)];
}
