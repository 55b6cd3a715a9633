/** Servers check mounts against an application's grants as plain text. The cell checks again with symlinks resolved. */
import { dirname } from 'node:path';
import type { DirectoryGrants } from '../../api/volumes/volume-protocol.ts';
import { SkepError } from '../../base/core/errors.ts';
import { shellWord } from '../../base/core/text.ts';
import { coversPath, grantedPath, type HostPath, isWithin, timeFiles } from '../../model/host-mounts.ts';
import type { HostPaths } from './host-paths.ts';

/** Throws if the mount is inside a granted directory but resolves outside all of them. */
export async function requireGranted(
  paths: HostPaths,
  grants: DirectoryGrants | undefined,
  mount: HostPath,
  real: string,
): Promise<void> {
  const { source, readOnly } = mount;
  if (grants === undefined || real === source || (readOnly && timeFiles.includes(source))) return;
  const [granted, revoked] = [grants.granted.map(grantedPath), grants.revoked.map(grantedPath)];
  const bounds = [...granted, ...revoked.filter((grant) => coversPath(grant, mount))];
  // Only an operator could have specified a path outside the grants.
  if (!bounds.some((grant) => coversPath(grant, mount))) return;

  const writable = await Promise.all(
    [...granted, ...revoked].filter((grant) => !grant.readOnly).map((grant) => realPath(paths, grant.source)),
  );
  for (const bound of bounds) {
    const root = await rootOf(paths, bound.source, writable);
    if (coversPath({ ...bound, source: root }, { source: real, readOnly })) return;
  }

  const grant = `skep user grant ${grants.application} --host-dir ${shellWord(readOnly ? `${real}:ro` : real)}`;
  throw new SkepError(
    'InvalidRequest',
    `${source} resolves to ${real}, which the application is not allowed to mount; remove the symlink, or ask an admin to run: ${grant}`,
  );
}

/** A grant that cannot be resolved on this host must not block mounts under other grants. */
const realPath = (paths: HostPaths, path: string): Promise<string> =>
  paths.resolve(path).then(
    (found) => found.path,
    () => path,
  );

/** Resolves a granted directory, which may be a symlink unless the application could have created it. */
async function rootOf(paths: HostPaths, folder: string, writable: readonly string[]): Promise<string> {
  for (let above = dirname(folder); above !== '/'; above = dirname(above)) {
    const real = await realPath(paths, above);
    if (writable.some((directory) => isWithin(real, directory))) return folder;
  }
  return await realPath(paths, folder);
}
