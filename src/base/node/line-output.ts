/**
 * Writes log lines to standard error, which may fail at any time: on a full disk, a pipe that nobody reads, a closed
 * terminal. It never throws, never blocks, and never keeps the process alive. If too many lines wait, it drops and
 * counts the newest.
 */
import { write as writeFile, writeSync } from 'node:fs';
import type { Millis } from '../../model/ids.ts';
import { errnoOf } from '../core/errno.ts';

/** The maximum number of buffered characters. The oldest lines are kept, because they show what went wrong. */
const waitingMaxChars = 1024 * 1024;
const writeMaxChars = 64 * 1024;
/** A blocked pipe usually drains quickly, while a full disk takes longer to recover. */
const blockedRetryMs = 50;
const failedRetryMs = 1_000;
/** The number of retries for a slow reader at process exit. */
const lastTries = 10;

export interface LineOutputOptions {
  /** Makes the line that replaces the dropped lines. */
  droppedLine(count: number, reason: string): string;
  /** Replaces `fs.write` in tests. */
  readonly write?: Write;
}

type Write = (
  fd: number,
  bytes: Uint8Array,
  done: (error: NodeJS.ErrnoException | null, written: number) => void,
) => void;

export interface OutputFailure {
  /** The error code, such as `ENOSPC`. */
  readonly reason: string;
  readonly since: Millis;
  /** The number of lines dropped so far. */
  readonly dropped: number;
}

export class LineOutput {
  readonly #fd: number;
  readonly #options: LineOutputOptions;
  readonly #write: Write;
  #waiting: string[] = [];
  #waitingChars = 0;
  /** The buffer being written. After a partial write, this is the remainder. */
  #current: Uint8Array | undefined;
  #isBusy = false;
  #retry: NodeJS.Timeout | undefined;
  #dropped = 0;
  /** The reason of the last failed write, even if later ones worked. */
  #lastReason = '';
  #failed: { readonly reason: string; readonly since: Millis } | undefined;

  constructor(fd: number, options: LineOutputOptions) {
    this.#fd = fd;
    this.#options = options;
    this.#write = options.write ?? writeFile;
  }

  /** The current write failure, if any. */
  get trouble(): OutputFailure | undefined {
    return this.#failed && { ...this.#failed, dropped: this.#dropped };
  }

  /** Queues a line, which must end with a newline. */
  write(line: string): void {
    if (this.#waitingChars + line.length > waitingMaxChars) {
      this.#dropped += 1;
      return;
    }
    this.#tellDropped();
    this.#take(line);
    this.#start();
  }

  /** Synchronously flushes as many buffered lines as possible at process exit. */
  end(): void {
    clearTimeout(this.#retry);
    // Node completes an in-flight write before the process exits.
    if (this.#isBusy) this.#current = undefined;
    for (let tries = lastTries; tries > 0; ) {
      this.#current ??= this.#next();
      if (this.#current === undefined) return;
      try {
        this.#advance(writeSync(this.#fd, this.#current));
      } catch (error) {
        if (errnoOf(error) !== 'EAGAIN') return;
        tries -= 1;
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, blockedRetryMs);
      }
    }
  }

  #take(line: string): void {
    this.#waiting.push(line);
    this.#waitingChars += line.length;
  }

  #tellDropped(): void {
    if (this.#dropped === 0) return;
    this.#take(this.#options.droppedLine(this.#dropped, this.#lastReason));
    this.#dropped = 0;
  }

  #start(): void {
    if (this.#isBusy || this.#retry !== undefined) return;
    this.#current ??= this.#next();
    if (this.#current === undefined) return;
    this.#isBusy = true;
    this.#write(this.#fd, this.#current, (error, written) => this.#wrote(error, written));
  }

  #wrote(error: NodeJS.ErrnoException | null, written: number): void {
    this.#isBusy = false;
    if (error === null) {
      this.#failed = undefined;
      this.#advance(written);
      return this.#start();
    }
    const reason = errnoOf(error) ?? error.message;
    this.#lastReason = reason;
    const isBlocked = reason === 'EAGAIN';
    if (!isBlocked || this.#dropped > 0) this.#failed = { reason, since: this.#failed?.since ?? Date.now() };
    this.#retry = setTimeout(
      () => {
        this.#retry = undefined;
        this.#start();
      },
      isBlocked ? blockedRetryMs : failedRetryMs,
    ).unref();
  }

  #advance(written: number): void {
    const rest = this.#current?.subarray(written);
    this.#current = rest === undefined || rest.length === 0 ? undefined : rest;
  }

  /** Takes the next batch of buffered lines, as bytes. */
  #next(): Uint8Array | undefined {
    if (this.#waiting.length === 0) this.#tellDropped();
    if (this.#waiting.length === 0) return undefined;
    let count = 0;
    let chars = 0;
    while (count < this.#waiting.length && chars < writeMaxChars) {
      chars += this.#waiting[count]?.length ?? 0;
      count += 1;
    }
    this.#waitingChars -= chars;
    return Buffer.from(this.#waiting.splice(0, count).join(''));
  }
}
