/**
 * Diego's per-second line and byte limits. They use line timestamps rather than read time, so a late or repeated read
 * drops the same lines.
 */
import type { LogLimit } from '../../../model/log-limit.ts';
import type { LogEntry, StoredLine } from './log-entry.ts';

/** The current second and its line and byte counts. `lines` is -1 once the limit is exceeded. */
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

  /** Returns the line if it is within the limit, a drop notice for the first line over it, and otherwise undefined. */
  pass(line: StoredLine, bytes: number): LogEntry | undefined {
    const second = Math.floor(line.at / 1_000);
    // stdout and stderr can be slightly out of order. A larger step back means the clock was changed.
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
