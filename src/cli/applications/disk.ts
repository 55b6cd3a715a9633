/** Loads the files and directories that a project mounts or names. */

import { isUtf8 } from 'node:buffer';
import { createHash } from 'node:crypto';
import { createReadStream, type Stats } from 'node:fs';
import { lstat, readdir, readFile, readlink, stat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { errnoOf } from '../../base/core/errno.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { Reading } from '../../compose/read/reading.ts';
import { type Access, type Disk, type DiskItem, pathsOf } from '../../compose/translate/disk.ts';
import { emptyDigest } from '../../model/application.ts';
import { secretMaxBytes } from '../../model/secret-use.ts';

export async function loadDisk(reading: Reading, signal: AbortSignal): Promise<Disk> {
  const disk = new Map<string, DiskItem>();
  for (const path of pathsOf(reading)) disk.set(path, await itemAt(resolve(reading.folder, path), signal));
  return disk;
}

export async function itemAt(path: string, signal: AbortSignal): Promise<DiskItem> {
  const found = await stat(path).catch((error: unknown) => ({ error }));
  if ('error' in found && errnoOf(found.error) === 'ENOENT') return { kind: 'missing' };
  try {
    if ('error' in found) throw found.error;
    if (found.isDirectory()) return await folderAt(path, signal);
    if (!found.isFile()) return { kind: 'unreadable', why: 'not a regular file or directory' };
    const bytes = await buffer(createReadStream(path, { end: secretMaxBytes, signal }));
    const content = bytes.length <= secretMaxBytes && { base64: bytes.toString('base64') };
    return {
      kind: 'file',
      ...content,
      text: textOf(bytes),
      access: { ...ownerOf([found]), mode: found.mode & 0o777 },
    };
  } catch (error) {
    signal.throwIfAborted();
    return { kind: 'unreadable', why: messageOf(error) };
  }
}

/**
 * Returns the owner and group shared by all entries. Omits root, the default, and IDs of 2^31 or more (such as NFS's
 * nobody), which the API rejects.
 */
function ownerOf(all: readonly Stats[]): Omit<Access, 'mode'> {
  const common = (key: 'uid' | 'gid'): number | undefined => {
    const id = all[0]?.[key] ?? 0;
    return id > 0 && id < 2 ** 31 && all.every((one) => one[key] === id) ? id : undefined;
  };
  return { uid: common('uid'), gid: common('gid') };
}

const textOf = (bytes: Buffer): string => (isUtf8(bytes) ? bytes.toString() : '');

/** How much of a directory is read. Beyond that, changes are detected by file size and modification time. */
const readMaxBytes = 32 * 2 ** 20;
const textMaxChars = 2 ** 20;
const ownersMax = 2_000;

async function folderAt(folder: string, signal: AbortSignal): Promise<DiskItem> {
  const hash = createHash('sha256');
  const names: string[] = [];
  const stats = [await stat(folder)];
  let [read, text] = [0, ''];
  // Paths are bytes, because a file name need not be valid UTF-8.
  const add = async (path: Buffer, below: string, name: string): Promise<void> => {
    const found = await lstat(path);
    names.push(name);
    // The owner only matters for directories small enough to upload with the application.
    if (stats.length <= ownersMax) stats.push(found);
    hash.update(`${JSON.stringify(join(below, name))}\n`);
    if (found.isDirectory()) await visit(path, join(below, name));
    else if (found.isSymbolicLink()) hash.update(await readlink(path, 'buffer'));
    else if (!found.isFile()) return;
    else if (found.size > secretMaxBytes || read > readMaxBytes)
      hash.update(`${found.size} ${found.mtimeMs}`);
    else {
      const bytes = await readFile(path);
      read += bytes.length;
      hash.update(`${bytes.length}\n`).update(bytes);
      if (text.length < textMaxChars) text += `${name}\n${textOf(bytes)}\n`;
    }
  };
  const visit = async (directory: Buffer, below: string): Promise<void> => {
    const entries = (await readdir(directory, 'buffer')).map((bytes) => ({
      bytes,
      name: bytes.toString(isUtf8(bytes) ? 'utf8' : 'latin1'),
    }));
    for (const { bytes, name } of entries.sort((a, b) => (a.name < b.name ? -1 : 1))) {
      signal.throwIfAborted();
      // A running container may delete files meanwhile.
      await add(Buffer.concat([directory, Buffer.from('/'), bytes]), below, name).catch((error: unknown) => {
        if (errnoOf(error) !== 'ENOENT') throw error;
      });
    }
  };
  await visit(Buffer.from(folder), '');
  // Import lazily: most projects mount no directory, and load faster without tar.
  const { packDirectory: packFolder } = await import('../../base/directory-archive.ts');
  const packed = await packFolder(folder).then(
    (bytes) => ({ base64: bytes.toString('base64') }),
    (error: unknown) => ({ why: messageOf(error) }),
  );
  const isAsNew = stats.every(({ uid, gid, mode }) => uid === 0 && gid === 0 && (mode & 0o7777) === 0o755);
  const digest = names.length > 0 ? hash.digest('hex') : isAsNew ? undefined : emptyDigest;
  return {
    kind: 'folder',
    ...(digest !== undefined && { digest }),
    packed,
    owner: ownerOf(stats),
    names,
    text,
  };
}
