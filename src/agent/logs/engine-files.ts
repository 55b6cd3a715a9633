/**
 * Opens the files of Docker's json-file driver: `ID-json.log`, then `.1`, `.2` and so on, or `.1.gz`. Files are
 * identified by their first line, because names rotate and inodes are reused. An open file stays readable after
 * rotation or container removal.
 */
import { statSync } from 'node:fs';
import { type FileHandle, open, readdir } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { crc32, createGunzip } from 'node:zlib';
import { unlessMissing } from './log-files.ts';

/** Fits any record: the engine writes at most 16 KiB per record, and escaping expands a byte to at most six. */
export const chunkBytes = 256 * 1_024;
/** A record ends with its nanosecond timestamp. */
const stampBytes = 48;

export interface EngineFile {
  readonly name: string;
  /** Reads up to `chunkBytes`, or returns undefined if the content is gone. Offsets must not decrease. */
  read(offset: number): Promise<Buffer | undefined>;
  close(): Promise<void>;
}

/** Returns file stats that change on every write. Takes a few microseconds, because the kernel caches them. */
export function lookAt(path: string): { readonly inode: number; readonly size: number; readonly at: number } {
  const { ino = 0, size = 0, mtimeMs = 0 } = statSync(path, { throwIfNoEntry: false }) ?? {};
  return { inode: ino, size, at: mtimeMs };
}

async function readAt(handle: FileHandle, offset: number, length: number): Promise<Buffer> {
  const { buffer, bytesRead } = await handle.read(Buffer.allocUnsafe(length), 0, length, offset);
  return buffer.subarray(0, bytesRead);
}

/** Returns undefined if the engine has not written a complete line yet. */
function firstLine(start: Buffer): Buffer | undefined {
  const end = start.indexOf(10);
  if (end < 0) return start.length < chunkBytes ? undefined : start;
  return start.subarray(0, end);
}

const nameOf = (line: Buffer): string => `${line.length.toString(36)}-${crc32(line).toString(36)}`;

async function plainFile(handle: FileHandle): Promise<EngineFile | undefined> {
  const line = firstLine(await readAt(handle, 0, 2_048)) ?? firstLine(await readAt(handle, 0, chunkBytes));
  if (line === undefined) return undefined;
  const stampAt = Math.max(0, line.length - stampBytes);
  const stamp = Buffer.from(line.subarray(stampAt));
  return {
    name: nameOf(line),
    async read(offset) {
      const { size } = await handle.stat();
      const chunk = await readAt(handle, offset, Math.max(0, Math.min(chunkBytes, size - offset)));
      // With `max-file: 1`, the engine truncates the file and keeps writing to it.
      return size >= offset && stamp.equals(await readAt(handle, stampAt, stamp.length)) ? chunk : undefined;
    },
    close: () => handle.close(),
  };
}

async function packedFile(handle: FileHandle): Promise<EngineFile | undefined> {
  const gunzip = createGunzip({ chunkSize: 64 * 1_024 });
  const source = handle.createReadStream({ autoClose: false }).on('error', (error) => gunzip.destroy(error));
  const chunks = source.pipe(gunzip.on('error', () => undefined))[Symbol.asyncIterator]();
  let [held, heldAt]: [Buffer, number] = [Buffer.alloc(0), 0];
  const read = async (offset: number): Promise<Buffer | undefined> => {
    for (;;) {
      const passed = Math.min(offset - heldAt, held.length);
      [held, heldAt] = [held.subarray(passed), heldAt + passed];
      if (held.length >= chunkBytes) return held.subarray(0, chunkBytes);
      const next = await chunks.next().catch(() => undefined);
      if (next?.done !== false) return held.length > 0 || gunzip.readableEnded ? held : undefined;
      held = Buffer.concat([held, next.value as Buffer]);
    }
  };
  const close = async (): Promise<void> => {
    gunzip.destroy();
    source.destroy();
    await handle.close();
  };
  const line = firstLine((await read(0)) ?? Buffer.alloc(0));
  if (line !== undefined) return { name: nameOf(line), read, close };
  await close();
  return undefined;
}

async function openFile(path: string): Promise<EngineFile | undefined> {
  const handle = await open(path, 'r').catch(unlessMissing);
  if (handle === undefined) return undefined;
  let file: EngineFile | undefined;
  try {
    file = await (path.endsWith('.gz') ? packedFile(handle) : plainFile(handle));
    return file;
  } finally {
    if (file === undefined) await handle.close();
  }
}

export const closeAll = (files: readonly EngineFile[]): Promise<unknown> =>
  Promise.allSettled(files.map((file) => file.close()));

/**
 * Opens the file identified by `known` and all newer ones, oldest first. If there is no such file, opens all of them.
 * @returns the files, the highest rotation number, and whether the engine's current file is included
 */
export async function openFiles(
  path: string,
  known: string | undefined,
): Promise<{ readonly files: EngineFile[]; readonly rotated: number; readonly hasNewest: boolean }> {
  for (let tries = 0; tries < 5; tries++) {
    const { inode } = lookAt(path);
    const names = (await readdir(dirname(path)).catch(unlessMissing)) ?? [];
    const ours = names.filter((name) => name.startsWith(`${basename(path)}.`));
    const rotated = Math.max(0, ...ours.map((name) => Number(/\.(\d{1,4})(\.gz)?$/.exec(name)?.[1] ?? 0)));
    const files: EngineFile[] = [];
    let hasNewest = false;
    try {
      // Go newest first, so a concurrent rotation can duplicate a file but never hide one.
      for (let n = 0; n <= rotated + 1 && (known === undefined || files[0]?.name !== known); n++) {
        const file =
          n === 0
            ? await openFile(path)
            : ((await openFile(`${path}.${n}`)) ?? (await openFile(`${path}.${n}.gz`)));
        if (files.some(({ name }) => name === file?.name)) await file?.close();
        else if (file !== undefined) files.unshift(file);
        if (n === 0) hasNewest = file !== undefined;
      }
      if (lookAt(path).inode === inode) return { files: files.splice(0), rotated, hasNewest };
    } finally {
      await closeAll(files);
    }
  }
  return { files: [], rotated: 0, hasNewest: false };
}
