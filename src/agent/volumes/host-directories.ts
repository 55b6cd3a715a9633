/** Host directories that volumes replace: whether they hold data, and whether they may be imported. */

import { SkepError } from '../../base/core/errors.ts';
import { hostMountRefusal, isDataDirectory, timeFiles } from '../../model/host-mounts.ts';
import type { HostPaths } from './host-paths.ts';

/** A file or an unreadable path counts as data. */
export async function usedPaths(host: HostPaths | undefined, paths: readonly string[]): Promise<string[]> {
  if (host === undefined) return [];
  const isUsed = async (given: string): Promise<boolean> => {
    const { path, inode } = await host.resolve(given);
    return inode !== undefined && !(await host.isEmptyFolder(path));
  };
  const used = await Promise.all(paths.map((path) => isUsed(path).catch(() => true)));
  return paths.filter((_path, at) => used[at]);
}

/** Returns the path without symbolic links. Throws unless the host's settings allow containers to read it. */
export async function resolveImport(host: HostPaths | undefined, given: string): Promise<string> {
  if (host === undefined) throw new SkepError('InvalidConfig', 'this host does not support mounts');
  const { path, inode } = await host.resolve(given);
  if (!isDataDirectory(path))
    throw new SkepError('InvalidRequest', `${given} resolves to the system path ${path}`);

  const refusal = hostMountRefusal({ source: path, readOnly: true }, await host.allowed());
  if (refusal !== undefined) {
    const hint = `${refusal.hint} in its /etc/skep/agent.yaml, then run: systemctl reload skep`;
    throw new SkepError('InvalidRequest', `the host ${refusal.text}`, { hint });
  }

  // An empty directory may be the mount point of a missing disk.
  if (inode === undefined || (await host.isEmptyFolder(path).catch(() => true)))
    throw new SkepError('ResourceNotFound', `${given} on the host is missing, empty or not a directory`);
  return path;
}

/** Many Compose files mount /etc/timezone, which Debian 13 no longer has. The container keeps its image's file. */
export async function isMissingTimeFile(host: HostPaths, source: string): Promise<boolean> {
  return timeFiles.includes(source) && (await host.resolve(source)).inode === undefined;
}
