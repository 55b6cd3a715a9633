/** Looks at PostgreSQL's data directory from the host. A container controls it, so only regular files inside it are read. */
import { createHash } from 'node:crypto';
import { constants, type Stats } from 'node:fs';
import { chmod, chown, lstat, mkdir, open, opendir, readlink, realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { ignoreErrno } from '../../base/core/errno.ts';
import type { DatabaseFiles, FindPostgresData } from '../mirror/ports.ts';
import { isServerFile } from '../mirror/postgres/core/qualify.ts';

/** The search runs for every volume with failover, so it must stay cheap on a large one. */
const search = { directories: 64, entries: 100, depth: 3 };
const otherFilesMax = 5;
/** The search for unreadable files is breadth-first, since people leave them near the top. */
const permissionChecksMax = 1_000;
const hashedBytes = 8_192;
/** Linux's O_PATH, which resolves a path without opening a device or blocking on a FIFO. */
const pathOnly = 0o10_000_000;
/** Skep recreates its own marker when the container starts. */
const ignoredFiles = ['.skep-joined', '.bash_history', '.ash_history', '.psql_history'];

const orMissing = <T>(work: Promise<T>): Promise<T | undefined> =>
  work.catch(ignoreErrno('ENOENT', 'ENOTDIR'));

const statOf = (...parts: string[]) => orMissing(lstat(join(...parts)));

/** Runs `work` on the file. Returns undefined unless it is a regular file with no symlink below `root`. */
async function withRegularFile<T>(
  root: string,
  below: string,
  work: (pinned: string, stats: Stats) => Promise<T>,
): Promise<T | undefined> {
  const path = join(await realpath(root), below);
  const handle = await open(path, pathOnly | constants.O_NOFOLLOW);
  try {
    const [pinned, stats] = [`/proc/self/fd/${handle.fd}`, await handle.stat()];
    return stats.isFile() && (await readlink(pinned)) === path ? await work(pinned, stats) : undefined;
  } finally {
    await handle.close();
  }
}

const readRange = (root: string, below: string, from: number, to: number): Promise<Buffer | undefined> =>
  withRegularFile(root, below, async (pinned) => {
    const file = await open(pinned);
    try {
      return (await file.read(Buffer.alloc(to - from), 0, to - from, from)).buffer;
    } finally {
      await file.close();
    }
  });

/** A hidden file is sticky, and keeps its read bits in its execute bits, so that it can be restored after a power cut. */
const hiding = {
  isHidden: (mode: number): boolean => (mode & 0o1444) === 0o1000,
  hide: (mode: number): number => 0o1000 | (mode & 0o222) | ((mode & 0o444) >> 2),
  restore: (mode: number): number => (mode & 0o222) | ((mode & 0o111) << 2),
};

function isReadable(file: Stats, { uid, gid }: Pick<Stats, 'uid' | 'gid'>): boolean {
  const needed = file.isDirectory() ? 0o5 : 0o4;
  const shift = file.uid === uid ? 6 : file.gid === gid ? 3 : 0;
  return ((file.mode >> shift) & needed) === needed;
}

async function firstEntries(path: string) {
  const entries = [];
  for await (const entry of await opendir(path)) if (entries.push(entry) >= search.entries) break;
  return entries;
}

/** Yields subpaths. A base backup has no postmaster.opts, so a volume of backups is not mistaken for a database. */
async function* dataDirectories(root: string): AsyncGenerator<string> {
  const queue = [{ subpath: '', depth: 0 }];
  for (const { subpath, depth } of queue) {
    if (await statOf(root, subpath, 'postmaster.opts')) yield subpath;
    else if (depth < search.depth && queue.length < search.directories)
      for (const entry of await firstEntries(join(root, subpath)).catch(() => []))
        if (entry.isDirectory()) queue.push({ subpath: join(subpath, entry.name), depth: depth + 1 });
  }
}

export const findPostgresData: FindPostgresData = async (root, subpaths) => {
  const places = new Set(subpaths);
  for await (const subpath of dataDirectories(root)) places.add(subpath);

  const found = [];
  for (const subpath of places) {
    const version = await orMissing(readRange(root, join(subpath, 'PG_VERSION'), 0, 8));
    const major = Number.parseFloat(version?.toString() ?? '');
    const control = major > 0 ? await statOf(root, subpath, 'global/pg_control') : undefined;
    if (control)
      found.push({ subpath, major, changedAt: control.mtimeMs, uid: control.uid, gid: control.gid });
  }
  return found;
};

export const databaseFiles: DatabaseFiles = {
  async hasDatabase(root) {
    return (await dataDirectories(root).next()).done !== true;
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

  async findUnreadable(root, subpath, owner) {
    const queue = [''];
    for (const path of queue) {
      const file = await statOf(root, subpath, path);
      if (file === undefined || !(file.isFile() || file.isDirectory())) continue;
      if (!isReadable(file, owner)) return path;
      if (file.isFile() || path === 'pg_wal' || queue.length >= permissionChecksMax) continue;

      for (const { name } of (await orMissing(firstEntries(join(root, subpath, path)))) ?? [])
        queue.push(join(path, name));
    }
    return undefined;
  },

  async identify(root, subpath) {
    const [version, control, databases] = await Promise.all([
      statOf(root, subpath, 'PG_VERSION'),
      statOf(root, subpath, 'global/pg_control'),
      orMissing(firstEntries(join(root, subpath, 'base'))),
    ]);
    if (version === undefined || control === undefined || !databases?.length) return undefined;

    // Includes the birth time, because file systems reuse inode numbers.
    return {
      files: [control.ino, version.ino, version.birthtimeMs].join(),
      changedAt: String(version.ctimeMs),
    };
  },

  async hashLog(root, subpath, { file, offset }) {
    const log = join(subpath, 'pg_wal');
    const bytes = await orMissing(
      readRange(root, join(log, file), Math.max(0, offset - hashedBytes), offset),
    );
    if (bytes !== undefined) return { hash: createHash('sha256').update(bytes).digest('hex').slice(0, 32) };

    for await (const { name } of (await orMissing(opendir(join(root, log)))) ?? [])
      if (name.length === file.length && name > file) return 'recycled';
    return 'missing';
  },

  async readSystemId(root, subpath) {
    const bytes = await orMissing(readRange(root, join(subpath, 'global/pg_control'), 0, 8));
    return bytes?.readBigInt64LE().toString();
  },

  async setAutoConfigHidden(root, subpath, isHidden) {
    await orMissing(
      withRegularFile(root, join(subpath, 'postgresql.auto.conf'), async (pinned, { mode }) => {
        if (hiding.isHidden(mode) !== isHidden)
          await chmod(pinned, isHidden ? hiding.hide(mode) : hiding.restore(mode));
      }),
    );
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
