/**
 * Most of a search is decompression, and most blocks lack what it looks for. So other threads decompress runs of blocks
 * ahead, and only a run that has one of the texts is read line by line.
 */
import { createZstdDecompress } from 'node:zlib';
import { limit } from '../../limit.ts';
import type { ReadBlock } from '../log-files.ts';

const runBlocks = 16;
const threads = 2;
const chunkSize = 1024 * 1024;
/** No text of an expression is longer, and one may lie across two chunks. */
const overlapBytes = 1_000;
const nothing = Buffer.alloc(0);

export type SkipBlocks = (blocks: AsyncIterable<ReadBlock>) => AsyncIterable<ReadBlock>;

/** A block that is skipped keeps its times, and has no entries. */
export function skipBlocksWithout(hasText: (bytes: Buffer) => boolean): SkipBlocks {
  const turns = limit(threads);
  const { signal } = new AbortController();
  async function checked(run: readonly ReadBlock[]): Promise<readonly ReadBlock[]> {
    const bodies = run.flatMap(({ body, marks }) => (marks > 0 ? [] : (body ?? [])));
    // The usual way turns a damaged block into a gap.
    const has = await turns.run(() => someHas(bodies, hasText), signal).catch(() => true);
    return has ? run : run.map((block) => (block.marks > 0 ? block : emptied(block)));
  }
  return async function* (blocks) {
    const ahead: Promise<readonly ReadBlock[]>[] = [];
    const run: ReadBlock[] = [];
    for await (const block of blocks) {
      if (run.push(block) === runBlocks) ahead.push(checked(run.splice(0)));
      if (ahead.length > threads) yield* (await ahead.shift()) ?? [];
    }
    for (const rest of [...ahead, checked(run)]) yield* await rest;
  };
}

const noText = (): Buffer => nothing;

/** Without its body, which would keep its whole file in memory. */
function emptied({ first, count, marks, from, to }: ReadBlock): ReadBlock {
  return { first, count, marks, from, to, text: noText };
}

async function someHas(bodies: readonly Buffer[], hasText: (bytes: Buffer) => boolean): Promise<boolean> {
  if (bodies.length === 0) return false;
  const stream = createZstdDecompress({ chunkSize });
  // Node reads only the first frame of each write.
  for (const body of bodies) stream.write(body);
  let before: Buffer = nothing;
  for await (const chunk of stream.end() as AsyncIterable<Buffer>) {
    if (hasText(chunk) || hasText(Buffer.concat([before, chunk.subarray(0, overlapBytes)]))) return true;
    before = Buffer.concat([before, chunk.subarray(-overlapBytes)]).subarray(-overlapBytes);
  }
  // A block that is cut off ends within a line.
  return before.at(-1) !== 10;
}
