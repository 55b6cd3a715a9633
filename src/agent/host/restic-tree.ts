/** Lists and downloads files from one backup. */

import { dirname } from 'node:path';
import { z } from 'zod';
import type { FileList, VolumeFile } from '../../api/volumes/restore-points.ts';
import { SkepError } from '../../base/core/errors.ts';
import { readJson } from '../../base/core/read-json.ts';
import { inLines } from '../../base/run-program.ts';
import type { FileTree } from '../volumes/backups/ports.ts';
import { FileCollector, pathNotFound, requireDownloadable } from '../volumes/core/file-list.ts';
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

  const onOutput = inLines((line) => {
    const node = readJson(nodeSchema, Buffer.from(line, 'latin1').toString());
    if (node === undefined) return;
    const { name, uid, gid, size: bytes } = node;
    const type = types[node.type] ?? 'other';
    const file = {
      name,
      type,
      bytes,
      mode: node.mode & 0o777,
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

export function resticTree(restic: Restic, id: string): FileTree {
  return {
    async list(path) {
      const { file, children } = await lookUp(restic, id, path, { withChildren: true });
      return file.type === 'directory' ? children : { rows: [file], isTruncated: false };
    },

    async download(path, sink) {
      const announced = lookUp(restic, id, path).then(async ({ root, file }) => {
        requireDownloadable(path, file);
        await sink.begin({ file, strip: below(root, path).split('/').length - 1 });
        return root;
      });
      const dump = (root: string) =>
        restic.run(['dump', '--quiet', '--no-lock', id, below(root, path)], {
          onOutput: (chunk) => announced.then(() => sink.write(chunk)),
        });

      // `restic dump` prints no metadata for a file, so both runs are needed. They derive the key concurrently.
      const early = dump(usualRoot);
      await Promise.allSettled([announced, early]);
      const root = await announced;
      await (root === usualRoot ? early : dump(root));
    },
  };
}
