/** Resolves the paths that containers mount, on the file systems of this host. */

import { createHash } from 'node:crypto';
import { chmod, lchown, mkdir, opendir, readFile, realpath, stat } from 'node:fs/promises';
import { basename, dirname, join, resolve as tidy } from 'node:path';
import type { MountSource } from '../../api/applications/compose-projects.ts';
import { errnoOf } from '../../base/core/errno.ts';
import { runProgram } from '../../base/run-program.ts';
import { engineSockets, isWithin, timeFiles } from '../../model/host-mounts.ts';
import { secretMaxBytes } from '../../model/secret-use.ts';
import type { Owner } from '../core/isolation.ts';
import { parseMounts } from '../core/mount-table.ts';
import { readOnlyPlaces } from '../core/volume-doctor.ts';
import { programFailure } from '../volumes/core/tar-text.ts';
import type { HostPaths, ResolvedPath } from '../volumes/host-paths.ts';

interface Settings {
  readonly allowFolders: readonly string[];
  readonly allowReadOnlyFolders: readonly string[];
  readonly allowDockerSocket: boolean;
  /** The address of the engine, such as `unix:///run/docker.sock`. */
  readonly dockerHost: string | undefined;
  /** Where Skep keeps its own files. */
  readonly own: readonly string[];
}

export function hostPaths(settingsNow: () => Settings): HostPaths {
  return {
    async allowed() {
      const settings = settingsNow();
      const socket = /^unix:\/\/(\/.+)$/.exec(settings.dockerHost ?? '')?.[1];
      const sockets = [...engineSockets, ...(socket === undefined ? [] : [socket])];
      const writable = settings.allowFolders.map((path) => tidy(path));
      const readOnly = [...timeFiles, ...settings.allowReadOnlyFolders.map((path) => tidy(path))];
      // A container could replace a path under a writable directory with a symlink, and so allow any path.
      const roots = await withoutLinks(writable.filter((path) => !isBelow(path, writable)));
      const safe = (paths: readonly string[]) => withoutLinks(paths.filter((path) => !isBelow(path, roots)));
      return {
        writable: await safe(writable),
        readOnly: await safe(readOnly),
        sockets: await withoutLinks(sockets),
        own: await withoutLinks(settings.own.map((path) => tidy(path))),
        allowDockerSocket: settings.allowDockerSocket,
      };
    },
    resolve,
    makeFolder,
    ownerOf: (path) => stat(path),
    give: (path, { uid, gid }) => lchown(path, uid, gid),
    async fingerprint(path, { clock, signal }) {
      const hash = createHash('sha256');
      const onOutput = (chunk: Buffer): void => void hash.update(chunk);
      const args = [`${path}/`, '-printf', '%y %s %T@ %C@ %P\\0'];
      const end = await runProgram('find', args, { clock, signal, onOutput });
      if (end.status !== 0) throw programFailure('find', end);
      return hash.digest('hex');
    },
    describe: (path) =>
      Promise.all([describe(path), placeOf(path)]).then(
        ([source, place]) => ({ ...source, ...place }),
        () => ({ kind: 'other' }),
      ),
    isEmptyFolder,
  };
}

async function isEmptyFolder(path: string): Promise<boolean> {
  const folder = await opendir(path);
  const first = await folder.read();
  await folder.close();
  return first === null;
}

async function describe(path: string): Promise<MountSource> {
  const found = await stat(path);
  if (found.isDirectory()) return { kind: (await isEmptyFolder(path)) ? 'empty-directory' : 'directory' };
  if (!found.isFile()) return { kind: 'other' };
  if (found.size > secretMaxBytes) return { kind: 'file' };

  // Files in /proc have a size of 0, and reading one can block.
  const content = found.size === 0 ? '' : await readFile(path);
  return { kind: 'file', hash: createHash('sha256').update(content).digest('hex') };
}

async function placeOf(path: string): Promise<Pick<MountSource, 'resolved' | 'mountPoint'>> {
  const resolved = await realpath(path);
  const mounts = parseMounts(await readFile('/proc/self/mountinfo', 'utf8'));
  const mountPoint = mounts.find(({ point }) => isWithin(point, resolved))?.point;
  return { ...(resolved !== tidy(path) && { resolved }), ...(mountPoint && { mountPoint }) };
}

const isBelow = (path: string, folders: readonly string[]): boolean =>
  folders.some((folder) => folder !== path && isWithin(path, folder));

async function withoutLinks(paths: readonly string[]): Promise<string[]> {
  const all = new Set(paths);
  for (const path of paths) all.add((await resolve(path).catch(() => ({ path }))).path);
  return [...all];
}

async function resolve(path: string): Promise<ResolvedPath> {
  try {
    const real = await realpath(path);
    const { dev, ino } = await stat(real, { bigint: true });
    return { path: real, inode: `${dev}:${ino}` };
  } catch (error) {
    if (errnoOf(error) !== 'ENOENT' || path === dirname(path)) throw error;
    return { path: join((await resolve(dirname(path))).path, basename(path)), inode: undefined };
  }
}

/** Creates a directory with Docker's mode, regardless of the agent's umask. Does not follow a dangling symlink. */
async function makeFolder(path: string, owner?: Owner): Promise<void> {
  if ((await resolve(dirname(path))).inode === undefined) await makeFolder(dirname(path), owner);
  await mkdir(path).catch((error: unknown) => {
    if (errnoOf(error) !== 'EROFS') throw error;
    throw new Error(
      `${path} does not exist on the host, and its parent is read-only for the agent. Create it manually. ${readOnlyPlaces}`,
    );
  });
  await chmod(path, 0o755);
  if (owner !== undefined) await lchown(path, owner.uid, owner.gid);
}
