/**
 * Writes to the terminal without waiting: a stalled SSH connection must not stop the program. Node's own stdout
 * blocks on terminals, so this opens the terminal a second time in non-blocking mode.
 */
import { closeSync, constants, openSync, writeSync } from 'node:fs';
import type { Clock, Timer } from '../../base/clock.ts';

export interface Writer {
  write(data: string | Uint8Array): void;
  /** True while output is still buffered. */
  readonly busy: boolean;
  /** Bytes written so far. */
  readonly written: number;
  /** Called whenever the buffered output drains. */
  onDrained(listener: () => void): void;
  /** Resolves once all output is flushed or the terminal closes. */
  taken(): Promise<void>;
  /** Discards buffered output and writes this final data synchronously, waiting briefly if needed. */
  last(data: string): void;
  close(): void;
}

const retryMs = 5;
const lastWordsMaxMs = 300;

export interface WriterOptions {
  /** The terminal's file descriptor. */
  readonly fd: number;
  readonly clock: Clock;
  /** Called once when the terminal closes. */
  readonly onClosed: () => void;
}

/** Reopens the terminal. The caller must `close` the writer. */
export const ttyWriter = (options: WriterOptions): Writer => new TtyWriter(options);

class TtyWriter implements Writer {
  readonly #clock: Clock;
  readonly #onClosed: () => void;
  readonly #own: number | undefined;
  readonly #target: number;
  readonly #drained: (() => void)[] = [];
  #waiting: (() => void)[] = [];
  #pending: Buffer[] = [];
  #timer: Timer | undefined;
  #written = 0;
  #closed = false;

  constructor({ fd, clock, onClosed }: WriterOptions) {
    this.#clock = clock;
    this.#onClosed = onClosed;
    this.#own = reopen(fd);
    this.#target = this.#own ?? fd;
  }

  get busy(): boolean {
    return this.#pending.length > 0;
  }

  get written(): number {
    return this.#written;
  }

  write(data: string | Uint8Array): void {
    if (this.#closed) return;
    this.#pending.push(typeof data === 'string' ? Buffer.from(data, 'utf8') : Buffer.from(data));
    if (this.#timer === undefined && !this.#push()) this.#wait();
  }

  onDrained(listener: () => void): void {
    this.#drained.push(listener);
  }

  taken(): Promise<void> {
    return this.busy ? new Promise((resolve) => this.#waiting.push(resolve)) : Promise.resolve();
  }

  last(data: string): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#pending = [Buffer.from(data, 'utf8')];
    const pause = new Int32Array(new SharedArrayBuffer(4));
    for (let tries = lastWordsMaxMs / retryMs; !this.#push() && tries > 0; tries -= 1)
      Atomics.wait(pause, 0, 0, retryMs);
    this.#pending = [];
    this.#release();
  }

  close(): void {
    this.#timer?.cancel();
    this.#release();
    this.#closed = true;
    if (this.#own !== undefined) closeSync(this.#own);
  }

  /** Writes buffered output. Returns false if the write would block. */
  #push(): boolean {
    for (let next = this.#pending[0]; next !== undefined; next = this.#pending[0]) {
      const taken = this.#attempt(next);
      if (taken === undefined) return false;
      this.#written += taken;
      // The buffer is empty if the terminal closed during the write.
      if (this.busy && taken < next.length) this.#pending[0] = next.subarray(taken);
      else this.#pending.shift();
    }
    return true;
  }

  /** Returns the bytes written, or undefined if the write would block. */
  #attempt(bytes: Buffer): number | undefined {
    try {
      return writeSync(this.#target, bytes);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return undefined;
      this.#fail();
      return 0;
    }
  }

  #fail(): void {
    this.#pending = [];
    if (this.#closed) return;
    this.#closed = true;
    this.#onClosed();
  }

  #wait(): void {
    this.#timer = this.#clock.after(retryMs, () => this.#retry());
  }

  #retry(): void {
    this.#timer = undefined;
    if (!this.#push()) return this.#wait();
    this.#release();
    for (const listener of this.#drained) listener();
  }

  #release(): void {
    const released = this.#waiting;
    this.#waiting = [];
    for (const resolve of released) resolve();
  }
}

/** Reopens the terminal in non-blocking mode. Returns undefined if another user owns it, as after `su`. */
function reopen(fd: number): number | undefined {
  try {
    return openSync(`/proc/self/fd/${fd}`, constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOCTTY);
  } catch {
    // Fall back to blocking writes.
    return undefined;
  }
}
