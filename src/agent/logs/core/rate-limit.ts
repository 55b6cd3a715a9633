/**
 * Diego's limits of lines and bytes a second. The times of the lines count, and not when the cell reads them. So an
 * agent that reads late, or again, drops the same lines.
 */
import type { LogLimit } from '../../../model/log-limit.ts';
import type { LogEntry, StoredLine } from './log-entry.ts';

/** A second, and the lines and bytes of it so far. -1 lines: the rest of it is dropped. */
export type RateState = readonly [second: number, lines: number, bytes: number];

export class RateLimit {
  readonly #limit: LogLimit;
  #second: number;
  #lines: number;
  #bytes: number;

  constructor(limit: LogLimit, state: RateState = [0, 0, 0]) {
    this.#limit = limit;
    [this.#second, this.#lines, this.#bytes] = state;
  }

  get state(): RateState {
    return [this.#second, this.#lines, this.#bytes];
  }

  /** The line itself, the one line that says that the rest is dropped, or nothing. */
  pass(line: StoredLine, bytes: number): LogEntry | undefined {
    const second = Math.floor(line.at / 1_000);
    // The two streams overtake each other a little. A larger step back is a clock that was set.
    if (second > this.#second || second < this.#second - 1)
      [this.#second, this.#lines, this.#bytes] = [second, 0, 0];
    if (this.#lines < 0) return undefined;
    this.#lines += 1;
    this.#bytes += bytes;
    const { lines: linesMax = Infinity, bytes: bytesMax = Infinity } = this.#limit;
    if (this.#lines <= linesMax && this.#bytes <= bytesMax && bytesMax > 0) return line;
    const limit = this.#lines > linesMax ? `${linesMax} log-lines/sec` : `${bytesMax} bytes/sec`;
    this.#lines = -1;
    return { kind: 'dropped', at: line.at, text: `app instance exceeded log rate limit (${limit})` };
  }
}
