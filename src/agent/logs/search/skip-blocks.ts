/**
 * Search time is mostly decompression, and most blocks have no match. Blocks are therefore decompressed ahead on other
 * threads, and parsed only if they contain a required text.
 */
import { freeWhole } from '../../../base/buffers.ts';
import type { ReadBlock } from '../log-files.ts';

/** Leaves one of Node's four pool threads free for file I/O. */
const blocksAhead = 3;

export type SkipBlocks = (files: AsyncIterable<ReadBlock[]>) => AsyncIterable<ReadBlock>;

export async function* everyBlock(files: AsyncIterable<ReadBlock[]>): AsyncGenerator<ReadBlock> {
  for await (const blocks of files) yield* blocks;
}

/**
 * Yields to the search's other logs only at a candidate block or the end of a file, so a log without matches holds no
 * file in memory while it waits.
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

/** Returns an empty block whose timestamps indicate the search's progress. */
const endOf = (blocks: readonly ReadBlock[]): ReadBlock[] =>
  blocks.slice(-1).map(({ from, to }) => ({ first: -1, count: 0, marks: 0, from, to, text: noText }));
