/** Lists and downloads files from a copy on this host's disk. */

import { constants, createReadStream, type Stats } from 'node:fs';
import { type FileHandle, open, realpath } from 'node:fs/promises';
import { basename } from 'node:path';
import type { FileList, VolumeFile } from '../../api/volumes/restore-points.ts';
import { errnoOf } from '../../base/core/errno.ts';
import { SkepError } from '../../base/core/errors.ts';
import { inLines } from '../../base/run-program.ts';
import type { DownloadSink, FileTree } from '../volumes/backups/ports.ts';
import { FileCollector, pathNotFound, requireDownloadable, skippedMax } from '../volumes/core/file-list.ts';
import { tickMs } from '../volumes/core/listing.ts';

interface Tools {
  find(args: readonly string[], onOutput: (chunk: Buffer) => void): Promise<void>;
  pack(folder: string, write: DownloadSink['write'], names?: readonly Buffer[]): Promise<void>;
}

const entryFormat = '%y %s %m %U %G %T@ %C@ %P\\0';
const types: Record<string, VolumeFile['type']> = { f: 'file', d: 'directory', l: 'symlink' };

/** Linux's O_PATH, which opens neither devices nor pipes. */
const pathOnly = 0o10000000;

/** Pins the entry with a descriptor, so that it cannot be swapped for a link while it is read. */
async function withEntry<T>(
  root: string,
  path: string,
  use: (pinned: string, file: VolumeFile) => Promise<T>,
): Promise<T> {
  const pinnedPath = ({ fd }: FileHandle) => `/proc/${process.pid}/fd/${fd}`;
  let handle = await open(await realpath(root), pathOnly);
  try {
    for (const part of path.split('/').filter(Boolean)) {
      const parent = handle;
      if (!(await parent.stat()).isDirectory()) throw pathNotFound(path);
      handle = await open(`${pinnedPath(parent)}/${part}`, pathOnly | constants.O_NOFOLLOW).catch(
        (error: unknown) => {
          throw errnoOf(error) === 'ENOENT' ? pathNotFound(path) : error;
        },
      );
      await parent.close();
    }

    return await use(pinnedPath(handle), describeFile(basename(path), await handle.stat()));
  } finally {
    await handle.close();
  }
}

function describeFile(name: string, stats: Stats): VolumeFile {
  const { size: bytes, uid, gid, mtimeMs: modifiedAt } = stats;
  const special = stats.isSymbolicLink() ? 'symlink' : 'other';
  const type = stats.isFile() ? 'file' : stats.isDirectory() ? 'directory' : special;
  return { name, type, bytes, mode: stats.mode & 0o7777, uid, gid, modifiedAt };
}

async function listEntries(
  { find }: Tools,
  folder: string,
  changedSince: number | undefined,
): Promise<FileList> {
  const files = new FileCollector();
  const onLine = (line: string): void => {
    const [kind = '', size, mode = '', uid, gid, mtime, ctime, ...name] = line.split(' ');
    // Adding an entry sets both times of a directory. Renaming the directory sets only its ctime.
    if (changedSince !== undefined && kind === 'd' && mtime === ctime) return;
    files.add({
      name: Buffer.from(name.join(' '), 'latin1').toString(),
      type: types[kind] ?? 'other',
      bytes: kind === 'f' ? Number(size) : 0,
      mode: Number.parseInt(mode, 8),
      uid: Number(uid),
      gid: Number(gid),
      modifiedAt: Math.floor(Number(mtime) * 1_000),
    });
  };

  // Unlike the mtime, a program cannot set the ctime back.
  const filter =
    changedSince === undefined ? ['-maxdepth', '1'] : ['-newerct', `@${(changedSince - tickMs) / 1_000}`];
  await find([`${folder}/`, '-mindepth', '1', ...filter, '-printf', entryFormat], inLines(onLine, '\0'));
  return files.list;
}

/** Lists the sockets in a directory, which tar omits without failing. */
async function findSockets({ find }: Tools, folder: string): Promise<string[]> {
  const names: string[] = [];
  const onLine = (name: string): void => {
    if (names.length < skippedMax) names.push(Buffer.from(name, 'latin1').toString());
  };

  await find([`${folder}/`, '-type', 's', '-printf', '%P\\0'], inLines(onLine, '\0'));
  return names;
}

const withParents = (name: string): string[] =>
  name.split('/').map((_, last, parts) => parts.slice(0, last + 1).join('/'));

/** The wanted entries with their parents. The names come from a scan, so none leads through a link. */
async function selectEntries({ find }: Tools, folder: string, only: readonly string[]): Promise<Buffer[]> {
  const wanted = new Set(only.flatMap(withParents));
  const names = [Buffer.from('.\0')];
  const onLine = (line: string): void => {
    const name = Buffer.from(line, 'latin1').toString();
    if (wanted.has(name)) names.push(Buffer.from(`./${line}\0`, 'latin1'));
  };

  await find([`${folder}/`, '-mindepth', '1', '-printf', '%P\\0'], inLines(onLine, '\0'));
  return names;
}

export const directoryTree = (root: string, tools: Tools): FileTree => ({
  list: (path, changedSince) =>
    withEntry(root, path, async (pinned, file) => {
      if (file.type === 'directory') return await listEntries(tools, pinned, changedSince);
      if (changedSince !== undefined) throw new SkepError('InvalidRequest', `${path} is not a directory`);
      return { rows: [file], isTruncated: false };
    }),

  download: (path, sink, only) =>
    withEntry(root, path, async (pinned, file) => {
      requireDownloadable(path, file);
      const skipped = file.type === 'directory' && only === undefined ? await findSockets(tools, pinned) : [];
      await sink.begin({ file, strip: 0, skipped });
      if (file.type === 'directory')
        return await tools.pack(pinned, sink.write, only && (await selectEntries(tools, pinned, only)));
      for await (const chunk of createReadStream(pinned)) await sink.write(chunk as Buffer);
    }),
});
