/** Reads tar, tgz and zip archives, and repacks the permitted entries as a plain tar. */
import { createReadStream } from 'node:fs';
import { open } from 'node:fs/promises';
import { pipeline, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { crc32, createGunzip } from 'node:zlib';
import { extract, type Headers, pack } from 'tar-stream';
import yauzl, { type Entry, type Options, type ZipFile } from 'yauzl';
import { messageOf } from '../../base/core/errors.ts';
import { ArchiveCheck, type ArchiveEntry, wrong } from './core/archive-entries.ts';
import { StepError } from './core/step-error.ts';

interface Found extends ArchiveEntry {
  readonly mtime: Date | undefined;
  /** Must be fully consumed before the next entry is read. */
  readonly content: AsyncIterable<Buffer>;
}

interface Unpacking {
  readonly file: string;
  readonly maxBytes: number;
  readonly signal: AbortSignal;
}

/** tar-stream holds a whole header in memory, however long it claims to be. */
const headerMaxBytes = 4 * 2 ** 20;
const linkMaxBytes = 4_096;

async function* tarEntries(file: string, isCompressed: boolean): AsyncGenerator<Found> {
  let allowed = headerMaxBytes;
  let [read, hasEntry] = [0, false];
  async function* bounded(source: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of source) {
      read += chunk.length;
      if (read > allowed) throw new Error('a tar header or its padding exceeds the size limit');
      yield chunk;
    }
  }
  const tar = extract();
  const source = createReadStream(file);
  const plain = isCompressed ? pipeline(source, createGunzip(), () => undefined) : source;
  const checked = Readable.from(bounded(plain), { objectMode: false });
  checked.on('error', (error) => tar.destroy(error)).pipe(tar);
  try {
    for await (const entry of tar) {
      const { name, type, size = 0, mode = 0o644, linkname, mtime, pax } = entry.header as TarHeader;
      allowed = read + size + headerMaxBytes;
      hasEntry = true;
      // tar-stream has no name for the type that GNU tar gives a sparse file.
      const isSparse = type === null || Object.keys(pax ?? {}).some((key) => key.startsWith('GNU.sparse.'));
      const kind = isSparse ? 'sparse' : type === 'contiguous-file' ? 'file' : `${type}`;
      // tar-stream would wait forever for the end of such an entry.
      if (type === 'directory' ? size !== 0 : !Number.isSafeInteger(size) || size < 0)
        throw new Error('an entry has an invalid size');
      yield { name, type: kind, size, mode, target: linkname ?? undefined, mtime, content: entry };
    }
  } catch (error) {
    // Only gzip errors have a code.
    if (!isCompressed || hasEntry || (error as NodeJS.ErrnoException).code !== undefined || read > allowed)
      throw error;
    throw new StepError('it is a gzip file, but does not contain a tar archive');
  } finally {
    for (const stream of [checked, source, plain]) stream.destroy();
  }
}

type TarHeader = Headers & { readonly pax?: object | null };

const unixTypes: Readonly<Record<number, string>> = { 0: 'file', 4: 'directory', 8: 'file', 10: 'symlink' };

/** yauzl verifies an entry's size, but not its checksum. */
async function* zipContent(zip: ZipFile, entry: Entry): AsyncGenerator<Buffer> {
  let sum = 0;
  const stream = await promisify<Entry, Readable>(zip.openReadStream.bind(zip))(entry);
  for await (const chunk of stream as AsyncIterable<Buffer>) {
    sum = crc32(chunk, sum);
    yield chunk;
  }
  if (sum !== entry.crc32) throw new Error('a file failed its CRC check');
}

function nextOf(zip: ZipFile): Promise<Entry | undefined> {
  return new Promise((resolve, reject) => {
    zip.removeAllListeners().on('error', reject).on('entry', resolve).on('end', resolve).readEntry();
  });
}

async function* zipEntries(file: string): AsyncGenerator<Found> {
  const options = { lazyEntries: true, autoClose: false, decodeStrings: false };
  const zip = await promisify<string, Options, ZipFile>(yauzl.open)(file, options);
  try {
    for (let entry = await nextOf(zip); entry !== undefined; entry = await nextOf(zip)) {
      const isUnix = [3, 19].includes(entry.versionMadeBy >> 8);
      const mode = isUnix ? entry.externalFileAttributes >>> 16 : 0;
      // Unix programs write UTF-8 names without setting the flag.
      const flags = entry.generalPurposeBitFlag | (isUnix ? 0x800 : 0);
      const name = yauzl.getFileNameLowLevel(flags, entry.fileNameRaw, entry.extraFields, isUnix);
      if (entry.isEncrypted()) throw wrong(name, 'is password-protected, which is not supported');
      if (![0, 8].includes(entry.compressionMethod))
        throw wrong(name, 'uses a compression method other than deflate');
      const type = name.endsWith('/') ? 'directory' : (unixTypes[mode >> 12] ?? 'other');
      const size = entry.uncompressedSize;
      if (type !== 'file' && size > linkMaxBytes) throw new Error('a link or directory entry is too large');
      const target = type === 'symlink' ? await text(zipContent(zip, entry)) : undefined;
      const rights = mode & 0o777 || (type === 'file' ? 0o644 : 0o755);
      yield {
        name,
        type,
        size,
        mode: rights,
        target,
        mtime: entry.getLastModDate(),
        content: zipContent(zip, entry),
      };
    }
  } finally {
    zip.close();
  }
}

const otherCompressions = { xz: '\xfd7zXZ', bzip2: 'BZh', zstd: '\x28\xb5\x2f\xfd' };

/** Detects the format from the magic bytes, because a URL may have no file name. */
async function entriesOf(file: string): Promise<AsyncGenerator<Found>> {
  await using handle = await open(file);
  const head = (await handle.read(Buffer.alloc(512))).buffer.toString('latin1');
  if (head.startsWith('\x1f\x8b')) return tarEntries(file, true);
  if (head.startsWith('ustar', 257)) return tarEntries(file, false);
  if (head.startsWith('PK')) return zipEntries(file);
  for (const [name, magic] of Object.entries(otherCompressions))
    if (head.startsWith(magic))
      throw new StepError(
        `it is compressed with ${name}, which Skep cannot extract. Recreate the archive with gzip: tar -czf`,
      );
  throw new StepError('it is not a tar, tgz or zip archive');
}

async function eachEntry(
  { file, maxBytes, signal }: Unpacking,
  take: (entry: ArchiveEntry | undefined, found: Found) => Promise<void>,
): Promise<ArchiveCheck> {
  const check = new ArchiveCheck(maxBytes);
  for await (const found of await entriesOf(file)) {
    signal.throwIfAborted();
    await take(check.admit(found), found);
  }
  return check;
}

async function skip({ content }: Found, signal: AbortSignal): Promise<void> {
  for await (const _chunk of content) signal.throwIfAborted();
}

/** Validates the whole archive and returns its directories. Throws `StepError` if it cannot be extracted safely. */
export async function checkArchive(unpacking: Unpacking): Promise<string[]> {
  let entries = 0;
  try {
    const { directories } = await eachEntry(unpacking, (_entry, found) => {
      entries += 1;
      return skip(found, unpacking.signal);
    });
    if (entries === 0) throw new StepError('the archive is empty');
    return directories;
  } catch (error) {
    if (error instanceof StepError || unpacking.signal.aborted) throw error;
    throw new StepError(`the archive is damaged: ${messageOf(error)}`);
  }
}

/** The latest timestamp that fits in a tar header. */
const latestMs = (2 ** 31 - 1) * 1_000;

/** The entries of an archive that `checkArchive` has accepted, without owners. */
export async function* plainTar(unpacking: Unpacking): AsyncGenerator<Uint8Array> {
  const tar = pack();
  const left = new AbortController();
  const signal = AbortSignal.any([unpacking.signal, left.signal]);
  const writing = eachEntry({ ...unpacking, signal }, async (entry, found) => {
    if (entry?.type !== 'file') await skip(found, signal);
    if (entry === undefined) return;
    const { name, size, mode, target: linkname } = entry;
    const mtime = new Date(Math.min(Math.max(0, found.mtime?.getTime() || 0), latestMs));
    await new Promise<void>((resolve, reject) => {
      const done = (error?: Error | null): void => (error ? reject(error) : resolve());
      const header = { name, type: entry.type as Headers['type'], size, mode, mtime, linkname };
      if (entry.type !== 'file') return void tar.entry(header, Buffer.alloc(0), done);
      const sink = tar.entry(header, done).on('error', reject);
      const source = Readable.from(found.content, { objectMode: false });
      source.on('error', reject).pipe(sink.on('close', () => source.destroy()));
    });
  }).then(
    () => tar.finalize(),
    (error: unknown) => void tar.destroy(error as Error),
  );
  try {
    yield* tar as AsyncIterable<Uint8Array>;
  } finally {
    left.abort();
    tar.destroy();
    await writing;
  }
}
