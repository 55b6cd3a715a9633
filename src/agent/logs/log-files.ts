/**
 * Reads the logs of a cell from its disk, also in another process and while the agent writes. Each log is a directory
 * with `log.json` and files of blocks. A file has about 2 MiB at most, so it is read whole.
 */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { errnoOf } from '../../base/core/errno.ts';
import { entryText, gapOf } from './core/log-entry.ts';
import { type LogNote, logNoteSchema, type Segment, segmentName, segmentsOf } from './core/stored-log.ts';
import { type Block, type BlockHead, blocksIn, blockText } from './log-blocks.ts';

export const noteName = 'log.json';

export interface ReadBlock extends Omit<BlockHead, 'cursor'> {
  /** Its entries as one zstd frame. Absent for the gap of a damaged part. */
  readonly body?: Buffer;
  /** Its entries, each with a newline, for `parseEntry`. A damaged block has one gap in their place. */
  text(): Buffer;
}

export interface BlockFilter {
  readonly since?: number | undefined;
  readonly until?: number | undefined;
  /** Leaves out blocks that end before it. */
  readonly position?: number | undefined;
  readonly isNewestFirst?: boolean | undefined;
}

/** The blocks of a log that may have entries of a period. Only `text` costs a decompression. */
export async function* readBlocks(
  directory: string,
  key: string,
  { since = 0, until = Infinity, position = 0, isNewestFirst = false }: BlockFilter = {},
): AsyncGenerator<ReadBlock> {
  const path = join(directory, key);
  const isWanted = ({ from, to }: { from: number; to: number }): boolean => to >= since && from <= until;
  const all = await listSegments(path);
  const end = (await readNote(path))?.next;
  const segments = all
    .map((segment, at) => ({ ...segment, next: all[at + 1]?.first }))
    .filter(({ times, next = Infinity }) => next > position && (times === undefined || isWanted(times)));
  for (const segment of isNewestFirst ? segments.toReversed() : segments) {
    const file = await readSegment(path, segment);
    if (file === undefined) continue;
    const blocks = withGaps(blocksIn(file), segment, segment.next ?? end).filter(
      (block) => block.count > 0 && block.first + block.count > position && isWanted(block),
    );
    yield* isNewestFirst ? blocks.reverse() : blocks;
  }
}

/** Positions that no whole block has are damaged. An open file may end within a block, which is being written. */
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
    read.push({ ...block, text: () => blockText(block) ?? gapText(block.from, block.to) });
    [next, lastAt] = [block.first + block.count, block.to];
  }
  if (times !== undefined) gapUpTo(end, times.to);
  return read;
}

/** Undefined: the cell has deleted it meanwhile. */
async function readSegment(path: string, segment: Segment): Promise<Buffer | undefined> {
  const file = await readFile(join(path, segmentName(segment))).catch(unlessMissing);
  if (file !== undefined || segment.times !== undefined) return file;
  const closed = (await listSegments(path)).find(({ first, times }) => first === segment.first && times);
  return closed && (await readSegment(path, closed));
}

async function listSegments(path: string): Promise<Segment[]> {
  return segmentsOf((await readdir(path).catch(unlessMissing)) ?? []);
}

/** Undefined: it is missing or damaged. */
export async function readNote(path: string): Promise<LogNote | undefined> {
  const text = await readFile(join(path, noteName), 'utf8').catch(unlessMissing);
  try {
    return logNoteSchema.parse(JSON.parse(text ?? ''));
  } catch {
    return undefined;
  }
}

export function unlessMissing(error: unknown): undefined {
  if (errnoOf(error) !== 'ENOENT' && errnoOf(error) !== 'ENOTDIR') throw error;
  return undefined;
}
