/** A logs page's state and queries for the logs stored on cells. */
import type { LogSearch, MissingLogs } from '../../../api/logs/log-search.ts';
import type { LogLine } from '../log-buffer.ts';

export interface StoredAsk {
  /** `match` requests the last matching line before the loaded ones. */
  readonly kind: 'earlier' | 'later' | 'match';
  readonly query: LogSearch;
  /** Number of lines to take from the start of the result, or from its end with `tail`. */
  readonly count: number;
  /** Number of rows to scroll up after loading. */
  readonly rowsUp?: number;
}

export interface StoredAnswer {
  readonly lines: readonly LogLine[];
  /** True if the result contains every line in the time range. */
  readonly isWhole: boolean;
  readonly missing: readonly MissingLogs[];
  /** The error, if the query failed. */
  readonly problem?: string;
}

/**
 * The time from which every line is loaded. Earlier lines may be incomplete. `-Infinity` means everything is loaded.
 */
type Reach = number;

export interface StoredPart {
  readonly reach: Reach;
  /** Like `reach`, but for the lines that pass the filters. */
  readonly shownReach: Reach;
  /** Lines before this time are only loaded on scrolling up. */
  readonly floor: number | undefined;
  /** Lines after this time are not loaded, and the page is not following. Undefined while live. */
  readonly until: number | undefined;
  /** Timestamp of the newest stored line received. The engine may also send that line. */
  readonly newestAt: number;
  readonly asked: StoredAsk | undefined;
  /** Query on the next tick if the screen has space. This debounces searches while a filter is typed. */
  readonly isDue: boolean;
  /** The error from the last search, or '' if there was none. */
  readonly problem: string;
  /** Gaps in the logs that already have a note. */
  readonly noted: ReadonlySet<string>;
}

export const storedPartFrom = (floor: number | undefined): StoredPart => ({
  reach: Infinity,
  shownReach: Infinity,
  floor,
  until: undefined,
  newestAt: -Infinity,
  asked: undefined,
  isDue: true,
  problem: '',
  noted: new Set(),
});
