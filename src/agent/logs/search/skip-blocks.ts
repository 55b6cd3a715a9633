/**
 * Most of a search is decompression, and most blocks lack what it looks for. So other threads decompress blocks ahead,
 * and only a block that has one of the texts is read line by line.
 */
import { freeWhole } from '../../../base/buffers.ts';
import type { ReadBlock } from '../log-files.ts';

/** One of Node's four threads stays free for files. */
const blocksAhead = 3;

export type SkipBlocks = (files: AsyncIterable<ReadBlock[]>) => AsyncIterable<ReadBlock>;

export async function* everyBlock(files: AsyncIterable<ReadBlock[]>): AsyncGenerator<ReadBlock> {
  for await (const blocks of files) yield* blocks;
}

/**
 * It waits for the other logs of a search only at a block that may match, or at the end of a file. So a log without a
 * match keeps no file in memory meanwhile.
 */
export function skipBlocksWithout(hasText: (bytes: Buffer) => boolean): SkipBlocks {
  async function wanted(block: ReadBlock): Promise<ReadBlock | undefined> {
    const text = block.marks > 0 ? undefined : await block.textAhead?.();
    if (text === undefined) return block;
    const isWanted = hasText(text);
    freeWhole(text);
    return isWanted ? block : undefined;
  }
  return async function* (files) {
    for await (const blocks of files) {
      const end = endOf(blocks);
      const ahead: Promise<ReadBlock | undefined>[] = [];
      while (blocks.length + ahead.length > 0) {
        ahead.push(...blocks.splice(0, blocksAhead - ahead.length).map(wanted));
        const block = await ahead.shift();
        if (block !== undefined) yield block;
      }
      yield* end;
    }
  };
}

const noText = (): Buffer => Buffer.alloc(0);

/** A block without entries, whose times say how far the search has come. */
const endOf = (blocks: readonly ReadBlock[]): ReadBlock[] =>
  blocks.slice(-1).map(({ from, to }) => ({ first: -1, count: 0, marks: 0, from, to, text: noText }));
