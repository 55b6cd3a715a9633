/** Merges a page's log lines with lines of the same logs from another source. */
import type { LogLine } from '../log-buffer.ts';

const keyOf = ({ at, source, stream, text }: LogLine): string => `${at} ${source} ${stream} ${text}`;

/**
 * Merges two lists, preserving the order of each. For duplicates, the object from `own` is kept.
 * @param ties where lines from `other` go when timestamps are equal and no shared line settles the order
 */
export function unionOf(
  own: readonly LogLine[],
  other: readonly LogLine[],
  ties: 'before' | 'after',
): LogLine[] {
  const times = new Set(other.map(({ at }) => at));
  const places = new Map<string, number[]>();
  for (const [place, line] of own.entries()) {
    if (!times.has(line.at)) continue;
    const key = keyOf(line);
    if (places.get(key)?.push(place) === undefined) places.set(key, [place]);
  }
  const ranks = ranksOf(own);
  const all: LogLine[] = [];
  let next = 0;
  for (const line of other) {
    const place = places.get(keyOf(line))?.shift();
    const isPassed = (rank = Infinity): boolean => (ties === 'before' ? rank < line.at : rank <= line.at);
    while (place === undefined ? isPassed(ranks[next]) : next <= place) all.push(own[next++] as LogLine);
    if (place === undefined) all.push(line);
  }
  return all.concat(own.slice(next));
}

/**
 * Returns a sort time for each line. Notes are timestamped when the page creates them and may precede older lines, so
 * they sort with those lines.
 */
function ranksOf(lines: readonly LogLine[]): number[] {
  let after = Infinity;
  return lines
    .toReversed()
    .map(({ at, stream }) => (after = stream === 'note' ? Math.min(at, after) : at))
    .reverse();
}
