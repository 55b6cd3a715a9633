/** Selects entries of a tar archive without repacking them, which would lose attributes and names that are not UTF-8. */
import { SkepError } from '../../base/core/errors.ts';

export interface TarEntry {
  /** Absolute, without a trailing slash. */
  readonly path: string;
  readonly size: number;
  readonly isDirectory: boolean;
}

/** `last` keeps the entry and ignores the rest of the archive. */
export type Selection = 'keep' | 'skip' | 'last';

const blockBytes = 512;
/** The limit for a header with a file's long name and attributes. */
const extensionMaxBytes = 2 ** 20;
const padded = (bytes: number): number => Math.ceil(bytes / blockBytes) * blockBytes;
const decoder = new TextDecoder();
const damaged = (): SkepError => new SkepError('Internal', 'the container engine sent an incomplete archive');

function textAt(header: Uint8Array, at: number, length: number): string {
  const field = header.subarray(at, at + length);
  return decoder.decode(field.includes(0) ? field.subarray(0, field.indexOf(0)) : field);
}

/** Parses PAX records, which have the form `LENGTH KEY=VALUE\n`. */
function paxRecords(data: Uint8Array): Map<string, string> {
  const records = new Map<string, string>();
  for (let at = 0, length = 1; at < data.length && length > 0; at += length) {
    length = Number.parseInt(textAt(data, at, 10), 10);
    const [, key, value = ''] = /^\d+ (path|size)=(.*)\n$/s.exec(textAt(data, at, length)) ?? [];
    if (key !== undefined) records.set(key, value);
  }
  return records;
}

class ByteReader {
  readonly #chunks: AsyncIterator<Uint8Array>;
  #rest: Uint8Array = new Uint8Array();

  constructor(source: AsyncIterable<Uint8Array>) {
    this.#chunks = source[Symbol.asyncIterator]();
  }

  async *pieces(count: number): AsyncGenerator<Uint8Array> {
    for (let left = count; left > 0; ) {
      if (this.#rest.length === 0) {
        const next = await this.#chunks.next();
        if (next.done === true) throw damaged();
        this.#rest = next.value;
      }
      const piece = this.#rest.subarray(0, left);
      this.#rest = this.#rest.subarray(piece.length);
      left -= piece.length;
      yield piece;
    }
  }

  async read(count: number): Promise<Uint8Array> {
    const bytes = new Uint8Array(count);
    let at = 0;
    for await (const piece of this.pieces(count)) {
      bytes.set(piece, at);
      at += piece.length;
    }
    return bytes;
  }
}

/** Returns the next entry with its raw headers, or undefined at the end of the archive. */
async function nextEntry(
  reader: ByteReader,
): Promise<{ entry: TarEntry; headers: Uint8Array[] } | undefined> {
  const headers: Uint8Array[] = [];
  let records = new Map<string, string>();
  for (;;) {
    const header = await reader.read(blockBytes);
    if (header.every((byte) => byte === 0)) return undefined;
    const [type, size] = [textAt(header, 156, 1), Number.parseInt(textAt(header, 124, 12), 8) || 0];
    if (!textAt(header, 257, 6).startsWith('ustar')) throw damaged();
    headers.push(header);

    if (type !== 'x') {
      const name = records.get('path') ?? `${textAt(header, 345, 155)}/${textAt(header, 0, 100)}`;
      const parts = name.split('/').filter((part) => part !== '' && part !== '.');
      const path = `/${parts.join('/')}`;
      return {
        headers,
        entry: { path, size: Number(records.get('size') ?? size), isDirectory: type === '5' },
      };
    }
    if (size > extensionMaxBytes) throw damaged();
    const data = await reader.read(padded(size));
    headers.push(data);
    records = paxRecords(data.subarray(0, size));
  }
}

/** @param tar a PAX archive, as Docker and Podman write it. The caller closes it */
export async function* filterTar(
  tar: AsyncIterable<Uint8Array>,
  select: (entry: TarEntry) => Selection,
): AsyncGenerator<Uint8Array> {
  const reader = new ByteReader(tar);
  for (let next = await nextEntry(reader); next !== undefined; next = await nextEntry(reader)) {
    const selection = select(next.entry);
    if (selection !== 'skip') yield* next.headers;
    for await (const piece of reader.pieces(padded(next.entry.size))) if (selection !== 'skip') yield piece;
    if (selection === 'last') break;
  }
  yield new Uint8Array(2 * blockBytes);
}
