/**
 * Unpacks a tar archive from a container into a hidden staging directory, then moves it into place once complete. Each
 * entry is newly created inside a directory that an earlier entry created, so nothing is written through a symlink,
 * even if the file system treats two names as equal.
 */

import { type Stats, writeFileSync } from 'node:fs';
import {
  chmod,
  lchown,
  link,
  lstat,
  lutimes,
  mkdir,
  mkdtemp,
  open,
  readdir,
  rename,
  rm,
  symlink,
} from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { getSystemErrorMessage } from 'node:util';
import { freeing } from '../../base/buffers.ts';
import { ignoreMissing } from '../../base/core/errno.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { type Placement, partsOf } from './core/paths.ts';
import type { Tally } from './progress.ts';
import { readTar, skip, type TarHeader, type TarReader } from './read-tar.ts';

export interface Unpacking extends Placement {
  /** Entries are not prefixed with the source's name, because the source is `/` or ends with `/.`. */
  readonly isNameless: boolean;
  /** Preserves file owners, as well as the setuid and setgid bits. */
  readonly keepsOwners: boolean;
  readonly tally: Tally;
}

export const brokenArchive = (why: string): SkepError =>
  new SkepError('ResourceConflict', `the archive from the container is incomplete: ${why}`, {
    hint: 'a file may have been truncated, or the container may have stopped; try again',
  });

const refused = (name: string, why: string, hint?: string): SkepError =>
  new SkepError('InvalidRequest', `${JSON.stringify(name)} in the container ${why}`, { hint });

export const unpackTar = (source: AsyncIterable<Uint8Array>, unpacking: Unpacking): Promise<void> =>
  unpackEntries(unpacking, (take) => readTar(source, { take, broken: brokenArchive }));

/** On failure the target is unchanged, unless the error says otherwise. */
export async function unpackEntries(
  unpacking: Unpacking,
  read: (take: TarReader['take']) => Promise<void>,
): Promise<void> {
  const hidden = await mkdtemp(join(unpacking.directory, '.skep-incomplete-')).catch(
    ({ errno = -1 }: NodeJS.ErrnoException) => {
      throw new SkepError(
        'ResourceConflict',
        `cannot write to ${unpacking.directory}: ${getSystemErrorMessage(errno)}`,
      );
    },
  );
  try {
    const stage = new Stage(join(hidden, 'copy'), unpacking);
    if (unpacking.isNameless) await stage.makeTop();
    await read((header, content) => stage.take(header, content));
    await stage.moveTo(join(unpacking.directory, unpacking.name));
  } finally {
    await rm(hidden, { recursive: true, force: true });
  }
}

export const lstatIfAny = (path: string): Promise<Stats | undefined> => lstat(path).catch(ignoreMissing);

class Stage {
  readonly #top: string;
  readonly #unpacking: Unpacking;
  /** The directories created so far, keyed by path relative to the root (`.`). Parents come first. */
  readonly #directories = new Map<string, TarHeader | undefined>();
  #topName: string | undefined;

  constructor(top: string, unpacking: Unpacking) {
    this.#top = top;
    this.#unpacking = unpacking;
  }

  async makeTop(): Promise<void> {
    await mkdir(this.#top);
    this.#directories.set('.', undefined);
  }

  async take(header: TarHeader, content: AsyncIterable<Uint8Array>): Promise<void> {
    const { name, type, linkname } = header;
    const { tally } = this.#unpacking;
    const relative = this.#relative(name);
    const path = join(this.#top, relative);
    if (type === 'file' || type === 'contiguous-file') await this.#write(path, content);
    else await skip(content);
    if (type === 'directory') {
      if (relative !== '.' || !this.#directories.has('.')) await mkdir(path, { mode: 0o700 });
      return void this.#directories.set(relative, header);
    }
    if (type === 'symlink') await symlink(linkname ?? '', path);
    else if (type === 'link') await this.#link(name, linkname ?? '', path);
    else if (type !== 'file' && type !== 'contiguous-file') return tally.leaveOut(name);
    await this.#applyMetadata(path, header);
    tally.files += 1;
  }

  /** Throws unless the entry is the root, or is inside a directory created by this extraction. */
  #relative(name: string): string {
    if (name.includes('\uFFFD'))
      throw refused(
        name,
        'has a name that is not valid UTF-8',
        'copy it as a tar archive: skep cp NAME:PATH - | tar x',
      );
    const parts = partsOf(name);
    const top = this.#unpacking.isNameless ? '' : parts.shift();
    this.#topName ??= top;
    const relative = parts.join('/') || '.';
    const isInside = relative === '.' || this.#directories.has(dirname(relative));
    if (top !== this.#topName || parts.includes('..') || !isInside)
      throw refused(name, 'points outside the destination');
    return relative;
  }

  async #write(path: string, content: AsyncIterable<Uint8Array>): Promise<void> {
    const { tally } = this.#unpacking;
    const file = await open(path, 'wx', 0o600);
    try {
      for await (const chunk of freeing(content)) {
        // Write synchronously: there is no other work, and a thread pool round trip costs more than the write.
        writeFileSync(file.fd, chunk);
        tally.bytes += chunk.length;
      }
    } finally {
      await file.close();
    }
  }

  async #link(name: string, to: string, path: string): Promise<void> {
    const first = join(this.#top, this.#relative(to));
    // On macOS, hard-linking a symlink links to its target.
    if ((await lstatIfAny(first))?.isFile() !== true)
      throw refused(name, 'is a hard link to a file that is not being copied');
    await link(first, path);
  }

  async #applyMetadata(path: string, { type, mode = 0, uid = 0, gid = 0, mtime }: TarHeader): Promise<void> {
    const { keepsOwners } = this.#unpacking;
    if (keepsOwners) await lchown(path, uid, gid);
    if (type !== 'symlink') await chmod(path, mode & (keepsOwners ? 0o7777 : 0o1777));
    if (mtime !== undefined) await lutimes(path, mtime, mtime);
  }

  async moveTo(target: string): Promise<void> {
    if ((await lstatIfAny(this.#top)) === undefined)
      throw new SkepError('InvalidRequest', 'the source is not a regular file, directory or link');
    await merge(this.#top, target, () => Promise.resolve());
    try {
      await merge(this.#top, target, rename);
      // Apply directory modes last, because a read-only directory cannot be populated or moved.
      for (const [relative, header] of [...this.#directories].reverse()) {
        const isOwn = relative !== '.' || this.#unpacking.name !== '';
        if (header !== undefined && isOwn) await this.#applyMetadata(join(target, relative), header);
      }
    } catch (error) {
      throw new SkepError('ResourceConflict', messageOf(error), {
        hint: `${target} may contain a partial copy`,
      });
    }
  }
}

/**
 * Recurses into paths that are directories on both sides, and calls `move` for the rest. Throws if an existing path
 * cannot be overwritten.
 */
async function merge(
  from: string,
  to: string,
  move: (from: string, to: string) => Promise<void>,
): Promise<void> {
  const there = await lstatIfAny(to);
  if (there === undefined) return await move(from, to);
  const isDirectory = (await lstat(from)).isDirectory();
  if (isDirectory && there.isDirectory()) {
    for (const name of await readdir(from)) await merge(join(from, name), join(to, name), move);
    return;
  }
  if (!isDirectory && (there.isFile() || there.isSymbolicLink())) return await move(from, to);
  const message = `cannot overwrite ${to} with a ${isDirectory ? 'directory' : 'file'}`;
  throw new SkepError('ResourceExists', message, {
    hint: 'remove the existing path first, or choose another destination',
  });
}
