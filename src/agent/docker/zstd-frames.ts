/**
 * Node decompresses only the first zstd frame, but pzstd output and zstd:chunked layers have many. This finds the frame
 * boundaries (RFC 8878) and passes each frame to Node separately.
 */
import { pipeline } from 'node:stream/promises';
import { createZstdDecompress } from 'node:zlib';

const frameMagic = 0xfd2fb528;
const isSkippable = (magic: number): boolean => magic >>> 4 === 0x184d2a5;
const chunkSize = 262_144;

export const isZstd = (head: Buffer): boolean =>
  head.readUInt32LE() === frameMagic || isSkippable(head.readUInt32LE());

class Reader {
  readonly #source: AsyncIterator<Uint8Array>;
  #rest: Uint8Array = new Uint8Array();

  constructor(source: AsyncIterable<Uint8Array>) {
    this.#source = source[Symbol.asyncIterator]();
  }

  async hasMore(): Promise<boolean> {
    while (this.#rest.length === 0) {
      const next = await this.#source.next();
      if (next.done === true) return false;
      this.#rest = next.value;
    }
    return true;
  }

  async *pieces(bytes: number): AsyncGenerator<Uint8Array> {
    for (let left = bytes; left > 0; ) {
      if (!(await this.hasMore())) throw new Error('unexpected end of file');
      const piece = this.#rest.subarray(0, left);
      this.#rest = this.#rest.subarray(piece.length);
      left -= piece.length;
      yield piece;
    }
  }

  async read(bytes: number): Promise<Buffer> {
    const pieces: Uint8Array[] = [];
    for await (const piece of this.pieces(bytes)) pieces.push(piece);
    return Buffer.concat(pieces);
  }
}

export async function* unpackZstd(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const reader = new Reader(source);
  while (await reader.hasMore()) {
    const magic = await reader.read(4);
    if (isSkippable(magic.readUInt32LE())) {
      for await (const _ of reader.pieces((await reader.read(4)).readUInt32LE()));
      continue;
    }
    if (!isZstd(magic)) throw new Error('its zstd data is damaged');
    const unpacker = createZstdDecompress({ chunkSize });
    const fed = pipeline(frame(reader, magic), unpacker);
    // An input error also surfaces below.
    fed.catch(() => undefined);
    try {
      yield* unpacker.iterator({ destroyOnReturn: false });
      await fed;
    } finally {
      unpacker.destroy();
    }
  }
}

async function* frame(reader: Reader, magic: Buffer): AsyncGenerator<Uint8Array> {
  const flags = (await reader.read(1)).readUInt8();
  const hasWindow = (flags & 0x20) === 0;
  const dictionaryBytes = (2 ** (flags & 3)) >> 1;
  const sizeBytes = flags >> 6 === 0 ? Number(!hasWindow) : 2 ** (flags >> 6);
  yield Buffer.concat([
    magic,
    Buffer.of(flags),
    await reader.read(Number(hasWindow) + dictionaryBytes + sizeBytes),
  ]);
  for (let isLast = false; !isLast; ) {
    const header = await reader.read(3);
    const block = header.readUIntLE(0, 3);
    const isOneByteRepeated = ((block >> 1) & 3) === 1;
    isLast = (block & 1) === 1;
    const checksumBytes = isLast && (flags & 4) !== 0 ? 4 : 0;
    yield Buffer.concat([header, await reader.read((isOneByteRepeated ? 1 : block >> 3) + checksumBytes)]);
  }
}
