/** Lists and downloads files from one backup. */

import { dirname } from 'node:path';
import { z } from 'zod';
import { type FileList, filesMax, type VolumeFile } from '../../api/volumes/restore-points.ts';
import { SkepError } from '../../base/core/errors.ts';
import { readJson } from '../../base/core/read-json.ts';
import { inLines } from '../../base/run-program.ts';
import type { DownloadSink, FileTree } from '../volumes/backups/ports.ts';
import { FileCollector, pathNotFound, requireDownloadable, skippedMax } from '../volumes/core/file-list.ts';
import type { Restic } from './restic-program.ts';

const nodeSchema = z.object({
  name: z.string(),
  path: z.string(),
  type: z.string(),
  size: z.number().default(0),
  mode: z.number().default(0),
  uid: z.number().default(0),
  gid: z.number().default(0),
  mtime: z.string(),
});
const types: Record<string, VolumeFile['type']> = { file: 'file', dir: 'directory', symlink: 'symlink' };

/** A backup has one top-level directory. Only adopted or relocated volumes give it another name. */
const usualRoot = '/data';

const below = (root: string, path: string): string => (path === '/' ? root : root + path);

/** restic prints Go's file mode, which has its own bits for setuid, setgid and sticky. */
const unixMode = (mode: number): number =>
  (mode & 0o777) |
  (mode & (1 << 23) ? 0o4000 : 0) |
  (mode & (1 << 22) ? 0o2000 : 0) |
  (mode & (1 << 20) ? 0o1000 : 0);

/** Parses the output of `restic ls --json`. */
const eachNode = (onNode: (node: z.infer<typeof nodeSchema>) => void) =>
  inLines((line) => {
    const node = readJson(nodeSchema, Buffer.from(line, 'latin1').toString());
    if (node !== undefined) onNode(node);
  });

interface Found {
  readonly root: string;
  readonly file: VolumeFile;
  readonly children: FileList;
}

/** Stops `restic ls`, which would go on to load every sibling directory and subdirectory. */
const entryFound = new Error('the entry was found');

async function lookUp(
  restic: Restic,
  id: string,
  path: string,
  { withChildren = false, root = usualRoot } = {},
): Promise<Found> {
  const wanted = below(root, path);
  const children = new FileCollector();
  const seen: { root?: string; file?: VolumeFile } = {};

  const onOutput = eachNode((node) => {
    const { name, uid, gid, size: bytes } = node;
    const type = types[node.type] ?? 'other';
    const file = {
      name,
      type,
      bytes,
      mode: unixMode(node.mode),
      uid,
      gid,
      modifiedAt: Date.parse(node.mtime) || 0,
    };
    seen.root ??= node.path;
    if (node.path === wanted) seen.file = file;
    else if (dirname(node.path) === wanted) children.add(file);
    if (seen.file && !(withChildren && seen.file.type === 'directory')) throw entryFound;
  });
  await restic.run(['ls', '--json', '--no-lock', id, '/', wanted], { onOutput }).catch((error: unknown) => {
    if (error !== entryFound) throw error;
  });

  // restic 0.14 only warns about an unknown snapshot.
  if (seen.root === undefined) throw new SkepError('ResourceNotFound', `backup ${id} no longer exists`);
  if (seen.root !== root) return await lookUp(restic, id, path, { withChildren, root: seen.root });
  if (seen.file === undefined) throw pathNotFound(path);
  return { root, file: seen.file, children: children.list };
}

/**
 * Counts what a directory's archive must contain. Before 0.19, `restic dump` ends the archive early and exits with 0 if
 * it cannot read a subdirectory.
 */
async function listContents(restic: Restic, id: string, root: string, path: string) {
  const directory = below(root, path);
  const expected = { entries: 0, bytes: 0 };
  const skipped: string[] = [];

  const onOutput = eachNode((node) => {
    if (!node.path.startsWith(`${directory}/`)) return;
    if (node.type in types) {
      expected.entries += 1;
      expected.bytes += node.type === 'file' ? node.size : 0;
      return;
    }

    // `restic dump` turns special files into empty files at the top level, and omits them below it.
    if (dirname(node.path) === directory || skipped.length < skippedMax)
      skipped.push(node.path.slice(directory.length + 1));
    if (skipped.length > filesMax) throw new SkepError('TooLarge', 'it contains too many special files');
  });

  await restic
    .run(['ls', '--json', '--no-lock', '--recursive', id, directory], { onOutput })
    .catch((cause: unknown) => {
      if (!(cause instanceof SkepError)) throw cause;
      throw new SkepError(cause.code, `cannot read all of ${path} in backup ${id}: ${cause.message}`, {
        hint: 'download individual files, or choose another backup with --at',
        cause,
      });
    });
  return { expected, skipped };
}

export function resticTree(restic: Restic, id: string): FileTree {
  return {
    async list(path) {
      const { file, children } = await lookUp(restic, id, path, { withChildren: true });
      return file.type === 'directory' ? children : { rows: [file], isTruncated: false };
    },

    async download(path, sink) {
      const dump = (root: string, onOutput: DownloadSink['write']) =>
        restic.run(['dump', '--quiet', '--no-lock', id, below(root, path)], { onOutput });
      const found = lookUp(restic, id, path).then(async ({ root, file }) => {
        requireDownloadable(path, file);
        if (file.type === 'file') await sink.begin({ file, strip: 0 });
        return { root, file };
      });

      // `restic dump` prints no metadata for a file, so both runs are needed. They derive the key concurrently.
      const early = dump(usualRoot, async (chunk) => {
        if ((await found).file.type !== 'file') throw new Error('a directory must be listed first');
        await sink.write(chunk);
      });
      await Promise.allSettled([found, early]);
      const { root, file } = await found;
      if (file.type === 'file') return await (root === usualRoot ? early : dump(root, sink.write));

      const strip = below(root, path).split('/').length - 1;
      await sink.begin({ file, strip, ...(await listContents(restic, id, root, path)) });
      await dump(root, sink.write);
    },
  };
}
