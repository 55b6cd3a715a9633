/**
 * The one way to write a file that must survive a power cut. A cut leaves the old file or the new one, and after the call
 * the new one. test/repo/durable.test.ts finds every other way.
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
  /** Default: only the owner may read and write. The umask does not count. */
  readonly mode?: number;
  /** Fails with EEXIST when the file exists. It is written under its own name, so a cut during the call may tear it. */
  readonly isNew?: boolean;
  /** Its name until it is whole. Default: `PATH.new`. Processes that write the same file need one each. */
  readonly draft?: string;
}

interface AsyncWriteOptions extends WriteOptions {
  /** Gets the whole draft. When it throws, the old file stays. */
  readonly check?: (draft: string) => Promise<void>;
}

type Content = string | Uint8Array;

const ownerOnly = 0o600;
/** The last write of each file. Writes take turns, because they share the draft. */
const turns = new Map<string, Promise<unknown>>();

/** After an error no draft remains. It reads from a stream only when the file is open. */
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
 * Many files of one directory, which is synced once. A cut may leave some of them old. Nobody else may write them meanwhile.
 * @param choose sees every whole draft as `NAME.new`, and returns the names that shall be replaced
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

/** The same as `writeDurably`, for commands and for rare writes. The process stands still while a busy disk makes it wait. */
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

/** For a file or a directory whose content is on the disk already. */
export async function renameDurably(from: string, to: string): Promise<void> {
  await rename(from, to);
  for (const folder of new Set([dirname(to), dirname(from)])) await syncDirectory(folder);
}

export function renameDurablySync(from: string, to: string): void {
  renameSync(from, to);
  for (const folder of new Set([dirname(to), dirname(from)])) syncDirectorySync(folder);
}

/** A user may write to a directory without the right to read it, and some network file systems sync no directory. */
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

/** With more files, one sync of the file system is faster than one for each. */
const singlyMax = 64;

/** Makes durable what another program has written below a directory. A small tree does not wait for other writers. */
export async function syncTree(path: string, signal: AbortSignal): Promise<void> {
  const found = [path];
  try {
    for await (const entry of await opendir(path, { recursive: true })) {
      if (entry.isFile() || entry.isDirectory()) found.push(join(entry.parentPath, entry.name));
      if (found.length > singlyMax) break;
    }
    if (found.length <= singlyMax) {
      // A container may have put a link or a pipe there meanwhile.
      for (const one of found) await syncOne(one, constants.O_NOFOLLOW | constants.O_NONBLOCK);
      return await syncDirectory(dirname(path));
    }
  } catch {
    // A file has vanished or may not be read. The file system covers it, and reports a broken disk too.
  }
  await syncFileSystem(path, signal);
}

/** A slow disk needs minutes. */
const syncDeadlineMs = 3_600_000;

/** Makes everything durable on the file system that holds `path`. Does nothing for a path that this host lacks. */
export async function syncFileSystem(path: string, signal: AbortSignal): Promise<void> {
  if (!existsSync(path)) return;
  const mayRead = await access(path, constants.R_OK).then(
    () => true,
    () => false,
  );
  // An agent that is not root cannot open the directory of the engine.
  if (!mayRead && path !== dirname(path)) return await syncFileSystem(dirname(path), signal);
  await runShortProgram('sync', ['-f', path], { deadlineMs: syncDeadlineMs, signal }).catch(
    (error: unknown) => {
      signal.throwIfAborted();
      throw new Error(outputOfFailure(error).stderr.trim() || messageOf(error));
    },
  );
}
