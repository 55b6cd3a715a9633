/** Host directories that volumes replace: whether they hold data, and whether they may be imported. */

import { isAnonymousVolume } from '../../api/applications/compose-projects.ts';
import type { ComposeContainer, ForeignAsk, ImportedPath } from '../../api/applications/foreign-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { shellWord } from '../../base/core/text.ts';
import { hostMountRefusal, isDataDirectory, isWithin, timeFiles } from '../../model/host-mounts.ts';
import type { CellParts } from '../cell-parts.ts';
import type { EngineContainer, Foreign } from '../foreign.ts';
import type { HostPaths } from './host-paths.ts';

/** Returns the paths that contain data. A file or an unreadable path counts as data. */
export async function usedPaths(host: HostPaths | undefined, paths: readonly string[]): Promise<string[]> {
  if (host === undefined) return [];
  const isUsed = async (given: string): Promise<boolean> => {
    const { path, inode } = await host.resolve(given);
    return inode !== undefined && !(await host.isEmptyFolder(path));
  };
  const used = await Promise.all(paths.map((path) => isUsed(path).catch(() => true)));
  return paths.filter((_path, at) => used[at]);
}

type Host = Pick<CellParts, 'hostPaths' | 'foreign' | 'volumes' | 'clock'>;

/** Lists the running containers that can write to the directory. Ignores mounts of `/`, which monitoring tools use. */
export async function writersOf(
  host: HostPaths,
  foreign: Foreign | undefined,
  directory: string,
  signal: AbortSignal,
): Promise<string[]> {
  const { path, inode } = await host.resolve(directory);
  const overlaps = async (source: string): Promise<boolean> => {
    if (source === '' || source === '/') return false;
    const real = await host.resolve(source).catch(() => ({ path: source, inode: undefined }));
    return (
      isWithin(real.path, path) || isWithin(path, real.path) || (inode !== undefined && real.inode === inode)
    );
  };

  const writers: string[] = [];
  for (const { name, mounts } of (await foreign?.containers(undefined, signal)) ?? [])
    if ((await Promise.all(mounts.map(({ source }) => overlaps(source)))).includes(true)) writers.push(name);
  return writers;
}

/** Lists the containers that mount the resolved directory, or a path in it, read-only. */
export async function readersOf(
  host: HostPaths,
  containers: readonly EngineContainer[],
  path: string,
): Promise<string[]> {
  const readers = new Set<string>();
  for (const { name, readOnlyMounts } of containers)
    for (const { source } of readOnlyMounts)
      if (isWithin((await host.resolve(source).catch(() => ({ path: source }))).path, path))
        readers.add(name);
  return [...readers];
}

/** Checks that a directory can be imported. Call `confirm` after copying it: it throws if the directory has changed. */
export async function beginImport(
  { hostPaths, foreign, volumes, clock }: Host,
  given: string,
  signal: AbortSignal,
) {
  if (hostPaths === undefined) throw new SkepError('InvalidConfig', 'this host does not support mounts');
  const path = await resolveImport(hostPaths, given);

  const [writer] = await writersOf(hostPaths, foreign, path, signal);
  if (writer !== undefined)
    throw new SkepError(
      'ResourceConflict',
      `container ${writer} can write to ${given}, so the copy could be incomplete`,
      {
        hint: `stop it on that host first: docker stop ${shellWord(writer)}`,
      },
    );

  const fingerprint = await hostPaths.fingerprint(path, { clock, signal });
  const confirm = async (set: string): Promise<void> => {
    if ((await hostPaths.fingerprint(path, { clock, signal })) !== fingerprint)
      throw new SkepError('ResourceConflict', `${given} changed during the import, so nothing was imported`, {
        hint: 'stop whatever writes to the directory, and try again',
      });
    await volumes.folders.stamp(set, { importedFrom: { path, fingerprint } });
  };
  return { path, confirm };
}

export async function compareWithImport(
  { hostPaths, foreign, volumes, clock }: Host,
  { path: given, set, mounted = [] }: Omit<Extract<ForeignAsk, { action: 'importedPath' }>, 'action'>,
  signal: AbortSignal,
): Promise<ImportedPath> {
  if (hostPaths === undefined || (await usedPaths(hostPaths, [given])).length === 0)
    return { state: 'empty', writers: [] };

  const writers = await writersOf(hostPaths, foreign, given, signal);
  const { path } = await hostPaths.resolve(given);
  const unmanaged = ((await foreign?.containers(undefined, signal)) ?? []).filter(
    ({ isManaged }) => !isManaged,
  );
  const users = { writers, readers: await readersOf(hostPaths, unmanaged, path) };
  for (const source of mounted.filter((one) => isWithin(one, given))) {
    const { path: target } = await hostPaths.resolve(source);
    if (!isWithin(target, path)) return { state: 'unknown', ...users, link: { source, target } };
  }

  const { importedFrom } = (await volumes.folders.read(set)) ?? {};
  if (writers.length > 0 || importedFrom?.path !== path) return { state: 'unknown', ...users };

  const isSame = (await hostPaths.fingerprint(path, { clock, signal })) === importedFrom.fingerprint;
  return { state: isSame ? 'unchanged' : 'changed', ...users };
}

/** The containers of a Compose project on this host, with the directories in which they have data. */
export async function composeContainers(
  { hostPaths, foreign }: Host,
  project: string,
  signal: AbortSignal,
): Promise<ComposeContainer[]> {
  const found: ComposeContainer[] = [];
  for (const container of (await foreign?.containers(project, signal)) ?? []) {
    if (container.composeService === undefined) continue;
    const mounts = container.mounts.filter(({ volume }) => volume === undefined || isAnonymousVolume(volume));
    const empty = await Promise.all(mounts.map(({ source }) => isKnownEmpty(hostPaths, source)));
    const used = mounts.filter((_mount, at) => !empty[at]);
    found.push({
      name: container.name,
      service: container.composeService,
      isRunning: container.isRunning,
      directories: used.filter(({ volume }) => volume === undefined),
      anonymous: used.flatMap(({ volume, target }) => (volume === undefined ? [] : target)),
    });
  }
  return found;
}

/** A missing path may have data: its disk may not be mounted, or systemd may hide it from the agent. */
const isKnownEmpty = async (host: HostPaths | undefined, path: string): Promise<boolean> =>
  (await host?.isEmptyFolder(path).catch(() => false)) === true;

/** Returns the path without symbolic links. Throws unless the host's settings allow containers to read it. */
export async function resolveImport(host: HostPaths, given: string): Promise<string> {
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
