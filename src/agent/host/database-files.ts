/** Looks at PostgreSQL's data directory from the host. It opens no files, since a container controls them. */
import { chmod, chown, lstat, mkdir, opendir, realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { errnoOf } from '../../base/core/errno.ts';
import type { DatabaseFiles } from '../mirror/ports.ts';
import { isServerFile } from '../mirror/postgres/core/qualify.ts';

/** The search runs for every volume with failover, so it must stay cheap on a large one. */
const search = { directories: 64, entries: 100, depth: 3 };
const otherFilesMax = 5;
/** Skep recreates its own marker when the container starts. */
const ignoredFiles = ['.skep-joined', '.bash_history', '.ash_history', '.psql_history'];

const statOf = (...parts: string[]) =>
  lstat(join(...parts)).catch((error: unknown) => {
    if (errnoOf(error) === 'ENOENT' || errnoOf(error) === 'ENOTDIR') return undefined;
    throw error;
  });

async function firstEntries(path: string) {
  const entries = [];
  for await (const entry of await opendir(path)) if (entries.push(entry) >= search.entries) break;
  return entries;
}

export const databaseFiles: DatabaseFiles = {
  async hasDatabase(root) {
    const queue = [{ path: root, depth: 0 }];
    for (const { path, depth } of queue) {
      // A base backup has no postmaster.opts, so a volume of backups is not mistaken for a database.
      if (await statOf(path, 'postmaster.opts')) return true;
      if (depth >= search.depth || queue.length >= search.directories) continue;

      for (const entry of await firstEntries(path).catch(() => []))
        if (entry.isDirectory()) queue.push({ path: join(path, entry.name), depth: depth + 1 });
    }
    return false;
  },

  async describe(root, subpath) {
    const path = join(await realpath(root), subpath);
    const options = await statOf(path, 'postmaster.opts');
    if (options === undefined || (await realpath(path)) !== path) return undefined;

    const parts = subpath.split('/').filter(Boolean);
    const otherFiles: string[] = [];
    for (let depth = 0; depth <= parts.length; depth++) {
      const parent = parts.slice(0, depth);
      const isExpected = (name: string) =>
        depth < parts.length ? name === parts[depth] : isServerFile(name);
      for (const { name } of await firstEntries(join(root, ...parent)))
        if (!isExpected(name) && !ignoredFiles.includes(name)) otherFiles.push(join(...parent, name));
    }

    const log = await Promise.all([statOf(path, 'pg_wal'), statOf(path, 'pg_wal/archive_status')]);
    const containsLog = log.every((one) => one?.isDirectory());
    return {
      uid: options.uid,
      gid: options.gid,
      containsLog,
      otherFiles: otherFiles.sort().slice(0, otherFilesMax),
    };
  },

  async create(root, subpath, { uid, gid }) {
    let path = root;
    for (const part of ['', ...subpath.split('/')]) {
      path = join(path, part);
      await mkdir(path, { recursive: true });
      await chown(path, uid, gid);
      await chmod(path, 0o755);
    }
    await chmod(path, 0o700);
  },
};
