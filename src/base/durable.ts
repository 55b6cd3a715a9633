/**
 * The only way to write a file that must survive power loss. A crash leaves either the old or the new file, and always
 * the new one once the call returns. test/repo/durable.test.ts catches other kinds of writes.
 */
import {
  closeSync,
  constants,
  existsSync,
  fchmodSync,
  fsyncSync,
  openSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { access, type FileHandle, open, opendir, rename, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { errnoOf } from './core/errno.ts';
import { messageOf } from './core/errors.ts';
import { outputOfFailure, runShortProgram } from './short-program.ts';

interface WriteOptions {
  /** Defaults to 0600. The umask is ignored. */
  readonly mode?: number;
  /**
   * Fails with EEXIST if the file exists. Writes directly to the final path, so power loss during the call may leave a
   * partial file.
   */
  readonly isNew?: boolean;
  /** The temporary path, `PATH.new` by default. Processes that write the same file each need their own. */
  readonly draft?: string;
}

interface AsyncWriteOptions extends WriteOptions {
  /** Validates the complete temporary file. If it throws, the old file is kept. */
  readonly check?: (draft: string) => Promise<void>;
}

type Content = string | Uint8Array;

const ownerOnly = 0o600;
/** The latest write for each path. Writes are serialized because they share a temporary file. */
const turns = new Map<string, Promise<unknown>>();

/** Removes the temporary file on error. Starts reading a stream only once the file is open. */
export function writeDurably(
  path: string,
  content: Content | AsyncIterable<Content>,
  options: AsyncWriteOptions = {},
): Promise<void> {
  const written = (turns.get(path) ?? Promise.resolve()).then(() => write(path, content, options));
  const turn: Promise<unknown> = written
    .catch(() => undefined)
    .then(() => turns.get(path) === turn && turns.delete(path));
  turns.set(path, turn);
  return written;
}

async function write(
  path: string,
  content: Content | AsyncIterable<Content>,
  { mode = ownerOnly, isNew = false, draft = isNew ? path : `${path}.new`, check }: AsyncWriteOptions,
): Promise<void> {
  const file = await open(draft, isNew ? 'wx' : 'w', mode);
  try {
    await fill(file, content, mode);
    await check?.(draft);
    if (!isNew) await rename(draft, path);
  } catch (error) {
    await rm(draft, { force: true }).catch(() => undefined);
    throw error;
  }
  await syncDirectory(dirname(path));
}

async function fill(
  file: FileHandle,
  content: Content | AsyncIterable<Content>,
  mode: number,
): Promise<void> {
  try {
    // Some file systems, such as that of a USB stick, refuse every chmod.
    if (mode !== ownerOnly) await file.chmod(mode);
    await writeFile(file, content);
    await file.sync();
  } finally {
    await file.close();
  }
}

/**
 * Writes many files in one directory and syncs it once. Power loss may leave some files unchanged. There must be no
 * concurrent writers.
 * @param choose runs once every `NAME.new` is complete, and returns the names to replace
 */
export async function writeManyDurably(
  folder: string,
  files: ReadonlyMap<string, Content>,
  choose: () => Promise<readonly string[]>,
): Promise<void> {
  const draftOf = (name: string): string => join(folder, `${name}.new`);
  try {
    for (const [name, content] of files)
      await fill(await open(draftOf(name), 'w', ownerOnly), content, ownerOnly);
    for (const name of await choose()) await rename(draftOf(name), join(folder, name));
    await syncDirectory(folder);
  } finally {
    for (const name of files.keys()) await rm(draftOf(name), { force: true }).catch(() => undefined);
  }
}

/** A synchronous `writeDurably` for CLI commands and rare writes. Blocks the process while the disk is busy. */
export function writeDurablySync(
  path: string,
  content: Content,
  { mode = ownerOnly, isNew = false, draft = isNew ? path : `${path}.new` }: WriteOptions = {},
): void {
  const file = openSync(draft, isNew ? 'wx' : 'w', mode);
  try {
    if (mode !== ownerOnly) fchmodSync(file, mode);
    writeFileSync(file, content);
    fsyncSync(file);
    if (!isNew) renameSync(draft, path);
  } catch (error) {
    rmSync(draft, { force: true });
    throw error;
  } finally {
    closeSync(file);
  }
  syncDirectorySync(dirname(path));
}

/** Renames a file or directory whose content has already been synced. */
export async function renameDurably(from: string, to: string): Promise<void> {
  await rename(from, to);
  for (const folder of new Set([dirname(to), dirname(from)])) await syncDirectory(folder);
}

export function renameDurablySync(from: string, to: string): void {
  renameSync(from, to);
  for (const folder of new Set([dirname(to), dirname(from)])) syncDirectorySync(folder);
}

/** A directory may be writable but not readable, and some network file systems cannot sync directories. */
function unlessImpossible(error: unknown): void {
  if (!['EACCES', 'EINVAL', 'ENOTSUP'].includes(errnoOf(error) ?? '')) throw error;
}

/** Makes the names in a directory durable: what was created, renamed or removed there. */
export function syncDirectory(path: string): Promise<void> {
  return syncOne(path, constants.O_RDONLY).catch(unlessImpossible);
}

export function syncDirectorySync(path: string): void {
  try {
    const folder = openSync(path, 'r');
    try {
      fsyncSync(folder);
    } finally {
      closeSync(folder);
    }
  } catch (error) {
    unlessImpossible(error);
  }
}

async function syncOne(path: string, flags: number): Promise<void> {
  const file = await open(path, flags);
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}

/** Above this many files, syncing the whole file system is faster than syncing each file. */
const singlyMax = 64;

/**
 * Syncs what another program wrote under a directory. A small tree is synced file by file, so it does not wait for
 * unrelated writes.
 */
export async function syncTree(path: string, signal: AbortSignal): Promise<void> {
  const found = [path];
  try {
    for await (const entry of await opendir(path, { recursive: true })) {
      if (entry.isFile() || entry.isDirectory()) found.push(join(entry.parentPath, entry.name));
      if (found.length > singlyMax) break;
    }
    if (found.length <= singlyMax) {
      // A container may have replaced the file with a symlink or pipe in the meantime.
      for (const one of found) await syncOne(one, constants.O_NOFOLLOW | constants.O_NONBLOCK);
      return await syncDirectory(dirname(path));
    }
  } catch {
    // A file vanished or is unreadable. The file system sync covers it, and also reports disk errors.
  }
  await syncFileSystem(path, signal);
}

/** Syncing a file system can take minutes on a slow disk. */
const syncDeadlineMs = 3_600_000;

/** Syncs the file system that contains `path`. Does nothing if the path does not exist. */
export async function syncFileSystem(path: string, signal: AbortSignal): Promise<void> {
  if (!existsSync(path)) return;
  const mayRead = await access(path, constants.R_OK).then(
    () => true,
    () => false,
  );
  // A non-root agent cannot open the engine's data directory.
  if (!mayRead && path !== dirname(path)) return await syncFileSystem(dirname(path), signal);
  await runShortProgram('sync', ['-f', path], { deadlineMs: syncDeadlineMs, signal }).catch(
    (error: unknown) => {
      signal.throwIfAborted();
      throw new Error(outputOfFailure(error).stderr.trim() || messageOf(error));
    },
  );
}
