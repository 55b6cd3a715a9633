/** Searches a cell's log files. This can be CPU-intensive, so it runs in a separate process. */

import { contextTaker, wantsContext } from '../../../api/logs/log-context.ts';
import { disorderMs, logName, tailGroup } from '../../../api/logs/log-filter.ts';
import type {
  FoundLine,
  FoundLog,
  LastStored,
  LogMessage,
  LogSearch,
  MissingLogs,
  PresentLog,
} from '../../../api/logs/log-search.ts';
import { type Batch, mergeBatches } from '../../../base/merge-batches.ts';
import { type LogEntry, parseEntries } from '../core/log-entry.ts';
import type { StoredLog } from '../core/stored-log.ts';
import type { DeletedLog } from '../deleted-logs.ts';
import { type BlockFilter, type ReadBlock, readFiles } from '../log-files.ts';
import type { UnsavedRun } from '../log-store.ts';
import { type LineFilter, shownText } from './line-filter.ts';
import { everyBlock } from './skip-blocks.ts';

export interface SearchedLog extends Pick<StoredLog, 'key' | 'firstAt' | 'lastAt'> {
  readonly found: FoundLog;
  /** The latest entries, if they are not on disk yet. */
  readonly unsaved?: UnsavedRun | undefined;
  /** Set when the client may continue this log from the engine. */
  readonly present?: PresentLog | undefined;
}

export interface SearchJob {
  readonly directory: string;
  readonly query: LogSearch;
  /** A log's ID is its index in this array. */
  readonly logs: readonly SearchedLog[];
  /** Time ranges removed by retention limits, from these logs and from fully deleted ones. */
  readonly deleted: readonly DeletedLog[];
  readonly cellId: string;
}

/** The range of a log to return. */
interface Part {
  readonly log: SearchedLog;
  /** The position after the last entry to include, since the agent keeps writing during the search. */
  readonly end: number;
  /** With `tail`, maps each block's position to the number of trailing entries to send, newest block first. */
  readonly taken: Map<number, number>;
  count: number;
}

const messageChars = 48 * 1024;
const logsInMessage = 500;

export async function* searchFiles(job: SearchJob, filter: LineFilter): AsyncGenerator<LogMessage> {
  const { query } = job;
  const all: Part[] = [];
  const present: PresentLog[] = [];
  for (const log of job.logs) {
    const { end, last } = log.present ? await endOf(job, log) : { end: Infinity, last: undefined };
    if (log.present) present.push({ ...log.present, last });
    all.push({ log, end, taken: new Map(), count: 0 });
  }
  yield { type: 'begun', present, hasContext: true };
  const filled = query.tail === undefined ? [] : await takeTails(job, all, filter);
  for (const missing of deletedOf(job, filled)) yield { type: 'missing', missing };
  const parts = query.tail === undefined ? all : all.filter(({ taken }) => taken.size > 0);
  const logs = parts.map(({ log, count }) =>
    query.tail === undefined ? log.found : { ...log.found, count },
  );
  for (let at = 0; at < logs.length; at += logsInMessage)
    yield { type: 'logs', logs: logs.slice(at, at + logsInMessage) };
  const sources = parts.map((part) => ({
    lowest: part.log.firstAt,
    open: () => (wantsContext(query) ? withContext : forwards)(job, part, filter),
  }));
  for await (const merged of mergeBatches(sources, ({ at }) => at)) yield* inMessages(merged);
}

function* inMessages(merged: readonly FoundLine[]): Generator<LogMessage> {
  let [from, chars] = [0, 0];
  for (const [at, { text }] of merged.entries()) {
    chars += text.length + 60;
    if (chars < messageChars && at < merged.length - 1) continue;
    yield { type: 'lines', lines: merged.slice(from, at + 1) };
    [from, chars] = [at + 1, 0];
  }
}

async function endOf(
  { directory }: SearchJob,
  log: SearchedLog,
): Promise<{ end: number; last: LastStored | undefined }> {
  let end = 0;
  let last: LastStored | undefined;
  for await (const block of everyBlock(readLog(directory, log, { isNewestFirst: true }))) {
    end ||= block.first + block.count;
    for (const entry of parseEntries(block.text().toString()).reverse()) {
      if (entry.kind !== 'line' || entry.goesOn === true) continue;
      last ??= { at: entry.at, count: 0, highest: log.lastAt };
      if (Math.abs(entry.at - last.at) > disorderMs) return { end, last };
      if (entry.at >= last.at) last.count += 1;
    }
  }
  return { end, last };
}

/** Reads a log's files and unsaved entries. Avoids duplicates if those entries are flushed during the search. */
async function* readLog(
  directory: string,
  { key, unsaved }: SearchedLog,
  filter: BlockFilter,
): AsyncGenerator<ReadBlock[]> {
  if (unsaved === undefined) return yield* readFiles(directory, key, filter);
  const last = { ...unsaved, text: () => Buffer.from(unsaved.text) };
  if (filter.isNewestFirst === true) yield [last];
  for await (const blocks of readFiles(directory, key, filter))
    yield blocks.splice(0).filter(({ first }) => first < last.first);
  if (filter.isNewestFirst !== true) yield [last];
}

async function* filesOf(job: SearchJob, part: Part, isNewestFirst: boolean): AsyncGenerator<ReadBlock[]> {
  const { since, until, before = 0, stream } = job.query;
  // With a stream filter, the context before a match may be much further back.
  const isWhole = isNewestFirst || (before > 0 && stream !== undefined);
  const position = isWhole ? 0 : Math.max(0, ([...part.taken.keys()].at(-1) ?? 0) - before);
  for await (const blocks of readLog(job.directory, part.log, {
    since,
    until,
    position,
    isNewestFirst,
  }))
    yield blocks.splice(0).filter(({ first }) => first < part.end);
}

async function* forwards(job: SearchJob, part: Part, filter: LineFilter): AsyncGenerator<Batch<FoundLine>> {
  const { id } = part.log.found;
  let left = job.query.tail === undefined ? Infinity : part.taken.size;
  const files = filesOf(job, part, false);
  for await (const block of job.query.tail === undefined ? filter.skip(files) : everyBlock(files)) {
    const count = job.query.tail === undefined ? Infinity : part.taken.get(block.first);
    if (count === undefined) continue;
    yield { lowest: block.from, items: () => linesOf(id, filter.entriesOf(block).slice(-count)) };
    if (--left === 0) return;
  }
}

/** Reads every block, because a match's context lines may be in an adjacent one. */
async function* withContext(
  job: SearchJob,
  part: Part,
  filter: LineFilter,
): AsyncGenerator<Batch<FoundLine>> {
  const take = contextTaker<FoundLine>(job.query);
  for await (const block of everyBlock(filesOf(job, part, false))) {
    const entries = filter.allOf(block);
    const count = job.query.tail === undefined ? Infinity : part.taken.get(block.first);
    const hits = new Set(count === undefined ? [] : entries.filter(filter.matches).slice(-count));
    const lines = entries.flatMap((entry) => {
      const found = linesOf(part.log.found.id, [entry]);
      if (entry.kind !== 'line') return hits.has(entry) ? found : [];
      return found.flatMap((line) => take(line, hits.has(entry)));
    });
    if (lines.length > 0) yield { lowest: -Infinity, items: () => lines };
  }
}

/** Merges consecutive drop markers, because a log flood produces one per second. */
function linesOf(log: number, entries: readonly LogEntry[]): FoundLine[] {
  const lines: FoundLine[] = [];
  for (const entry of entries) {
    const { at, text } = entry;
    const before = lines.at(-1);
    if (entry.kind === 'line') {
      const line = { log, at, stream: entry.stream, text: shownText(text) };
      lines.push(entry.goesOn === true ? { ...line, text, goesOn: true } : line);
    } else if (entry.kind === 'gap') lines.push({ log, at, stream: 'gap', text, from: entry.from });
    else if (before?.stream === 'dropped') Object.assign(before, { at, from: before.from ?? before.at });
    else lines.push({ log, at, stream: 'dropped', text });
  }
  return lines;
}

interface Hit {
  readonly part: Part;
  readonly position: number;
  readonly at: number;
  readonly isLine: boolean;
}

/**
 * Reads backwards until each group has enough lines, recording only their positions to keep memory use low. Returns the
 * groups that reached the requested count.
 */
async function takeTails(job: SearchJob, parts: readonly Part[], filter: LineFilter): Promise<string[]> {
  async function* backwards(part: Part): AsyncGenerator<Batch<Hit>> {
    for await (const block of filter.skip(filesOf(job, part, true))) {
      const hitOf = ({ at, kind }: LogEntry): Hit => ({
        part,
        position: block.first,
        at,
        isLine: kind === 'line',
      });
      yield { lowest: -block.to, items: () => filter.entriesOf(block).map(hitOf).reverse() };
    }
  }
  const filled: string[] = [];
  for (const [name, group] of Map.groupBy(parts, ({ log }) => tailGroup(job.query, log.found))) {
    const sources = group.map((part) => ({ lowest: -part.log.lastAt, open: () => backwards(part) }));
    let left = job.query.tail ?? 0;
    for await (const hits of mergeBatches(sources, ({ at }) => -at)) {
      for (const { part, position, isLine } of hits) {
        if (left === 0) break;
        part.taken.set(position, (part.taken.get(position) ?? 0) + 1);
        part.count += Number(isLine);
        left -= Number(isLine);
      }
      if (left === 0) break;
    }
    if (left === 0) filled.push(name);
  }
  return filled;
}

function deletedOf({ query, deleted, cellId }: SearchJob, filled: readonly string[]): MissingLogs[] {
  const { since = 0, until = Infinity } = query;
  const text = 'the host deleted the lines to stay within its log retention limits';
  const found = new Map<string, MissingLogs>();
  for (const log of deleted) {
    if (log.lastAt <= since || log.firstAt > until || filled.includes(tailGroup(query, log))) continue;
    const name = logName(log);
    const to = Math.max(Math.min(log.lastAt, until), found.get(name)?.to ?? 0);
    found.set(name, { reason: 'limit', cellId, name, to, text });
  }
  return [...found.values()];
}
