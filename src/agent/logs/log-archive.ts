/**
 * Writes one log: its directory, open file and buffered entries. The engine's log acts as a write-ahead log for the
 * open file, so a sync is only needed on close.
 */

import { constants, mkdir, open, readdir, readFile, rm, stat, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { readJson } from '../../base/core/read-json.ts';
import { renameDurably, syncDirectory, writeDurably } from '../../base/durable.ts';
import { serialQueue } from '../../base/serial-queue.ts';
import { type EntryRun, gapOf, joinRuns, type LogEntry, parseEntries, runOf } from './core/log-entry.ts';
import { noteName, segmentName, segmentsOf } from './core/segment.ts';
import { type LogNote, type LogSource, logNoteSchema, type StoredLog } from './core/stored-log.ts';
import { type BlockHead, blockBytes, blocksIn, joinBlocks, packBlock, wholeBlocks } from './log-blocks.ts';
import { unlessMissing } from './log-files.ts';
import type { UnsavedRun } from './log-store.ts';

const segmentBytes = 2 * 2 ** 20;
/** Minimum disk usage of a file or directory. */
const pageBytes = 4_096;
/** A file with a smaller average block size is repacked on close. */
const smallBlockBytes = 2_048;

interface Times {
  readonly from: number;
  readonly to: number;
}

interface LogFile {
  readonly first: number;
  readonly times: Times;
  readonly bytes: number;
}

const spanOf = (a: Times | undefined, b: Times): Times =>
  a === undefined ? b : { from: Math.min(a.from, b.from), to: Math.max(a.to, b.to) };

export class LogArchive {
  readonly key: string;
  source: LogSource;
  containerId: string | undefined;
  isEnded = false;
  /** The cursor at which the collector resumes after the entries received so far. */
  cursor: () => string = () => this.#cursor;
  /** The error from the last write, or undefined if it succeeded. */
  failure: unknown;
  readonly #directory: string;
  readonly #bornAt: number;
  #closed: LogFile[] = [];
  #open: (LogFile & { readonly blocks: number }) | undefined;
  #times: Times | undefined;
  #stored = 0;
  #cursor = '';
  /** The `isEnded` value in `log.json`, or undefined if that file does not exist. */
  #notedEnd: boolean | undefined;
  #pending: EntryRun[] = [];
  #pendingCount = 0;
  #pendingChars = 0;
  readonly #inTurn = serialQueue();

  constructor(directory: string, key: string, source: LogSource, now: number) {
    this.#directory = directory;
    this.key = key;
    this.source = source;
    this.#bornAt = now;
  }

  /**
   * Loads and recovers an archive: discards incomplete data and restores the collector's cursor from the last block.
   */
  static async load(directory: string, key: string, now: number): Promise<LogArchive> {
    const note = await readNote(join(directory, key));
    // Without `log.json`, a log stays ownerless until its container is found or it expires.
    const source = note?.source ?? { kind: 'task', guid: key, index: 0, instanceGuid: key };
    const archive = new LogArchive(directory, key, source, now);
    await archive.#recover(note);
    return archive;
  }

  /** The position of the first entry that is not in a file. */
  get stored(): number {
    return this.#stored;
  }

  /** The position of the first entry that was not deleted. */
  get kept(): number {
    return (this.#closed[0] ?? this.#open)?.first ?? this.#stored;
  }

  get storedUntil(): number {
    return this.#times?.to ?? Math.min(this.#bornAt, this.#pending[0]?.from ?? Infinity);
  }

  /** The position after its last entry. */
  get next(): number {
    return this.#stored + this.#pendingCount;
  }

  get unsaved(): UnsavedRun | undefined {
    return this.#pending.length === 0 ? undefined : { ...joinRuns(this.#pending), first: this.#stored };
  }

  get pendingChars(): number {
    return this.#pendingChars;
  }

  get hasBlock(): boolean {
    return this.#pendingChars >= blockBytes;
  }

  /** True if some entries or metadata have not been written to disk. */
  get isUnsaved(): boolean {
    const isNoted = this.#stored === 0 || this.#notedEnd === this.isEnded;
    return this.#pending.length > 0 || this.failure !== undefined || !isNoted;
  }

  get bytes(): number {
    const files = this.#open === undefined ? this.#closed : [...this.#closed, this.#open];
    const pages = files.reduce((sum, { bytes }) => sum + Math.ceil(bytes / pageBytes), 0);
    return this.#notedEnd === undefined && pages === 0 ? 0 : (pages + 2) * pageBytes;
  }

  get lastAt(): number {
    return Math.max(this.#times?.to ?? 0, this.#pending.at(-1)?.lastAt ?? 0) || this.#bornAt;
  }

  /** The time range of the oldest file, if any. */
  get oldest(): Times | undefined {
    return (this.#closed[0] ?? this.#open)?.times;
  }

  get openSince(): number | undefined {
    return this.#open?.times.from;
  }

  get summary(): StoredLog {
    const { key, lastAt, next, isEnded } = this;
    const firstAt = this.#times?.from ?? this.#pending[0]?.from ?? lastAt;
    const deletedBefore = this.kept > 0 ? (this.oldest?.from ?? this.#times?.to) : undefined;
    return { ...this.source, key, firstAt, lastAt, deletedBefore, next, isEnded };
  }

  add(entry: LogEntry): void {
    this.addRun(runOf(entry));
  }

  addRun(run: EntryRun): void {
    this.#pending.push(run);
    this.#pendingCount += run.count;
    this.#pendingChars += run.text.length;
  }

  /** Returns the buffered entries starting at `position`. */
  pendingFrom(position: number): LogEntry[] {
    let first = this.#stored;
    return this.#pending.flatMap(({ text, count }) => {
      const skipped = Math.max(0, position - first);
      first += count;
      return skipped >= count ? [] : parseEntries(text).slice(skipped);
    });
  }

  /** Replaces the buffered entries with a gap. Only safe for an ended log, because it invalidates positions. */
  shed(): Promise<void> {
    return this.#inTurn(async () => {
      const [first] = this.#pending;
      const gap = gapOf('disk', first?.from ?? 0, this.lastAt);
      [this.#pending, this.#pendingCount, this.#pendingChars] = [[], 0, 0];
      if (first !== undefined) this.add(gap);
    });
  }

  /** Writes the buffered entries. If the log has ended, also syncs its file to disk. */
  flush(): Promise<void> {
    return this.#inTurn(async () => {
      try {
        await this.#append();
        const isDue = this.isEnded ? this.isUnsaved || this.#open : (this.#open?.bytes ?? 0) >= segmentBytes;
        if (isDue) await this.#close();
        else if (this.#notedEnd === true && !this.isEnded) await this.#note(false);
        this.failure = undefined;
      } catch (error) {
        this.failure = error;
        throw error;
      }
    });
  }

  closeFile(): Promise<void> {
    return this.#inTurn(() => this.#close());
  }

  /** Needs no free disk space unless the oldest file is still open. */
  deleteOldest(): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#closed.length === 0) await this.#close();
      const [oldest] = this.#closed;
      if (oldest !== undefined) await rm(this.#pathOf(segmentName(oldest)), { force: true });
      this.#closed.shift();
    });
  }

  remove(): Promise<void> {
    return this.#inTurn(() => rm(this.#pathOf(''), { recursive: true, force: true }));
  }

  #pathOf(name: string): string {
    return join(this.#directory, this.key, name);
  }

  async #append(): Promise<void> {
    const { unsaved } = this;
    if (unsaved === undefined) return;
    const runs = this.#pending.length;
    const head = { ...unsaved, cursor: this.cursor() };
    const block = packBlock(head, unsaved.text);
    const { first, bytes, blocks, times } = this.#open ?? { first: this.#stored, bytes: 0, blocks: 0 };
    // The directory may have been deleted manually to free space.
    const isNew = (await mkdir(this.#pathOf(''), { recursive: true, mode: 0o700 })) !== undefined;
    if (isNew) this.#notedEnd = undefined;
    if (this.#notedEnd !== false) await this.#note(false);
    if (isNew) await syncDirectory(this.#directory);
    const file = await open(
      this.#pathOf(segmentName({ first })),
      constants.O_WRONLY | constants.O_CREAT,
      0o600,
    );
    try {
      // On a full disk, the first write is short and the second throws. The next flush overwrites the torn block.
      for (let done = 0; done < block.length; )
        done += (await file.write(block, done, block.length - done, bytes + done)).bytesWritten;
    } finally {
      await file.close();
    }
    this.#open = {
      first,
      bytes: bytes + block.length,
      blocks: blocks + 1,
      times: spanOf(times, { from: head.from, to: head.to }),
    };
    this.#passed(head);
    this.#pending = this.#pending.slice(runs);
    this.#pendingCount -= head.count;
    this.#pendingChars -= unsaved.text.length;
  }

  #passed({ first, count, cursor, from, to }: BlockHead): void {
    [this.#stored, this.#cursor] = [first + count, cursor];
    this.#times = spanOf(this.#times, { from, to });
  }

  async #close(): Promise<void> {
    const isEnded = this.isEnded && this.#pending.length === 0;
    if (this.#open === undefined) return this.#stored > 0 ? await this.#note(isEnded) : undefined;
    const { first, times, blocks } = this.#open;
    const [from, to] = [this.#pathOf(segmentName({ first })), this.#pathOf(segmentName({ first, times }))];
    let { bytes } = this.#open;
    const isSmall = blocks > 8 && bytes / blocks < smallBlockBytes;
    const whole = isSmall ? wholeBlocks(await readFile(from), first) : [];
    const joined = whole.length === blocks ? await joinBlocks(whole) : undefined;
    if (joined === undefined) await syncFile(from, bytes);
    else await writeDurably(from, joined);
    bytes = joined?.length ?? bytes;
    this.#open = { first, times, bytes, blocks: joined === undefined ? blocks : 1 };
    await this.#note(isEnded);
    await renameDurably(from, to);
    this.#closed.push({ first, times, bytes });
    this.#open = undefined;
  }

  async #note(isEnded: boolean): Promise<void> {
    const { source, containerId } = this;
    const { from: firstAt, to: lastAt } = this.#times ?? { from: 0, to: 0 };
    const note: LogNote = {
      source,
      containerId,
      next: this.#stored,
      cursor: this.#cursor,
      firstAt,
      lastAt,
      isEnded,
    };
    await writeDurably(this.#pathOf(noteName), JSON.stringify(note));
    this.#notedEnd = isEnded;
  }

  async #recover(note: LogNote | undefined): Promise<void> {
    if (note !== undefined) {
      [this.#stored, this.#cursor, this.containerId] = [note.next, note.cursor, note.containerId];
      [this.isEnded, this.#notedEnd] = [note.isEnded, note.isEnded];
      if (note.next > 0) this.#times = { from: note.firstAt, to: note.lastAt };
    }
    const names = await readdir(this.#pathOf(''));
    for (const name of names) if (name.endsWith('.new')) await rm(this.#pathOf(name), { force: true });
    for (const { first, times } of segmentsOf(names)) {
      const path = this.#pathOf(segmentName({ first, times }));
      if (times === undefined) {
        await this.#recoverOpen(path, first);
        continue;
      }
      this.#closed.push({ first, times, bytes: (await stat(path)).size });
      if (note === undefined) for (const block of blocksIn(await readFile(path))) this.#passed(block);
    }
  }

  async #recoverOpen(path: string, first: number): Promise<void> {
    const file = await readFile(path);
    const blocks = wholeBlocks(file, first);
    const bytes = blocks.at(-1)?.end;
    if (bytes === undefined) return await rm(path);
    if (bytes < file.length) await truncate(path, bytes);
    let times: Times | undefined;
    for (const { from, to } of blocks) times = spanOf(times, { from, to });
    for (const block of blocks) this.#passed(block);
    this.#open = times && { first, times, bytes, blocks: blocks.length };
  }
}

/** Reads `log.json`. Returns undefined if it is missing or damaged. */
export async function readNote(path: string): Promise<LogNote | undefined> {
  const text = await readFile(join(path, noteName), 'utf8').catch(unlessMissing);
  return readJson(logNoteSchema, text ?? '');
}

/** A file that was deleted externally is recreated without its content, so readers see a gap. */
async function syncFile(path: string, bytes: number): Promise<void> {
  const file = await open(path, constants.O_WRONLY | constants.O_CREAT, 0o600);
  try {
    await file.truncate(bytes);
    await file.sync();
  } finally {
    await file.close();
  }
}
