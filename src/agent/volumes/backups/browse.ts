/** Reads files from a backup or from an inactive copy. No container is paused. */

import type { AskOf, FileSource } from '../../../api/volumes/backup-asks.ts';
import type { DownloadHeader, FileList } from '../../../api/volumes/restore-points.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { isPointId } from '../../../model/restore-point.ts';
import type { DownloadSink, FileTree } from './ports.ts';
import type { Work } from './work.ts';

/**
 * Throws unless the copy stayed complete while it was read: a sync reuses the previous standby copy's files.
 * @param depth how thoroughly a restore point is checked first
 */
export function withCopy<T>(
  { cell, signal }: Work,
  { volumeId, setId }: Extract<FileSource, { setId: string }>,
  read: (folder: string) => Promise<T>,
  depth: 'content' | 'metadata' = 'content',
): Promise<T> {
  const { folders, points } = cell.volumes;
  if (points && isPointId(setId)) return points.read({ pointId: setId, volumeId }, { depth, signal }, read);

  const requireComplete = async (): Promise<void> => {
    const label = await folders.read(setId);
    if (label?.volumeId === volumeId && label.isComplete) return;
    throw new SkepError('ResourceConflict', `copy ${setId} was removed or replaced by a newer sync`, {
      hint: 'try again, or use a backup',
    });
  };

  return cell.volumes.using(setId, async () => {
    await requireComplete();
    const result = await read(folders.pathOf(setId));
    await requireComplete();
    return result;
  });
}

function withTree<T>(work: Work, source: FileSource, read: (tree: FileTree) => Promise<T>): Promise<T> {
  const { repositories, files, signal } = work;
  return 'setId' in source
    ? withCopy(work, source, (folder) => read(files.tree(folder, signal)), 'metadata')
    : repositories.open(source.repository, signal, (open) => read(open.tree(source.backupId)));
}

export const listFiles = (
  work: Work,
  { source, path, changedSince }: AskOf<'listFiles'>,
): Promise<FileList> => withTree(work, source, (tree) => tree.list(path, changedSince));

export function sendFiles(
  work: Work,
  write: DownloadSink['write'],
  { source, path, only }: AskOf<'download'>,
): Promise<void> {
  const begin = (header: DownloadHeader) => write(Buffer.from(JSON.stringify(header)));
  return withTree(work, source, (tree) => tree.download(path, { begin, write }, only));
}
