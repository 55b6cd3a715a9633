/** Reads an archive within the agent: first its files, then its buffered entries. */
import { gapOf, type LogEntry, parseEntries } from './core/log-entry.ts';
import type { LogArchive } from './log-archive.ts';
import { readBlocks } from './log-files.ts';
import type { LogBatch, ReadOptions } from './log-store.ts';

export async function* readArchive(
  directory: string,
  archive: LogArchive,
  { position: from = 0, since = 0, signal }: ReadOptions,
): AsyncGenerator<LogBatch> {
  let position = from;
  const end = archive.next;
  const upTo = (next: number, entries: readonly LogEntry[]): LogBatch => {
    position = next;
    return { entries: since === 0 ? entries : entries.filter(({ at }) => at >= since), next };
  };
  // Files before `since` are also skipped, and must not be reported as a gap.
  const missing = (): LogEntry[] => {
    const { firstAt, deletedBefore } = archive.summary;
    if (position < archive.kept) return [gapOf('deleted', firstAt, deletedBefore ?? firstAt)];
    return since === 0 ? [gapOf('damaged', firstAt, archive.lastAt)] : [];
  };
  while (position < Math.min(end, archive.stored)) {
    const { stored } = archive;
    for await (const block of readBlocks(directory, archive.key, { position, since })) {
      if (signal.aborted || position >= end) return;
      if (block.first > position) yield upTo(block.first, missing());
      const entries = parseEntries(block.text().toString());
      const isDamaged = entries.length !== block.count;
      yield upTo(block.first + block.count, isDamaged ? entries : entries.slice(position - block.first));
    }
    if (position < stored) yield upTo(stored, missing());
  }
  const { stored, next } = archive;
  const hasMore = position >= stored && position < next;
  if (hasMore && !signal.aborted) yield upTo(next, archive.pendingFrom(position));
}
