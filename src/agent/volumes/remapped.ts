/** With Docker's `userns-remap`, volume files are owned by the host IDs that container users are mapped to. */
import { SkepError } from '../../base/core/errors.ts';
import { isRemapped, type Owner, ownerText } from '../core/isolation.ts';
import type { HostPaths } from './host-paths.ts';
import { onDisk } from './open.ts';

/**
 * Makes the remapped root the owner of an empty volume, and rejects data whose owner does not match this host's
 * mapping.
 * @param root the host IDs of container root, or undefined if remapping is off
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
