/**
 * The log file format: a sequence of blocks, each a skippable zstd frame (the header) followed by a normal frame of
 * text entries. `zstdcat` can read the file, and the headers serve as its index.
 */
import { setImmediate } from 'node:timers/promises';
import { promisify } from 'node:util';
import { constants, crc32, zstdCompressSync, zstdDecompress, zstdDecompressSync } from 'node:zlib';

/** A block is written once its text reaches this size. */
export const blockBytes = 192 * 1_024;
const magic = 0x184d2a50;
/** Byte offsets of the header fields. The checksum covers the rest of the header. */
const field = {
  headRest: 4,
  checksum: 8,
  body: 12,
  bodySum: 16,
  count: 20,
  marks: 24,
  first: 28,
  from: 36,
  to: 44,
  cursor: 52,
};
/** Omits zstd's own checksum, which costs a fifth of search time. The header has a checksum of the compressed bytes. */
const zstd = { params: { [constants.ZSTD_c_compressionLevel]: 1 } };

export interface BlockHead {
  /** The position of its first entry. */
  readonly first: number;
  readonly count: number;
  /** Number of gap and dropped-line markers among the entries. */
  readonly marks: number;
  /** Earliest and latest timestamps, including the start times of gaps. */
  readonly from: number;
  readonly to: number;
  /**
   * Where the collector resumes after this block. Lines and cursor share one write, so a crash loses both or neither.
   */
  readonly cursor: string;
}

export interface Block extends BlockHead {
  readonly body: Buffer;
  readonly bodySum: number;
  /** The block's end offset in its file. */
  readonly end: number;
}

export function packBlock(of: BlockHead, text: string | Buffer): Buffer {
  const body = zstdCompressSync(text, zstd);
  const head = Buffer.alloc(field.cursor + Buffer.byteLength(of.cursor));
  head.writeUInt32LE(magic, 0);
  head.writeUInt32LE(head.length - field.checksum, field.headRest);
  head.writeUInt32LE(body.length, field.body);
  head.writeUInt32LE(crc32(body), field.bodySum);
  for (const name of ['count', 'marks'] as const) head.writeUInt32LE(of[name], field[name]);
  for (const name of ['first', 'from', 'to'] as const) head.writeDoubleLE(of[name], field[name]);
  head.write(of.cursor, field.cursor);
  head.writeUInt32LE(crc32(head.subarray(field.body)), field.checksum);
  return Buffer.concat([head, body]);
}

function blockAt(file: Buffer, at: number): Block | undefined {
  if (at + field.cursor > file.length || file.readUInt32LE(at) !== magic) return undefined;
  const bodyAt = at + field.checksum + file.readUInt32LE(at + field.headRest);
  const end = bodyAt + file.readUInt32LE(at + field.body);
  if (end > file.length || bodyAt < at + field.cursor) return undefined;
  if (file.readUInt32LE(at + field.checksum) !== crc32(file.subarray(at + field.body, bodyAt)))
    return undefined;
  return {
    first: file.readDoubleLE(at + field.first),
    count: file.readUInt32LE(at + field.count),
    marks: file.readUInt32LE(at + field.marks),
    from: file.readDoubleLE(at + field.from),
    to: file.readDoubleLE(at + field.to),
    cursor: file.toString('utf8', at + field.cursor, bodyAt),
    body: file.subarray(bodyAt, end),
    bodySum: file.readUInt32LE(at + field.bodySum),
    end,
  };
}

/** Returns the blocks with intact headers, scanning past damaged ones. */
export function blocksIn(file: Buffer): Block[] {
  const blocks: Block[] = [];
  for (let at = 0; at >= 0 && at < file.length; ) {
    const block = blockAt(file, at);
    if (block !== undefined) blocks.push(block);
    at = block?.end ?? file.indexOf(magic & 0xff, at + 1);
  }
  return blocks;
}

/** Returns the block's newline-terminated entries, or undefined if it is damaged. */
export function blockText(block: Block): Buffer | undefined {
  try {
    return isWhole(block) ? zstdDecompressSync(block.body, chunksFor(block)) : undefined;
  } catch {
    return undefined;
  }
}

const decompress = promisify(zstdDecompress);

/** Like `blockText`, but decompresses on the thread pool. */
export async function blockTextAhead(block: Block): Promise<Buffer | undefined> {
  return isWhole(block) ? await decompress(block.body, chunksFor(block)).catch(() => undefined) : undefined;
}

const isWhole = ({ body, bodySum }: Block): boolean => crc32(body) === bodySum;

/** Sizes the output chunk to fit the whole text, which avoids a copy. */
const chunksFor = ({ body }: Block) => ({ chunkSize: Math.min(384 * 1024, 1024 + 8 * body.length) });

/** The blocks up to the first one that is damaged or missing. It decompresses nothing. */
export function wholeBlocks(file: Buffer, first: number): Block[] {
  const blocks = blocksIn(file);
  const firstOf = (at: number): number => (blocks[at - 1]?.first ?? first) + (blocks[at - 1]?.count ?? 0);
  const torn = blocks.findIndex((block, at) => block.first !== firstOf(at) || !isWhole(block));
  return torn < 0 ? blocks : blocks.slice(0, torn);
}

/** Merges small blocks, which compress poorly and are slow to search. Returns undefined if any is damaged. */
export async function joinBlocks(blocks: readonly Block[]): Promise<Buffer | undefined> {
  const packed: Buffer[] = [];
  let [texts, bytes]: [Buffer[], number] = [[], 0];
  let head: BlockHead | undefined;
  for (const [at, block] of blocks.entries()) {
    const text = blockText(block);
    if (text === undefined) return undefined;
    texts.push(text);
    bytes += text.length;
    head =
      head === undefined
        ? block
        : {
            first: head.first,
            count: head.count + block.count,
            marks: head.marks + block.marks,
            from: Math.min(head.from, block.from),
            to: Math.max(head.to, block.to),
            cursor: block.cursor,
          };
    if (bytes >= blockBytes || at === blocks.length - 1) {
      packed.push(packBlock(head, Buffer.concat(texts)));
      [texts, bytes, head] = [[], 0, undefined];
    }
    if (head === undefined || at % 64 === 63) await setImmediate();
  }
  return Buffer.concat(packed);
}
