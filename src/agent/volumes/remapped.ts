/** Under Docker's `userns-remap`, the files of a volume have the ids that the users of containers have on the host. */
import { SkepError } from '../../base/core/errors.ts';
import { isRemapped, type Owner, ownerText } from '../core/isolation.ts';
import type { HostPaths } from './host-paths.ts';
import { onDisk } from './open.ts';

/**
 * Gives an empty volume to root of the containers, and refuses data with the owners of another host.
 * @param root who that is on this host. Undefined: the engine remaps nobody
 */
export async function requireOwners(
  paths: HostPaths,
  volume: { readonly name: string; readonly path: string },
  root: Owner | undefined,
): Promise<void> {
  if (root === undefined) return;
  const { name, path } = volume;
  const owner = await onDisk(() => paths.ownerOf(path));
  if (isRemapped(owner, root)) return;
  if (await onDisk(() => paths.isEmptyFolder(path))) return await onDisk(() => paths.give(path, root));
  throw new SkepError(
    'InvalidRequest',
    `volume ${name} is owned by ${ownerText(owner)}, which appears as nobody in containers because Docker remaps root to ${ownerText(root)} on this host. Change the ownership of ${path}; see docs/reference/containers.md#userns-remap`,
  );
}
