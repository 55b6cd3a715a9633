/** Stored log entries and their one-line text encoding, `TIME KIND TEXT`. */

export interface StoredLine {
  readonly kind: 'line';
  /** The timestamp, in ms since 1970. Timestamps can be out of order, even within one log. */
  readonly at: number;
  readonly stream: 'stdout' | 'stderr';
  /** Secrets are already masked. Contains no newline, but may end with a carriage return. */
  readonly text: string;
  /** The line was split, and the next one of this stream continues it. */
  readonly goesOn?: boolean;
}

const gapTexts = {
  rotated: 'the container engine deleted the lines before Skep could read them',
  removed: 'the container was removed before Skep could read its log',
  secrets: 'the host could not fetch the secrets to mask in the log',
  disk: 'the host could not write the lines to disk',
  restart: 'the agent stopped before it could store the lines',
  engine: 'the container engine restarted and may have lost buffered lines',
  damaged: 'a log file is damaged',
  deleted: 'the host deleted the lines to stay within its log retention limits',
} as const;

export type GapReason = keyof typeof gapTexts;

/** Lines may be missing between `from` and `at`. */
export interface LogGap {
  readonly kind: 'gap';
  readonly at: number;
  readonly from: number;
  readonly reason: GapReason;
  /** Human-readable explanation. */
  readonly text: string;
}

/** The container exceeded a rate limit, so its output for the rest of that second was dropped. */
export interface LogDrop {
  readonly kind: 'dropped';
  readonly at: number;
  /** Human-readable explanation. */
  readonly text: string;
}

export type LogEntry = StoredLine | LogGap | LogDrop;

export const gapOf = (reason: GapReason, from: number, at: number): LogGap => ({
  kind: 'gap',
  at,
  from: Math.min(from, at),
  reason,
  text: `lines may be missing here: ${gapTexts[reason]}`,
});

/** KIND is `o` or `e` for a line, `O` or `E` for one that continues, `!` for a gap and `-` for dropped lines. */
export function entryText(entry: LogEntry): string {
  if (entry.kind === 'gap') return `${entry.at} ! ${entry.reason} ${entry.from}\n`;
  if (entry.kind === 'dropped') return `${entry.at} - ${entry.text}\n`;
  const letters = entry.goesOn === true ? 'OE' : 'oe';
  return `${entry.at} ${letters[entry.stream === 'stdout' ? 0 : 1]} ${entry.text}\n`;
}

/** A run of entries encoded as block text, with the metadata for the block header. */
export interface EntryRun {
  readonly text: string;
  readonly count: number;
  /** Number of gap and dropped-line markers among the entries. */
  readonly marks: number;
  /** Earliest and latest timestamps, including the start times of gaps. */
  readonly from: number;
  readonly to: number;
  readonly lastAt: number;
}

export const runOf = (entry: LogEntry): EntryRun => ({
  text: entryText(entry),
  count: 1,
  marks: entry.kind === 'line' ? 0 : 1,
  from: entry.kind === 'gap' ? entry.from : entry.at,
  to: entry.at,
  lastAt: entry.at,
});

export function joinRuns(runs: readonly EntryRun[]): EntryRun {
  let [from, to, count, marks] = [Infinity, 0, 0, 0];
  for (const run of runs) {
    from = Math.min(from, run.from);
    to = Math.max(to, run.to);
    count += run.count;
    marks += run.marks;
  }
  const text = runs.map((run) => run.text).join('');
  return { text, count, marks, from: Math.floor(from), to: Math.ceil(to), lastAt: runs.at(-1)?.lastAt ?? 0 };
}

/** @param line without its newline */
export function parseEntry(line: string): LogEntry {
  const space = line.indexOf(' ');
  const at = Number(line.slice(0, space));
  const letter = line[space + 1];
  const text = line.slice(space + 3);
  if (letter === '-') return { kind: 'dropped', at, text };
  if (letter === '!') {
    const [reason = '', from] = text.split(' ');
    return gapOf(Object.hasOwn(gapTexts, reason) ? (reason as GapReason) : 'damaged', Number(from), at);
  }
  const stream = letter === 'o' || letter === 'O' ? 'stdout' : 'stderr';
  return letter === 'O' || letter === 'E'
    ? { kind: 'line', at, stream, text, goesOn: true }
    : { kind: 'line', at, stream, text };
}

/** @param text the decompressed contents of a block */
export const parseEntries = (text: string): LogEntry[] => text.split('\n').slice(0, -1).map(parseEntry);
