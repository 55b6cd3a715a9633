/** Joins the lines of a page with lines of the same logs that came another way. */
import type { LogLine } from './log-buffer.ts';

const keyOf = ({ at, source, stream, text }: LogLine): string => `${at} ${source} ${stream} ${text}`;

/**
 * Both keep their own order, and a line that both have is there once, as the object of `own`.
 * @param ties where the other lines go when times are equal
 */
export function unionOf(own: readonly LogLine[], other: readonly LogLine[], ties: 'before' | 'after'): LogLine[] {
  const times = new Set(other.map(({ at }) => at));
  const known = new Map<string, number>();
  for (const line of own) if (times.has(line.at)) known.set(keyOf(line), (known.get(keyOf(line)) ?? 0) + 1);
  const fresh = other.filter((line) => {
    const left = known.get(keyOf(line)) ?? 0;
    known.set(keyOf(line), left - 1);
    return left <= 0;
  });
  const ranks = ranksOf(own);
  const all: LogLine[] = [];
  let next = 0;
  for (const line of fresh) {
    const isPassed = (rank = Infinity): boolean => (ties === 'before' ? rank < line.at : rank <= line.at);
    while (isPassed(ranks[next])) all.push(own[next++] as LogLine);
    all.push(line);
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
