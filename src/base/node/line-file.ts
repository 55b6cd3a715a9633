/**
 * Appends lines to a file in the background, so that callers never wait. Rotates the file when it is full. If too many
 * lines are pending, drops some and records how many.
 */
import { appendFile, rename, stat, truncate } from 'node:fs/promises';
import { ignoreMissing } from '../core/errno.ts';
import { messageOf } from '../core/errors.ts';
import type { Log } from '../log.ts';

export interface LineFileOptions {
  readonly path: string;
  /** The maximum file size. The previous file is kept as `PATH.1`, so total usage is at most twice this. */
  readonly maxBytes: number;
  /** The maximum number of buffered characters. */
  readonly pendingMaxChars: number;
  /** The line that replaces the dropped lines. */
  droppedLine(count: number): string;
  readonly log: Log;
}

export interface LineFile {
  /** Adds a line, given without a newline. Never waits and never throws. */
  write(line: string): void;
  /** Resolves when all lines are written, or could not be. */
  flush(): Promise<void>;
}

/** Opens the file lazily, on the first write. */
export function lineFile(options: LineFileOptions): LineFile {
  const file = new BackgroundFile(options);
  return { write: (line) => file.write(line), flush: () => file.flush() };
}

/** The size of one write: large enough for few writes, small enough to respect `maxBytes`. */
const writeMaxChars = 256 * 1024;

class BackgroundFile {
  readonly #options: LineFileOptions;
  #waiting: string[] = [];
  #waitingChars = 0;
  #dropped = 0;
  #size: number | undefined;
  #writing: Promise<void> | undefined;
  #hasFailed = false;

  constructor(options: LineFileOptions) {
    this.#options = options;
  }

  write(line: string): void {
    if (this.#waitingChars + line.length > this.#options.pendingMaxChars) {
      this.#dropped += 1;
      return;
    }
    if (this.#dropped > 0) this.#tellDropped();
    this.#take(line);
    this.#writing ??= this.#drain();
  }

  async flush(): Promise<void> {
    while (this.#writing !== undefined) await this.#writing;
  }

  #take(line: string): void {
    this.#waiting.push(`${line}\n`);
    this.#waitingChars += line.length + 1;
  }

  #tellDropped(): void {
    const { path, log } = this.#options;
    // A failing file has already been reported in the log.
    if (!this.#hasFailed) log.warn('lines.dropped', { path, lines: this.#dropped });
    this.#take(this.#options.droppedLine(this.#dropped));
    this.#dropped = 0;
  }

  async #drain(): Promise<void> {
    // Batch the lines from one event loop tick.
    await Promise.resolve();
    while (this.#waiting.length > 0 || this.#dropped > 0) {
      if (this.#waiting.length === 0) this.#tellDropped();
      const lines = this.#nextLines();
      try {
        await this.#append(lines.join(''));
        this.#hasFailed = false;
      } catch (error) {
        this.#dropped += lines.length;
        this.#fail(error);
        if (this.#waiting.length === 0) break;
      }
    }
    this.#writing = undefined;
  }

  #nextLines(): string[] {
    let chars = 0;
    let count = 0;
    while (count < this.#waiting.length && chars < writeMaxChars) {
      chars += this.#waiting[count]?.length ?? 0;
      count += 1;
    }
    this.#waitingChars -= chars;
    return this.#waiting.splice(0, count);
  }

  async #append(text: string): Promise<void> {
    const { path, maxBytes } = this.#options;
    const bytes = Buffer.byteLength(text);
    this.#size ??= await sizeOf(path);
    if (this.#size > 0 && this.#size + bytes > maxBytes) {
      await rename(path, `${path}.1`);
      this.#size = 0;
    }
    try {
      await appendFile(path, text, { mode: 0o600 });
    } catch (error) {
      // A full disk may have accepted a partial write. Remove it so that it does not corrupt the next line.
      await truncate(path, this.#size).catch(() => undefined);
      throw error;
    }
    this.#size += bytes;
  }

  /** A full disk fails every write, so only the first failure is logged. */
  #fail(error: unknown): void {
    // Reread the size next time, in case the file was moved.
    this.#size = undefined;
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    this.#options.log.warn('lines.not_written', { path: this.#options.path, reason: messageOf(error) });
  }
}

async function sizeOf(path: string): Promise<number> {
  return (await stat(path).catch(ignoreMissing))?.size ?? 0;
}
