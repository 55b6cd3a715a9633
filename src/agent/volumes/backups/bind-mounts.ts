/** Inspects, backs up and restores bind-mounted directories, within the paths that the host's settings allow. */

import type { AskOf, BackupPart, DirectoryFacts } from '../../../api/volumes/backup-asks.ts';
import { withDeadline } from '../../../base/clock.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { defaultDomain } from '../../../model/defaults.ts';
import { hostMountRefusal, isDataDirectory, isWithin } from '../../../model/host-mounts.ts';
import { writersOf } from '../host-directories.ts';
import { asVolumes, type BoundDirectory } from './as-volumes.ts';
import type { OpenRepository, Repositories } from './ports.ts';
import { leavingRoomForVolumes } from './room.ts';
import type { Work } from './work.ts';

function toolsOf({ cell: { hostPaths }, binds }: Work) {
  if (hostPaths !== undefined && binds !== undefined) return { hostPaths, binds };
  throw new SkepError('InvalidConfig', 'this host does not support backups of bind mounts');
}

async function classify(work: Work, path: string): Promise<DirectoryFacts> {
  const { hostPaths, binds } = toolsOf(work);
  // Resolving a path on an unreachable share would hang.
  if ((await binds.networkMounts(path)).isOnNetwork) return { kind: 'network', realPath: path };

  const [{ path: realPath, inode }, allowed] = [await hostPaths.resolve(path), await hostPaths.allowed()];
  const isOwn = allowed.own.some((own) => isWithin(own, realPath) || isWithin(realPath, own));
  if (isOwn || !isDataDirectory(realPath)) return { kind: 'system', realPath };
  if (hostMountRefusal({ source: realPath }, allowed) !== undefined) return { kind: 'forbidden', realPath };
  if ((await binds.networkMounts(realPath)).isOnNetwork) return { kind: 'network', realPath };
  if (inode === undefined) return { kind: 'missing', realPath };
  const { kind } = await hostPaths.describe(realPath);
  return { kind: kind === 'directory' || kind === 'empty-directory' ? 'directory' : 'file', realPath };
}

async function inspect(work: Work, path: string, measureMs: number | undefined): Promise<DirectoryFacts> {
  const { hostPaths, binds } = toolsOf(work);
  const { cell, signal } = work;
  const facts = await classify(work, path);
  if (facts.kind !== 'directory') return facts;

  const late = () => new SkepError('Timeout', `measuring ${path} took too long`);
  const measure = (ms: number) =>
    withDeadline(cell.clock, ms, signal, late, (within) => binds.size(facts.realPath, within)).catch(
      () => undefined,
    );
  return {
    ...facts,
    hasFiles: await binds.hasFiles(facts.realPath, signal),
    writers: await writersOf(hostPaths, cell.foreign, facts.realPath, signal),
    bytes: measureMs === undefined ? undefined : await measure(measureMs),
  };
}

export const inspectDirectories = (work: Work, { paths, measureMs }: AskOf<'inspectDirectories'>) =>
  Promise.all(paths.map((path) => inspect(work, path, measureMs)));

const obstacles: Record<DirectoryFacts['kind'], string> = {
  directory: 'is a directory',
  missing: 'does not exist',
  file: 'is not a directory',
  network: 'is on a network file system',
  system: 'is a system path',
  forbidden: "is not in the host's cell.allowFolders",
};

async function resolve(work: Work, path: string, ...kinds: DirectoryFacts['kind'][]): Promise<string> {
  const { kind, realPath } = await classify(work, path);
  if (kinds.includes(kind)) return realPath;
  throw new SkepError('InvalidRequest', `${path} ${obstacles[kind]}`);
}

/** Returns the request in the form that `backUp` takes. */
export async function directoryBackup(work: Work, { directories, writers }: AskOf<'backUpDirectories'>) {
  const { binds } = toolsOf(work);
  const bound: BoundDirectory[] = [];
  const parts: BackupPart[] = [];
  for (const { id, path: given, repository, omit } of directories) {
    const path = await resolve(work, given, 'directory');
    const shares = (await binds.networkMounts(path)).inside.map((point) => point.slice(path.length));
    const exclude = [...omit, ...shares].map((inner) => inner.replace(/[*?[\\]/g, '\\$&'));
    bound.push({ id, path, isWhole: exclude.length === 0 });
    const volume = { id, data: id, domain: defaultDomain, name: id, epoch: 0 };
    parts.push({ volume, repository, exclude, mayCreate: false, writers: [] });
  }

  const repositories: Repositories = {
    open: (repository, signal, use) =>
      work.repositories.open(repository, signal, (open) => use(leavingRoomForVolumes(open, work.cell.clock))),
  };
  return { work: { ...asVolumes(work, binds, bound, writers), repositories }, parts };
}

export async function restoreDirectory(
  work: Work,
  repository: OpenRepository,
  ask: AskOf<'restoreDirectory'>,
) {
  const { hostPaths, binds } = toolsOf(work);
  const { cell, signal } = work;
  const path = await resolve(work, ask.path, 'directory', 'missing');
  const refuseWriters = async (): Promise<void> => {
    const [writer] = await writersOf(hostPaths, cell.foreign, path, signal);
    if (writer !== undefined)
      throw new SkepError(
        'ResourceConflict',
        `container ${writer} can write to ${ask.path}, so it was not restored`,
        {
          hint: 'stop its service first, or restore to another directory with --to',
        },
      );
  };

  await refuseWriters();
  work.report('downloading the backup');
  await binds.restore(path, (folder) => repository.restore(ask.backupId, folder).then(refuseWriters), signal);
}
