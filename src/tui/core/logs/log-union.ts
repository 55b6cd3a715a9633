/** Joins the lines of a page with lines of the same logs that came another way. */
import type { LogLine } from './log-buffer.ts';

const keyOf = ({ at, source, stream, text }: LogLine): string => `${at} ${source} ${stream} ${text}`;

/**
 * Both keep their own order, and a line that both have is there once, as the object of `own`.
 * @param ties where the other lines go when times are equal, and no common line shows it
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

/** A note has the time at which the page made it, so it may stand before older lines. It stays with them. */
function ranksOf(lines: readonly LogLine[]): number[] {
  let after = Infinity;
  return lines
    .toReversed()
    .map(({ at, stream }) => (after = stream === 'note' ? Math.min(at, after) : at))
    .reverse();
}
