/**
 * Reads a cell's logs from disk. Safe to use from another process while the agent writes. Each log is a directory with
 * `log.json` and block files of up to about 2 MiB, which are read whole.
 */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ignoreErrno } from '../../base/core/errno.ts';
import { entryText, gapOf } from './core/log-entry.ts';
import { noteName, type Segment, segmentName, segmentsOf } from './core/segment.ts';
import { type Block, type BlockHead, blocksIn, blockText, blockTextAhead } from './log-blocks.ts';

export interface ReadBlock extends Omit<BlockHead, 'cursor'> {
  /** Returns the newline-terminated entries for `parseEntry`. A damaged block yields a single gap instead. */
  text(): Buffer;
  /** Like `text`, but decompresses on the thread pool. For a damaged block, it is absent or resolves to undefined. */
  textAhead?(): Promise<Buffer | undefined>;
}

export interface BlockFilter {
  readonly since?: number | undefined;
  readonly until?: number | undefined;
  /** Skips blocks that end before this position. */
  readonly position?: number | undefined;
  readonly isNewestFirst?: boolean | undefined;
}

/**
 * Yields the blocks that may have entries in the time range. A block is not decompressed until its text is requested.
 */
export async function* readBlocks(
  directory: string,
  key: string,
  filter: BlockFilter = {},
): AsyncGenerator<ReadBlock> {
  for await (const blocks of readFiles(directory, key, filter)) yield* blocks;
}

/** Like `readBlocks`, but yields one array per file. Emptying the array releases the file's memory. */
export async function* readFiles(
  directory: string,
  key: string,
  { since = 0, until = Infinity, position = 0, isNewestFirst = false }: BlockFilter,
): AsyncGenerator<ReadBlock[]> {
  const path = join(directory, key);
  const isWanted = ({ from, to }: { from: number; to: number }): boolean => to >= since && from <= until;
  const all = await listSegments(path);
  const end = await readEnd(path);
  const segments = all
    .map((segment, at) => ({ ...segment, next: all[at + 1]?.first }))
    .filter(({ times, next = Infinity }) => next > position && (times === undefined || isWanted(times)));
  const blocksOf = async (segment: (typeof segments)[number]): Promise<ReadBlock[]> => {
    const file = await readSegment(path, segment);
    if (file === undefined) return [];
    const blocks = withGaps(blocksIn(file), segment, segment.next ?? end).filter(
      (block) => block.count > 0 && block.first + block.count > position && isWanted(block),
    );
    return isNewestFirst ? blocks.reverse() : blocks;
  };
  for (const segment of isNewestFirst ? segments.toReversed() : segments) yield await blocksOf(segment);
}

/**
 * Inserts gaps for positions that no intact block covers. An open file may end in a block that is still being written.
 */
function withGaps(blocks: readonly Block[], { first, times }: Segment, end = 0): ReadBlock[] {
  const read: ReadBlock[] = [];
  let [next, lastAt] = [first, times?.from];
  const gapText = (from: number, to: number) => Buffer.from(entryText(gapOf('damaged', from, to)));
  const gapUpTo = (position: number, at: number): void => {
    const [from, to] = [Math.min(lastAt ?? at, at), Math.max(lastAt ?? at, at)];
    if (position > next)
      read.push({ first: next, count: position - next, marks: 1, from, to, text: () => gapText(from, to) });
  };
  for (const block of blocks) {
    gapUpTo(block.first, block.from);
    read.push({
      ...block,
      text: () => blockText(block) ?? gapText(block.from, block.to),
      textAhead: () => blockTextAhead(block),
    });
    [next, lastAt] = [block.first + block.count, block.to];
  }
  if (times !== undefined) gapUpTo(end, times.to);
  return read;
}

/** Returns undefined if the segment has been deleted in the meantime. */
async function readSegment(path: string, segment: Segment): Promise<Buffer | undefined> {
  const file = await readFile(join(path, segmentName(segment))).catch(unlessMissing);
  if (file !== undefined || segment.times !== undefined) return file;
  const closed = (await listSegments(path)).find(({ first, times }) => first === segment.first && times);
  return closed && (await readSegment(path, closed));
}

async function listSegments(path: string): Promise<Segment[]> {
  return segmentsOf((await readdir(path).catch(unlessMissing)) ?? []);
}

/**
 * Returns the position after the closed files. Parses `log.json` without zod, which would double search startup time.
 */
async function readEnd(path: string): Promise<number | undefined> {
  const text = await readFile(join(path, noteName), 'utf8').catch(unlessMissing);
  const next = /"next":(\d+)/.exec(text ?? '')?.[1];
  return next === undefined ? undefined : Number(next);
}

export const unlessMissing = ignoreErrno('ENOENT', 'ENOTDIR');
