/** Reads each record of Docker's json-file driver from disk once, and records gaps where the engine deleted data. */
import type { LogFile } from '../runtime.ts';
import type { GapReason } from './core/log-entry.ts';
import { chunkBytes, closeAll, type EngineFile, lookAt, openFiles } from './engine-files.ts';
import type { LineFeed } from './line-feed.ts';

/**
 * Limits open log files, since deleted ones use disk space until closed. A reader that falls further behind gets a gap.
 */
const heldMax = 8;
const unseen = { inode: -1, size: 0, at: 0 };

interface EngineRecord {
  readonly log: string;
  readonly stream: 'stdout' | 'stderr';
  readonly at: number;
}

function parseRecord(json: string): EngineRecord | undefined {
  try {
    // The engine omits `log` when it is empty.
    const { log = '', stream, time } = JSON.parse(json) as Record<string, unknown>;
    const at = typeof time === 'string' ? Date.parse(time) : Number.NaN;
    if (typeof log !== 'string' || Number.isNaN(at)) return undefined;
    return { log, stream: stream === 'stderr' ? stream : 'stdout', at: Math.max(0, at) };
  } catch {
    return undefined;
  }
}

export class FileReader {
  readonly #log: LogFile;
  readonly #createdAt: number;
  readonly #feed: LineFeed;
  /** Oldest first. `isAfterGap`: files before it may be missing. */
  #queue: { readonly file: EngineFile; readonly isAfterGap: boolean }[] = [];
  #name: string | undefined;
  #offset = 0;
  /** A pending gap, stored before the next record, whose timestamp marks its end. */
  #gap: GapReason | undefined;
  /** After a gap, the records up to this time were stored already. */
  #storedUntil = -1;
  #lostAt = '';
  #looking: Promise<void> | undefined;
  /** Stats of the newest file as of the last open, and as of the last read to the end. */
  #opened = unseen;
  #ended = unseen;

  constructor(log: LogFile, createdAt: number, feed: LineFeed) {
    this.#log = log;
    this.#createdAt = createdAt;
    this.#feed = feed;
    const [name, offset] = feed.place.split(' ');
    if (offset !== undefined) [this.#name, this.#offset] = [name, Number(offset)];
  }

  /** Approximate number of unread bytes, or Infinity if the file was rotated or is not open yet. */
  get unread(): number {
    const { inode, size, at } = lookAt(this.#log.path);
    const ended = this.#ended;
    if (inode === ended.inode && size === ended.size && at === ended.at) return 0;
    const hasGrown = inode === ended.inode && size > ended.size && this.#queue.length > 0;
    return hasGrown ? size - ended.size : Infinity;
  }

  async hasRecords(): Promise<boolean> {
    const before = lookAt(this.#log.path);
    await this.hold();
    if (this.#queue.length === 0 && before.size === 0) this.#ended = before;
    return this.#queue.length > 0 || before.size > 0 || before.inode === 0 || this.#name !== undefined;
  }

  /** Opens new files before the engine deletes them. It may be called during a step. */
  hold(): Promise<void> {
    const { inode, size } = lookAt(this.#log.path);
    const isSame = inode === this.#opened.inode && size >= this.#opened.size;
    return isSame && this.#queue.length > 0 ? Promise.resolve() : this.#look();
  }

  /** Reads one chunk. Returns false at the end of the log. */
  async step(hasEnded: boolean): Promise<boolean> {
    const before = lookAt(this.#log.path);
    await this.hold();
    const [first, second] = this.#queue;
    if (first !== undefined) {
      if (first.file.name !== this.#name) this.#begin(first.file.name, first.isAfterGap);
      const chunk = await first.file.read(this.#offset);
      if (chunk === undefined) return await this.#lose(first.file);
      const isFull = chunk.length === chunkBytes;
      const lines = chunk.lastIndexOf(10) + 1;
      // The last line may be incomplete, unless the engine has finished writing to this file.
      const isWhole = isFull ? lines === 0 : second !== undefined || hasEnded;
      this.#take(isWhole ? chunk : chunk.subarray(0, lines));
      if (!isFull && second !== undefined) await this.#queue.shift()?.file.close();
      if (isFull || second !== undefined) return true;
      await this.hold();
      if (this.#queue.length > 1) return true;
    }
    if (hasEnded) {
      if (first === undefined && before.inode === 0) this.#gap ??= 'removed';
      // The newest file has bytes, but no whole line.
      else if (this.#opened === unseen && before.size > 0) this.#gap ??= 'damaged';
      this.#markGap(this.#feed.lastAt || this.#createdAt);
      this.#feed.endLines();
      if (this.#name !== undefined && this.#feed.isClean) this.#feed.moveTo(`${this.#name} ${this.#offset}`);
    }
    this.#ended = before;
    return false;
  }

  /** Closes the files. A later step opens them again. */
  async close(): Promise<void> {
    await this.#looking?.catch(() => undefined);
    this.#ended = unseen;
    await closeAll(this.#queue.splice(0).map(({ file }) => file));
  }

  #look(): Promise<void> {
    this.#looking ??= this.#open().finally(() => {
      this.#looking = undefined;
    });
    return this.#looking;
  }

  async #open(): Promise<void> {
    if (this.#queue.length >= heldMax) return;
    const { path, maxFiles } = this.#log;
    const last = this.#queue.at(-1)?.file.name;
    const known = last ?? this.#name;
    const before = lookAt(path);
    const { files, rotated, hasNewest } = await openFiles(path, known);
    const isJoined = known === undefined ? rotated + 1 < maxFiles : files[0]?.name === known;
    // If the newest file had no complete line yet, open it later.
    this.#opened = hasNewest ? before : unseen;
    if (isJoined && last !== undefined) await files.shift()?.close();
    this.#queue.push(...files.map((file, at) => ({ file, isAfterGap: at === 0 && !isJoined })));
  }

  #begin(name: string, isAfterGap: boolean): void {
    if (isAfterGap) this.#breakOff('rotated', this.#feed.isRepeating);
    [this.#name, this.#offset] = [name, 0];
    // Keep the old position until the gap is stored, so a restarted agent detects it again.
    if (this.#feed.isClean && this.#gap === undefined) this.#feed.moveTo(`${name} 0`);
  }

  /** @param mayRepeat the next records may be older than the last stored line */
  #breakOff(reason: GapReason, mayRepeat: boolean): void {
    this.#gap ??= reason;
    if (mayRepeat) this.#storedUntil = this.#feed.lastAt;
  }

  /** Handles a file that was emptied by the engine, was truncated by a power failure or cannot be decompressed. */
  async #lose(file: EngineFile): Promise<boolean> {
    await this.#looking;
    this.#queue.shift();
    await file.close();
    if (this.#queue.length === 0) await this.#look();
    const isSame = this.#queue[0]?.file.name === file.name;
    this.#breakOff(isSame || this.#log.maxFiles > 1 ? 'damaged' : 'rotated', isSame);
    // Reread the file from the start, unless it already failed at this offset.
    const place = `${file.name} ${this.#offset}`;
    if (isSame && place === this.#lostAt) await this.#queue.shift()?.file.close();
    else if (isSame) [this.#offset, this.#lostAt] = [0, place];
    return this.#queue.length > 0;
  }

  #take(chunk: Buffer): void {
    const feed = this.#feed;
    if (this.#gap === undefined && this.#storedUntil < 0 && feed.addPlain(chunk)) {
      this.#offset += chunk.length;
      return feed.moveTo(`${this.#name} ${this.#offset}`);
    }
    const lines = chunk.toString().split('\n');
    let [cleanLines, cleanMade] = [-1, 0];
    for (let at = 0; at < lines.length; at++) {
      const line = lines[at] ?? '';
      const record = line === '' ? undefined : (parseRecord(line) ?? this.#salvage(line));
      if (record !== undefined && record.at > this.#storedUntil) {
        this.#storedUntil = -1;
        if (this.#markGap(record.at)) {
          feed.moveTo(`${this.#name} ${this.#offset + startOfLine(chunk, at)}`);
          cleanLines = -1;
        }
        feed.add(record.stream, record.at, record.log);
      }
      if (feed.isClean && this.#gap === undefined) {
        cleanLines = at + 1;
        cleanMade = feed.made;
      }
    }
    const cleanBytes = cleanLines === lines.length ? chunk.length : startOfLine(chunk, cleanLines);
    if (cleanLines >= 0) feed.moveTo(`${this.#name} ${this.#offset + cleanBytes}`, cleanMade);
    this.#offset += chunk.length;
  }

  #markGap(at: number): boolean {
    if (this.#gap === undefined) return false;
    this.#feed.gap(this.#gap, at, this.#createdAt);
    this.#gap = undefined;
    return true;
  }

  /** Recovers a record that the engine appended directly to a torn one after a power failure or full disk. */
  #salvage(line: string): EngineRecord | undefined {
    if (line.trim() === '') return undefined;
    const start = line.lastIndexOf('{"log":');
    // On a reread, the gap has already been stored.
    if (!this.#feed.isRepeating) this.#gap ??= 'damaged';
    return start > 0 ? parseRecord(line.slice(start)) : undefined;
  }
}

function startOfLine(chunk: Buffer, line: number): number {
  let start = 0;
  for (let passed = 0; passed < line; passed++) start = chunk.indexOf(10, start) + 1 || chunk.length;
  return start;
}
