/**
 * Replaces a mount source with a verified copy, as root. The copy is staged beside the source and swapped in with two
 * renames. Other users may own the parent directory, so all access goes through open directories and follows no link.
 */

import { constants } from 'node:fs';
import { lstat, mkdir, open, readdir, readFile, readlink, realpath, statfs } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { parseMounts } from '../../../agent/core/mount-table.ts';
import { unpack } from '../../../agent/host/tar-import.ts';
import type { Cancellable } from '../../../base/clock.ts';
import { ignoreMissing } from '../../../base/core/errno.ts';
import { renameDurably, syncFileSystem } from '../../../base/durable.ts';
import { runProgram } from '../../../base/run-program.ts';
import { refusal } from '../../../compose/hand-back/sources.ts';
import { isWithin } from '../../../model/host-mounts.ts';
import type { MigratedMount } from '../../../model/migration.ts';
import { sizeText } from '../../../wording/volumes/volume-text.ts';

const stagingPrefix = (source: string): string => `.${basename(source)}.skep-staging-`;

export const statIfAny = (path: string) => lstat(path).catch(ignoreMissing);

/** Calls `work` with a path that keeps pointing to this directory, even if it is renamed or replaced. */
async function inDirectory<T>(path: string, work: (pinned: string) => Promise<T>): Promise<T> {
  const directory = await open(path, constants.O_RDONLY | constants.O_DIRECTORY);
  try {
    const pinned = `/proc/${process.pid}/fd/${directory.fd}`;
    if ((await readlink(pinned)) !== path) throw refusal(`${path} is reached through a symlink`);
    return await work(pinned);
  } finally {
    await directory.close();
  }
}

function inStaging<T>(source: string, id: string, work: (pinned: string) => Promise<T>): Promise<T> {
  const path = join(dirname(source), stagingPrefix(source) + id);
  return inDirectory(path, async (pinned) => {
    const { uid, mode } = await lstat(`${pinned}/.`);
    if (uid !== process.getuid?.() || (mode & 0o077) !== 0) throw refusal(`other users can access ${path}`);
    return await work(pinned);
  });
}

type Source = Pick<MigratedMount, 'source' | 'subpath' | 'dockerVolume'>;

/** Throws unless the source can be swapped. It may be missing, and a Docker volume's `_data` may be a link. */
export async function requireReplaceable({ source, dockerVolume }: Source): Promise<void> {
  if ((await statIfAny(dirname(source))) === undefined)
    throw refusal(`${dirname(source)} no longer exists`, 'create that directory, then try again');

  const stats = await inDirectory(dirname(source), (parent) => statIfAny(join(parent, basename(source))));
  if (stats && !stats.isDirectory() && !stats.isFile() && !(dockerVolume && stats.isSymbolicLink()))
    throw refusal(`${source} is a ${stats.isSymbolicLink() ? 'symlink' : 'special file'}`);

  const mounts = parseMounts(await readFile('/proc/self/mountinfo', 'utf8'));
  const mountPoint = mounts.find(({ point }) => isWithin(point, source))?.point;
  if (mountPoint !== undefined)
    throw refusal(`cannot replace ${source}, because ${mountPoint} is a mount point`);
}

const stagedNames = async (parent: string, source: string, id = ''): Promise<string[]> =>
  (await readdir(parent)).filter((name) => name.startsWith(stagingPrefix(source) + id));

/** Throws unless each file system has space for all of its copies. */
export async function requireSpace(copies: readonly { source: string; bytes: number }[]): Promise<void> {
  const needed = new Map<number, number>();
  for (const { source, bytes } of copies) {
    const parent = dirname(source);
    // The copy of an interrupted attempt is deleted first, which frees its space.
    if ((await stagedNames(parent, source)).length > 0) continue;

    const [{ dev }, { bavail, bsize }] = await Promise.all([lstat(parent), statfs(parent)]);
    const total = (needed.get(dev) ?? 0) + bytes;
    needed.set(dev, total);
    if (total > bavail * bsize)
      throw refusal(
        `the copies need ${sizeText(total)} in ${parent}, but only ${sizeText(bavail * bsize)} is free`,
        'free up space, then try again',
      );
  }
}

/** Deletes the staged copy of one attempt, or of all attempts. */
export function discardStaged(source: string, id: string | undefined, call: Cancellable): Promise<void> {
  return inDirectory(dirname(source), async (cwd) => {
    const names = await stagedNames(cwd, source, id);
    const { status, stderr } = await runProgram('rm', ['-rf', '--one-file-system', '--', ...names], {
      ...call,
      cwd,
    });
    if (status !== 0)
      throw refusal(
        `cannot delete a staged copy of ${source}: ${stderr.trim()}`,
        'delete it manually, then try again',
      );
  });
}

/** Renames the source first, so that an interrupted deletion does not leave part of the data under its name. */
export async function deleteSource(source: string, call: Cancellable): Promise<void> {
  await requireReplaceable({ source });
  await discardStaged(source, undefined, call);
  await inDirectory(dirname(source), (parent) =>
    renameDurably(join(parent, basename(source)), join(parent, `${stagingPrefix(source)}deleted`)),
  );
  await discardStaged(source, undefined, call);
}

/** Extracts a volume's archive beside the source. The copy is named `ready` only once it is verified and on disk. */
export async function stageCopy(
  mount: Source,
  id: string,
  archive: AsyncIterable<Uint8Array>,
  call: Cancellable,
): Promise<void> {
  const { source, subpath = '' } = mount;
  await requireReplaceable(mount);
  await discardStaged(source, undefined, call);
  await inDirectory(dirname(source), (parent) =>
    mkdir(join(parent, stagingPrefix(source) + id), { mode: 0o700 }),
  );

  await inStaging(source, id, async (staging) => {
    const volume = join(staging, 'volume');
    await mkdir(volume);
    await unpack(volume, archive, call);

    // A container could have replaced a part of the subpath with a link to a host directory.
    const data = join(volume, subpath);
    if ((await realpath(data).catch(() => undefined)) !== join(await realpath(volume), subpath))
      throw refusal(
        `cannot restore ${source}, because ${subpath} is missing from its volume or is a symlink`,
      );

    await syncFileSystem(volume, call.signal);
    await renameDurably(data, join(staging, 'ready'));
  });
}

/** Swaps the staged copy in, and returns the path of the previous data, if there was any. Safe to repeat. */
export async function swapIn(mount: Source, id: string, call: Cancellable): Promise<string | undefined> {
  const { source } = mount;
  const keptPath = `${source}.before-hand-back-${id}`;
  await requireReplaceable(mount);

  await inDirectory(dirname(source), async (parent) => {
    const [current, kept] = [join(parent, basename(source)), join(parent, basename(keptPath))];

    if (await statIfAny(join(parent, stagingPrefix(source) + id, 'ready'))) {
      await inStaging(source, id, async (staging) => {
        // `kept` also records that the swap has begun, so it is created even if there is nothing to keep.
        if (!(await statIfAny(kept)))
          await ((await statIfAny(current)) ? renameDurably(current, kept) : mkdir(kept));
        if (await statIfAny(current))
          throw refusal(
            `${source} was recreated during the hand-back`,
            'move it out of the way, then try again',
          );
        await renameDurably(join(staging, 'ready'), current);
      });
    } else if (!(await statIfAny(kept)) || !(await statIfAny(current)))
      throw refusal(`the staged copy of ${source} is missing`);
  });

  await discardStaged(source, id, call);
  const isEmpty = (await lstat(keptPath)).isDirectory() && (await readdir(keptPath)).length === 0;
  return isEmpty ? undefined : keptPath;
}
