/** Backup files on disk: written atomically, and read as a stream of records with checksum verification. */

import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { open } from 'node:fs/promises';
import { PassThrough } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createZstdDecompress } from 'node:zlib';
import { messageOf, SkepError } from '../base/core/errors.ts';
import { parseJson } from '../base/core/read-json.ts';
import { writeDurably } from '../base/durable.ts';
import {
  type BackupHeader,
  type BackupRecord,
  type BackupTrailer,
  backupFailureSchema,
  backupHeaderSchema,
  backupMagic,
  backupTrailerSchema,
  faultOf,
  parseRecordLine,
  unsignedText,
} from './core/backup-format.ts';

export interface BackupFile {
  readonly path: string;
  readonly bytes: number;
  readonly header: BackupHeader;
  readonly trailer: BackupTrailer;
  /** The offset of the compressed records. */
  readonly bodyFrom: number;
}

/** Upper bound on the length of the header and trailer lines. */
const endMaxBytes = 16_384;

/** Writes to `path.partial` (mode 0600), syncs it and renames it into place. Leaves no file after an error or abort. */
export async function writeBackupFile(
  path: string,
  bytes: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): Promise<void> {
  async function* untilAborted(): AsyncIterable<Uint8Array> {
    for await (const chunk of bytes) {
      signal.throwIfAborted();
      yield chunk;
    }
  }
  await writeDurably(path, untilAborted(), { draft: `${path}.partial` });
}

/**
 * Reads only the header and trailer, which does not prove that the file is intact.
 * @throws SkepError `InvalidRequest` if the file is not a backup or is truncated
 */
export async function inspectBackup(path: string): Promise<BackupFile> {
  const file = await openBackup(path);
  try {
    const { size } = await file.stat();
    const head = await readAt(file, 0, Math.min(size, endMaxBytes));
    const tail = await readAt(file, Math.max(0, size - endMaxBytes), Math.min(size, endMaxBytes));
    const { header, bodyFrom } = headOf(head, path);
    const trailerFrom = size - lastLine(tail, path).length;
    const trailer = trailerOf(lastLine(tail, path).toString('utf8'), path);
    if (bodyFrom + trailer.bodyBytes + 1 !== trailerFrom) throw damaged(path, 'part of it is missing');
    return { path, bytes: size, header, trailer, bodyFrom };
  } finally {
    await file.close();
  }
}

type Handle = Awaited<ReturnType<typeof open>>;

async function openBackup(path: string): Promise<Handle> {
  try {
    return await open(path, 'r');
  } catch (error) {
    const missing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    throw new SkepError(
      missing ? 'ResourceNotFound' : 'InvalidRequest',
      `${path}: ${missing ? 'no such file' : messageOf(error)}`,
      {
        field: 'file',
        hint: "list the state files on a server with 'skep backup ls --state-files'",
        cause: error,
      },
    );
  }
}

async function readAt(file: Handle, position: number, length: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, position);
  return buffer.subarray(0, bytesRead);
}

function headOf(head: Buffer, path: string): { header: BackupHeader; bodyFrom: number } {
  const magic = Buffer.from(backupMagic);
  if (!head.subarray(0, magic.length).equals(magic)) {
    const isOther = head.subarray(0, 12).toString('latin1') === backupMagic.slice(0, 12);
    const what = isOther
      ? 'has a backup format that this Skep version does not support'
      : 'is not a Skep backup';
    const hint = isOther
      ? 'use the Skep version that created the backup, or a later one'
      : 'check the file name';
    throw new SkepError('InvalidRequest', `${path} ${what}`, { field: 'file', hint });
  }

  const end = head.indexOf(10, magic.length);
  const parsed = backupHeaderSchema.safeParse(parseJson(head.subarray(magic.length, end).toString('utf8')));
  if (end < 0 || !parsed.success) throw damaged(path, 'its header cannot be read');
  return { header: parsed.data, bodyFrom: end + 1 };
}

/** Includes the trailing newline. */
function lastLine(tail: Buffer, path: string): Buffer {
  const from = tail.lastIndexOf(10, tail.length - 2);
  if (tail.at(-1) !== 10 || from < 0) throw damaged(path, 'unexpected end of file');
  return tail.subarray(from + 1);
}

function trailerOf(line: string, path: string): BackupTrailer {
  const value = parseJson(line);
  const parsed = backupTrailerSchema.safeParse(value);
  if (parsed.success) return parsed.data;

  const failure = backupFailureSchema.safeParse(value);
  throw damaged(
    path,
    failure.success
      ? `the server could not finish writing it: ${failure.data.failed}`
      : 'unexpected end of file',
  );
}

function damaged(path: string, what: string): SkepError {
  return new SkepError('InvalidRequest', `${path} is damaged or truncated: ${what}`, {
    field: 'file',
    hint: 'this backup cannot be restored: use another backup',
  });
}

/**
 * Yields the records in batches, sorted by key. The file is only known to be intact after the last batch.
 * @throws SkepError `InvalidRequest` if the file is damaged, possibly after yielding some records
 */
export async function* readBackup(file: BackupFile): AsyncGenerator<readonly BackupRecord[]> {
  const { path, trailer, bodyFrom } = file;
  const hash = createHash('sha256').update(await headBytes(file));
  const body = createReadStream(path, { start: bodyFrom, end: bodyFrom + trailer.bodyBytes - 1 });
  const tap = new PassThrough();
  tap.on('data', (chunk: Buffer) => void hash.update(chunk));

  const unpacked = createZstdDecompress();
  const unpacking = pipeline(body, tap, unpacked);
  unpacking.catch(() => undefined);

  let records = 0;
  let rest = '';
  const decoder = new TextDecoder('utf-8');
  try {
    for await (const chunk of unpacked as AsyncIterable<Buffer>) {
      const text = rest + decoder.decode(chunk, { stream: true });
      const end = text.lastIndexOf('\n');
      rest = text.slice(end + 1);

      const portion =
        end < 0
          ? []
          : text
              .slice(0, end)
              .split('\n')
              .map((line) => recordOf(line, path));
      records += portion.length;
      if (portion.length > 0) yield portion;
    }
    await unpacking;
  } catch (error) {
    throw error instanceof SkepError ? error : damaged(path, messageOf(error));
  }

  const { sha256, ...unsigned } = trailer;
  const found = hash.update('\n').update(unsignedText(unsigned)).digest('hex');
  if (found !== sha256 || rest !== '' || records !== trailer.records) {
    throw damaged(path, 'its checksum does not match its content');
  }
}

async function headBytes({ path, bodyFrom }: BackupFile): Promise<Buffer> {
  const handle = await openBackup(path);
  try {
    return await readAt(handle, 0, bodyFrom);
  } finally {
    await handle.close();
  }
}

function recordOf(line: string, path: string): BackupRecord {
  const record = parseRecordLine(line);
  if (record === undefined) throw damaged(path, 'it contains an invalid record');
  return record;
}

export interface VerifiedBackup extends BackupFile {
  /**
   * Records that this release cannot read, and why. The file is intact, so they were already like this in the store.
   */
  readonly corrupt: readonly { readonly key: string; readonly reason: string }[];
}

/**
 * Reads the whole file and checks its checksum and every record.
 * @throws SkepError `InvalidRequest` when the file is damaged
 */
export async function verifyBackup(path: string, signal: AbortSignal): Promise<VerifiedBackup> {
  const file = await inspectBackup(path);
  const corrupt: { key: string; reason: string }[] = [];
  for await (const portion of readBackup(file)) {
    signal.throwIfAborted();
    for (const record of portion) {
      const reason = faultOf(record);
      if (reason !== undefined) corrupt.push({ key: record.key, reason });
    }
  }
  return { ...file, corrupt };
}

/** The records of a backup that restic has already authenticated. It contains keys, so it stays off the disk. */
export async function* recordsInMemory(bytes: Buffer, name: string): AsyncGenerator<BackupRecord> {
  const { bodyFrom } = headOf(bytes, name);
  const { bodyBytes } = trailerOf(lastLine(bytes, name).toString('utf8'), name);
  const input = createZstdDecompress()
    .end(bytes.subarray(bodyFrom, bodyFrom + bodyBytes))
    .setEncoding('utf8');

  let rest = '';
  for await (const text of input) {
    const lines = `${rest}${text}`.split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) yield recordOf(line, name);
  }
}
