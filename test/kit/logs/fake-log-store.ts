/** A log store that tests populate. Given a directory, it also writes the files as a cell does. */
import { appendFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { entryText, gapOf, type LogEntry } from '../../../src/agent/logs/core/log-entry.ts';
import { segmentName } from '../../../src/agent/logs/core/segment.ts';
import { type LogSource, logKey, type StoredLog } from '../../../src/agent/logs/core/stored-log.ts';
import { packBlock } from '../../../src/agent/logs/log-blocks.ts';
import type {
  LateLog,
  LogBatch,
  LogStore,
  LogWriter,
  ReadOptions,
  UnsavedRun,
} from '../../../src/agent/logs/log-store.ts';

export const logSource = (fields: Partial<LogSource> = {}): LogSource => ({
  kind: 'lrp',
  guid: 'web',
  index: 0,
  instanceGuid: 'instance-1',
  application: 'default',
  definition: '1',
  ...fields,
});

export const logLine = (at: number, text: string, stream: 'stdout' | 'stderr' = 'stdout'): LogEntry => ({
  kind: 'line',
  at,
  stream,
  text,
});

interface FakeLog {
  readonly source: LogSource;
  readonly entries: LogEntry[];
  deleted: number;
  isEnded: boolean;
}

export class FakeLogStore implements LogStore {
  readonly directory: string;
  keptMs = 14 * 86_400_000;
  /** The result of `flush`. */
  late: LateLog[] = [];
  lost: LogStore['lost'] = [];
  /** The results of `unsaved`, by key. */
  readonly waiting = new Map<string, UnsavedRun>();
  /** The maximum number of entries per batch. */
  batchSize = 1_000;
  readonly #logs = new Map<string, FakeLog>();
  readonly #now: () => number;

  constructor({ directory = '', now = Date.now }: { directory?: string; now?: () => number } = {}) {
    this.directory = directory;
    this.#now = now;
  }

  /** Adds one block. Returns the key of the log. */
  add(source: LogSource, entries: readonly LogEntry[]): string {
    const key = logKey(source);
    const log = this.#logs.get(key) ?? { source, entries: [], deleted: 0, isEnded: false };
    this.#logs.set(key, log);
    if (this.directory !== '' && entries.length > 0) {
      const marks = entries.filter(({ kind }) => kind !== 'line').length;
      const head = {
        first: log.entries.length,
        count: entries.length,
        marks,
        ...timesOf(entries),
        cursor: '',
      };
      mkdirSync(join(this.directory, key), { recursive: true });
      const block = packBlock(head, entries.map(entryText).join(''));
      appendFileSync(join(this.directory, key, segmentName({ first: 0 })), block);
    }
    for (const entry of entries) log.entries.push(entry);
    return key;
  }

  end(key: string): void {
    Object.assign(this.#logs.get(key) ?? {}, { isEnded: true });
  }

  /** Simulates retention, without changing the files. Deletes the whole log if no position is given. */
  delete(key: string, beforePosition?: number): void {
    if (beforePosition === undefined) this.#logs.delete(key);
    else Object.assign(this.#logs.get(key) ?? {}, { deleted: beforePosition });
  }

  list(): Promise<StoredLog[]> {
    return Promise.resolve(
      [...this.#logs].map(([key, { source, entries, deleted, isEnded }]) => {
        const { from, to } = entries.length === 0 ? { from: this.#now(), to: this.#now() } : timesOf(entries);
        const deletedBefore = deleted === 0 ? undefined : (entries[deleted]?.at ?? to);
        return { ...source, key, firstAt: from, lastAt: to, deletedBefore, next: entries.length, isEnded };
      }),
    );
  }

  async *read(key: string, { position = 0, since = 0, signal }: ReadOptions): AsyncGenerator<LogBatch> {
    const log = await Promise.resolve(this.#logs.get(key));
    for (let next = position; log !== undefined && next < log.entries.length && !signal.aborted; ) {
      const { entries: all, deleted } = log;
      const entries =
        next < deleted
          ? [gapOf('deleted', all[0]?.at ?? 0, (all[deleted] ?? all.at(-1))?.at ?? 0)]
          : all.slice(next, next + this.batchSize);
      next = next < deleted ? deleted : next + entries.length;
      yield { entries: entries.filter(({ at }) => at >= since), next };
    }
  }

  flush(keys: readonly string[]): Promise<LateLog[]> {
    return Promise.resolve(this.late.filter(({ key }) => keys.includes(key)));
  }

  unsaved(key: string): UnsavedRun | undefined {
    return this.waiting.get(key);
  }

  writer(source: LogSource): LogWriter {
    const open = { stdout: '', stderr: '' };
    return {
      write: (stream, data) => {
        const lines = (open[stream] + Buffer.from(data).toString()).split('\n');
        open[stream] = lines.pop() ?? '';
        const entries = lines.map((text) => logLine(this.#now(), text, stream));
        this.add(source, entries);
      },
      end: () => {
        const streams = (['stdout', 'stderr'] as const).filter((stream) => open[stream] !== '');
        const rest = streams.map((stream) => logLine(this.#now(), open[stream], stream));
        return Promise.resolve(this.end(this.add(source, rest)));
      },
    };
  }
}

function timesOf(entries: readonly LogEntry[]): { from: number; to: number } {
  return {
    from: entries.reduce((low, one) => Math.min(low, one.kind === 'gap' ? one.from : one.at), Infinity),
    to: entries.reduce((high, { at }) => Math.max(high, at), 0),
  };
}
