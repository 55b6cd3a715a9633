/** Checks that a container writes to the directory that Skep copies. Its mount follows a directory that is renamed. */
import { readFile, realpath, stat } from 'node:fs/promises';
import { isWithin } from '../../model/host-mounts.ts';
import { type FileSystemPath, parseMounts } from '../core/mount-table.ts';
import type { FindStrayWrites } from '../volumes/cell-volumes.ts';
import { mountsOfCopy, type VolumeMount } from '../volumes/core/volume-mounts.ts';

export const findStrayWrites: FindStrayWrites = async ({ pid, writableMounts }, label, path) => {
  if (writableMounts === undefined) return undefined;

  const root = await realpath(path);
  const mounts = mountsOfCopy(writableMounts, label, root);
  // The data directory is a symlink that pointed elsewhere when the container was created.
  if (mounts.length === 0) return writableMounts.map(({ source }) => source).join(' or ');

  for (const mount of mounts) {
    const { directory, identity } = await inspectMount(pid, mount);
    const candidates = [root + mount.subpath, ...(isWithin(directory, root) ? [directory] : [])];
    const identities = await Promise.all(candidates.map(directoryIdentity));
    if (identity !== undefined && identities.includes(identity)) continue;
    return directory === candidates[0] ? `a directory that was replaced by ${directory}` : directory;
  }
  return undefined;
};

/** Returns the device and inode, or undefined if the path cannot be read. */
export const directoryIdentity = (path: string): Promise<string | undefined> =>
  stat(path, { bigint: true }).then(
    ({ dev, ino }) => `${dev} ${ino}`,
    () => undefined,
  );

/** Uses the engine's source if the mount is not visible, as in a sandboxed container or behind a symlink in the image. */
async function inspectMount(pid: number, { source, target }: VolumeMount) {
  const mountinfo = await readFile(`/proc/${pid}/mountinfo`, 'utf8').catch(() => '');
  const entry = parseMounts(mountinfo).findLast(({ point }) => point === target);
  const identity = entry && (await directoryIdentity(`/proc/${pid}/root${target}`));
  if (entry === undefined || identity === undefined)
    return { directory: source, identity: await directoryIdentity(source) };

  return { directory: (await hostPathOf(entry)) ?? source, identity };
}

async function hostPathOf({ device, root }: FileSystemPath): Promise<string | undefined> {
  const [mount] = parseMounts(await readFile('/proc/self/mountinfo', 'utf8'))
    .filter((one) => one.device === device && isWithin(root, one.root))
    .sort((a, b) => a.root.length - b.root.length);
  return (
    mount && `${mount.point}/${root.slice(mount.root.length)}`.replace(/\/+/g, '/').replace(/(.)\/$/, '$1')
  );
}
