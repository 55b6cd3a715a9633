/** What a logs page knows about the lines that cells have stored, and what it asks them for. */
import type { LogSearch, MissingLogs } from '../../../api/logs/log-search.ts';
import type { LogLine } from './log-buffer.ts';

export interface StoredAsk {
  /** `match`: the last line that the pattern finds before the ones that are known. */
  readonly kind: 'earlier' | 'later' | 'match';
  readonly query: LogSearch;
  /** The first lines of the answer, or with `tail` the last ones. */
  readonly count: number;
  /** The page then scrolls up by so many rows. */
  readonly rowsUp?: number;
}

export interface StoredAnswer {
  readonly lines: readonly LogLine[];
  /** The period has no other lines. */
  readonly isWhole: boolean;
  readonly missing: readonly MissingLogs[];
  /** Why there is no answer. */
  readonly problem?: string;
}

/** From this time on the page has every line. Before it, it may have some. `-Infinity`: it has all. */
type Reach = number;

export interface StoredPart {
  readonly reach: Reach;
  /** The same for the lines that the filters show. */
  readonly shownReach: Reach;
  /** Earlier lines come only when somebody scrolls up. */
  readonly floor: number | undefined;
  /** The page lacks the lines after this time, and follows nothing. Undefined: it has the present. */
  readonly until: number | undefined;
  /** The time of the newest stored line that came. The engine may still send it, too. */
  readonly newestAt: number;
  readonly asked: StoredAsk | undefined;
  /** The next tick asks, if the screen has room. So typing a filter starts no search for each key. */
  readonly isDue: boolean;
  /** Why the last search brought nothing; '' when all is well. */
  readonly problem: string;
  /** The missing periods that have their note. */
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
