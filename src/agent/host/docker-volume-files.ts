/**
 * Renames an adopted Docker volume's data out of Docker's reach, and back. A detached volume's `_data` is a link that
 * loops, so Docker can neither mount nor remove the volume. Every step is safe to repeat after a crash.
 */

import * as fs from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { errnoOf, ignoreBadPath } from '../../base/core/errno.ts';
import { shellWord } from '../../base/core/text.ts';
import { renameDurably, syncDirectory, writeDurably } from '../../base/durable.ts';
import type { DockerOrigin } from '../volumes/core/set-label.ts';

/**
 * A marker next to an adopted Docker volume's files. It is deleted with the volume, so a new volume with the same name
 * is not mistaken for it.
 */
export const adoptedMark = (path: string, id: string): string => join(dirname(path), `skep-set-${id}`);

const blockerPrefix = (path: string): string => `${basename(path)}/moved-by-skep-`;

export const orMissing = <T>(work: Promise<T>): Promise<T | undefined> => work.catch(ignoreBadPath);

const exists = async (path: string): Promise<boolean> => (await orMissing(fs.lstat(path))) !== undefined;

/** Whether `path` is the link that blocks a Docker volume, for the given copy or for any. */
export async function isBlocked(path: string, id?: string): Promise<boolean> {
  if (!(await orMissing(fs.lstat(path)))?.isSymbolicLink()) return false;
  const target = await fs.readlink(path);
  return id === undefined ? target.startsWith(blockerPrefix(path)) : target === blockerPrefix(path) + id;
}

/** Blocks a Docker volume whose data is now in `movedTo`, and explains that to whoever looks at its directory. */
export async function block(path: string, id: string, movedTo: string): Promise<void> {
  if (!(await exists(dirname(path)))) return;
  if (!(await exists(path))) await fs.symlink(blockerPrefix(path) + id, path);
  if (!(await isBlocked(path, id))) return;

  const note = `Skep has moved this volume's data, so that Docker cannot mount or delete it.
To return it to Compose, use 'skep app hand-back'. If you have uninstalled Skep, run:
rm ${shellWord(path)} && mv ${shellWord(movedTo)} ${shellWord(path)}\n`;
  const mark = adoptedMark(path, id);
  if ((await orMissing(fs.readFile(mark, 'utf8'))) !== note) await writeDurably(mark, note);
}

/** Leaves a detached volume blocked for good, and explains how to delete it. Returns false if it is not blocked. */
export async function keepBlocked({ name, path, movedTo }: DockerOrigin, id: string): Promise<boolean> {
  if (movedTo === undefined || !(await isBlocked(path, id))) return false;
  const note = `This volume's files are outdated, so Skep keeps them in ${movedTo}, where Docker cannot mount them.
To delete the files and the volume, run:
rm -r ${shellWord(movedTo)} ${shellWord(path)} && docker volume rm ${shellWord(name)}\n`;
  await writeDurably(adoptedMark(path, id), note);
  return true;
}

/** Gives up a blocked Docker volume without returning its data. */
export async function unblock(path: string, id?: string): Promise<void> {
  if (!(await isBlocked(path, id))) return;
  await fs.rm(adoptedMark(path, (await fs.readlink(path)).slice(blockerPrefix(path).length)), {
    force: true,
  });
  await fs.unlink(path);
  await syncDirectory(dirname(path));
}

/** Where the data is, or undefined if it is gone. A label names `movedTo` before the rename, so the disk decides. */
export async function locate({ path, movedTo }: DockerOrigin, id: string): Promise<string | undefined> {
  if (movedTo !== undefined && (await exists(movedTo))) return movedTo;
  return (await exists(adoptedMark(path, id))) && !(await isBlocked(path)) ? path : undefined;
}

/**
 * The places for detached data, best first. Docker takes every directory in `volumes` for a volume, so the first is
 * beside it. The second is for a `volumes` directory that is a file system of its own.
 */
async function placesFor(path: string, id: string): Promise<string[]> {
  const directory = await fs.realpath(dirname(path));
  return [join(dirname(dirname(directory)), 'skep-volumes', id), join(directory, `skep-data-${id}`)];
}

/** @param record durably stores the destination, before the data is renamed */
export async function detach(
  docker: DockerOrigin,
  id: string,
  record: (movedTo: string) => Promise<void>,
): Promise<void> {
  const { path } = docker;
  const current = await locate(docker, id);
  if (current === undefined) return;
  if (current !== path) return await block(path, id, current);

  const moveTo = async (place: string): Promise<void> => {
    // Other users of the host must not reach setuid programs that a container leaves there.
    await fs.mkdir(dirname(place), { recursive: true, mode: 0o700 });
    await syncDirectory(dirname(dirname(place)));
    await record(place);
    await renameDurably(path, place);
    await block(path, id, place);
  };
  const [outside = '', inside = ''] = await placesFor(path, id);
  // A relative link would break in another directory.
  if ((await fs.lstat(path)).isSymbolicLink()) return await moveTo(inside);
  await moveTo(outside).catch(async (error: unknown) => {
    if (!['EXDEV', 'EROFS'].includes(errnoOf(error) ?? '')) throw error;
    await fs.rmdir(dirname(outside)).catch(() => undefined);
    await moveTo(inside);
  });
}

/** False if the data has to be copied instead, because the Docker volume was recreated or moved to another disk. */
export async function canAttach(docker: DockerOrigin, id: string): Promise<boolean> {
  const { path } = docker;
  const current = await locate(docker, id);
  if (current === undefined || current === path) return current === path;

  const isVacant = (await isBlocked(path, id)) || !(await exists(path));
  const [from, to] = [await fs.stat(dirname(current)), await orMissing(fs.stat(dirname(path)))];
  return isVacant && from.dev === to?.dev;
}

/** Renames the data back. Returns false if that is not possible. */
export async function attach(docker: DockerOrigin, id: string): Promise<boolean> {
  if (!(await canAttach(docker, id))) return false;
  const { path, movedTo } = docker;
  if (movedTo === undefined || !(await exists(movedTo))) return true;

  await writeDurably(adoptedMark(path, id), '');
  await fs.rm(path, { force: true });
  await renameDurably(movedTo, path);
  return true;
}

/** Describes the volume at the path that Docker now reports, or returns undefined if the data did not move with it. */
export async function followed(
  docker: DockerOrigin,
  id: string,
  path: string,
): Promise<DockerOrigin | undefined> {
  if (!(await exists(adoptedMark(path, id)))) return undefined;
  for (const movedTo of await placesFor(path, id))
    if (await exists(movedTo)) return { ...docker, path, movedTo };

  const wasDetached = docker.movedTo !== undefined && (await exists(docker.movedTo));
  return wasDetached || (await isBlocked(path))
    ? { ...docker, path }
    : { ...docker, path, movedTo: undefined };
}
