/**
 * Joins a container's stored log to the engine's live log, which is read from shortly before the last stored line.
 * Overlapping lines are counted instead of compared, because a workload may repeat a line.
 */
import type { LogFrame } from '../../api/cells/stream-frames.ts';
import { disorderMs } from '../../api/logs/log-filter.ts';
import type { LastStored } from '../../api/logs/log-search.ts';

/** Try a tail first: the engine finds the end of a log immediately, but scans all of it to find a time. */
const overlapLines = 200;

export class LogJoin {
  readonly #last: LastStored;
  #left: number;
  #hasBegun = false;
  #isByTime = false;

  constructor(last: LastStored) {
    this.#last = last;
    this.#left = last.count;
  }

  /** The range of log lines to request from the engine. */
  get range(): { readonly tail?: number; readonly since?: number } {
    return this.#isByTime ? { since: this.#last.at } : { tail: overlapLines + this.#last.count };
  }

  /** True when the first line shows that the overlap was too short. Then ask again, with the new `range`. */
  isTooLate(frame: LogFrame): boolean {
    if (this.#hasBegun || this.#isByTime || this.#isEarlier(frame)) return false;
    this.#isByTime = true;
    return true;
  }

  /** Returns undefined for a line that is already stored. */
  take(frame: LogFrame): LogFrame | undefined {
    const isFirst = !this.#hasBegun;
    this.#hasBegun = true;
    if (this.#left === 0) return frame;
    if (this.#isEarlier(frame)) return undefined;
    if (frame.at <= this.#last.at + disorderMs) {
      if (frame.goesOn !== true) this.#left -= 1;
      return undefined;
    }
    this.#left = 0;
    // The engine has deleted the last stored line, and perhaps some after it.
    return isFirst ? { ...frame, isAfterGap: true } : frame;
  }

  /** Whether the line precedes the last stored one, including lines from before the clock was set back. */
  #isEarlier({ at }: LogFrame): boolean {
    const { at: lastAt, highest } = this.#last;
    return at < lastAt || (at > lastAt + disorderMs && at <= highest);
  }
}
