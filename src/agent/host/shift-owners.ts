/**
 * Shifts the owners of files from a host without `userns-remap`, so they belong to the same container users on a host
 * with it.
 */
import { chmod, lchown, lstat, readdir } from 'node:fs/promises';
import { type Owner, remappedIds } from '../core/isolation.ts';

/** IDs that are already shifted are kept, so a hard-linked file is shifted only once. */
const onHost = (id: number, root: number): number => (id < Math.min(root, remappedIds) ? id + root : id);

export async function shiftOwners(folder: string, root: Owner, signal: AbortSignal): Promise<void> {
  async function shift(path: Buffer): Promise<void> {
    signal.throwIfAborted();
    const found = await lstat(path);
    await lchown(path, onHost(found.uid, root.uid), onHost(found.gid, root.gid));
    // chown has removed the setuid and setgid bits.
    if (found.isFile() && (found.mode & 0o6000) !== 0) await chmod(path, found.mode);
    if (!found.isDirectory()) return;
    for (const name of await readdir(path, 'buffer'))
      await shift(Buffer.concat([path, Buffer.from('/'), name]));
  }
  const { uid } = await lstat(folder);
  if (onHost(uid, root.uid) !== uid) await shift(Buffer.from(folder));
}
