/**
 * Extracts an archive with GNU tar and verifies the files against it. The archive is streamed only once, so a second
 * tar reads it in parallel and prints each entry's name and content.
 */
import { once } from 'node:events';
import { lstat } from 'node:fs/promises';
import { PassThrough, pipeline, Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import type { Cancellable } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { inLines, runProgram } from '../../base/run-program.ts';
import { archiveRefusal, listedEntry, programFailure, tarFlags } from '../volumes/core/tar-text.ts';
import { Checksum, fileDigest, forEachFile, pathIn } from './file-digest.ts';

/** Without `--ignore-zeros`, tar would silently drop the second of two concatenated archives. */
const reading = ['--extract', '--ignore-zeros', '--verbose'];
const unpacking = ['--same-owner', '--same-permissions', '--block-number', '--warning=no-timestamp'];
const printing = ['--to-stdout', '--verbose', '--numeric-owner', '--quoting-style=c', '--warning=none'];

export async function unpack(
  folder: string,
  archive: AsyncIterable<Uint8Array>,
  call: Cancellable,
): Promise<void> {
  const [sent, copy, printed] = [new SentEntries(), new PassThrough(), new AbortController()];
  const args = ['-c', 'exec tar "$@" 2>&1', 'sh', ...reading, ...printing, '--file=-'];
  const onOutput = (chunk: Buffer): void => sent.take(chunk);
  const printer = runProgram('sh', args, { ...call, cwd: folder, input: copy, onOutput });
  const ended = printer.catch(() => undefined).then(() => printed.abort());
  async function* both(): AsyncGenerator<Uint8Array> {
    for await (const chunk of unzipped(archive)) {
      if (!printed.signal.aborted && !copy.write(chunk))
        await once(copy, 'drain', { signal: printed.signal }).catch(() => undefined);
      yield chunk;
    }
  }
  try {
    await extract(folder, both(), call);
  } finally {
    copy.on('error', () => undefined).end();
    await ended;
  }
  if ((await printer).status !== 0) throw archiveRefusal('tar could not reread the archive for verification');
  await forEachFile(sent.entries, async ([name, file]) => {
    const path = pathIn(folder, name);
    const isSame =
      file === undefined
        ? (await lstat(path).catch(() => undefined))?.isFile() === false
        : (await fileDigest(path, file, call.signal)) === file.digest;
    if (isSame) return;
    const message = `${Buffer.from(name, 'latin1').toString()} on the host's disk differs from the archive`;
    throw new SkepError('ResourceConflict', message, {
      hint: 'try again, or choose another host with --host HOST',
    });
  });
}

/**
 * GNU tar rejects names with ".." and creates outward links only after all files, so nothing can escape an empty
 * directory. But it accepts an archive truncated between entries, which only its listing reveals.
 */
async function extract(folder: string, chunks: AsyncGenerator<Uint8Array>, call: Cancellable): Promise<void> {
  let last = '';
  const onOutput = inLines((line) => {
    if (line.startsWith('block ') && !/^block \d+: \*\* End of File \*\*$/.test(line)) last = line;
  });
  // A failing tar must not close the stream, which also carries the error to the client.
  const input = { [Symbol.asyncIterator]: () => ({ next: () => chunks.next() }) };
  const args = [...reading, ...unpacking, ...tarFlags];
  const end = await runProgram('tar', args, { ...call, cwd: folder, input, onOutput }).catch(
    (error: unknown) => {
      throw error instanceof SkepError ? error : archiveRefusal(messageOf(error), true);
    },
  );
  if (end.status !== 0) {
    const failure = programFailure('tar', end);
    throw failure.code === 'InsufficientResources' ? failure : archiveRefusal(failure.message);
  }
  if (!/^block \d+: \*\* Block of NULs \*\*$/.test(last))
    throw archiveRefusal('unexpected end of file', true);
}

/** Parses the second tar's output: a line per entry, followed by the content for regular files. */
class SentEntries {
  /** The last entry with each name wins. The value is undefined unless it is a regular file. */
  readonly entries = new Map<string, { readonly size: number; readonly digest: number } | undefined>();
  #line = '';
  #file: { readonly name: string; readonly size: number; readonly hash: Checksum; left: number } | undefined;

  take(chunk: Buffer): void {
    for (let rest = chunk; rest.length > 0; ) {
      rest = rest.subarray(
        this.#file === undefined ? this.#takeLine(rest) : this.#takeContent(this.#file, rest),
      );
      if (this.#file?.left !== 0) continue;
      const { name, size, hash } = this.#file;
      this.entries.set(name, { size, digest: hash.digest() });
      this.#file = undefined;
    }
  }

  #takeContent(file: { readonly hash: Checksum; left: number }, bytes: Buffer): number {
    const part = bytes.subarray(0, file.left);
    file.hash.update(part);
    file.left -= part.length;
    return part.length;
  }

  #takeLine(bytes: Buffer): number {
    const end = bytes.indexOf('\n');
    this.#line += bytes.toString('latin1', 0, end < 0 ? undefined : end);
    if (end < 0) return bytes.length;
    const { name, size, sameAs } = listedEntry(this.#line) ?? {};
    this.#line = '';
    if (name === undefined) return end + 1;
    if (size !== undefined) this.#file = { name, size, hash: new Checksum(), left: size };
    else this.entries.set(name, sameAs === undefined ? undefined : this.entries.get(sameAs));
    return end + 1;
  }
}

async function* unzipped(archive: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const chunks = archive[Symbol.asyncIterator]();
  let head = Buffer.alloc(0);
  let next: IteratorResult<Uint8Array> | undefined;
  while (head.length < 2 && (next = await chunks.next()).done !== true)
    head = Buffer.concat([head, next.value]);
  async function* whole(): AsyncGenerator<Uint8Array> {
    yield head;
    yield* { [Symbol.asyncIterator]: () => chunks };
  }
  if (head[0] !== 0x1f || head[1] !== 0x8b) yield* whole();
  else yield* pipeline(Readable.from(whole()), createGunzip(), () => undefined);
}
