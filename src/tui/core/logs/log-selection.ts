/** Filters and searches log lines. Chunks are immutable, so results are cached per chunk. */

import type { LogSearch } from '../../../api/logs/log-search.ts';
import { type CompileLinear, expressionOf } from '../../../base/core/expression.ts';
import { plainText } from '../../../base/core/log-text.ts';
import type { LogLine } from '../log-buffer.ts';
import { chunkIndex, firstLine, type LogBuffer, type LogChunk } from '../log-buffer.ts';
import { fieldExpression } from './structured.ts';

/** Only this much of a line is searched. A line of megabytes must not block the screen. */
const searchMaxLength = 16_384;

export interface LogPattern {
  readonly text: string;
  /** The text is not a valid expression, or one that could hang. It is searched as plain text. */
  readonly isLiteral: boolean;
  /** The equivalent query for searching stored logs on the cells. */
  readonly search: Pick<LogSearch, 'grep' | 'ignoreCase' | 'invert'>;
  matches(text: string): boolean;
  /** Where the text matches, as [from, to). Empty for a pattern with `!`. */
  ranges(text: string): readonly (readonly [number, number])[];
}

/** Parses a pattern using expression.ts. A leading `!` inverts the match. */
export function patternOf(text: string, linear?: CompileLinear): LogPattern | undefined {
  const isInverse = text.startsWith('!');
  const source = fieldExpression(isInverse ? text.slice(1) : text);
  if (source === '') return undefined;
  const expression = expressionOf(source, linear);
  return {
    text,
    isLiteral: expression.isLiteral,
    search: { grep: source, ignoreCase: source === source.toLowerCase(), invert: isInverse },
    matches: (line) => expression.test(line.slice(0, searchMaxLength)) !== isInverse,
    ranges: (line) => (isInverse ? [] : expression.ranges(line.slice(0, searchMaxLength))),
  };
}

/** The lines that pass one filter. Results are cached, so create a new instance when the filter changes. */
export class LogSelection {
  readonly #shows: ((line: LogLine) => boolean) | undefined;
  readonly #known = new WeakMap<LogChunk, Uint16Array>();

  /** @param shows the line filter. If omitted, all lines are shown */
  constructor(shows?: (line: LogLine) => boolean) {
    this.#shows = shows;
  }

  /** The nearest visible line. Begins with `number` itself and goes in the direction of `step`. */
  from(buffer: LogBuffer, number: number, step: 1 | -1): number | undefined {
    const oldest = firstLine(buffer);
    const start = Math.max(oldest, Math.min(number, buffer.next - 1));
    if (buffer.next === oldest || (step === 1 && number >= buffer.next) || (step === -1 && number < oldest))
      return undefined;
    if (this.#shows === undefined) return start;
    for (let at = chunkIndex(buffer, start); at >= 0 && at < buffer.chunks.length; at += step) {
      const chunk = buffer.chunks[at];
      const found = chunk === undefined ? undefined : nearest(this.#shown(chunk), start - chunk.first, step);
      if (chunk !== undefined && found !== undefined) return chunk.first + found;
    }
    return undefined;
  }

  /** How many visible lines there are from `number` on. */
  count(buffer: LogBuffer, number: number): number {
    const from = Math.max(number, firstLine(buffer));
    if (this.#shows === undefined) return Math.max(0, buffer.next - from);
    let count = 0;
    for (let at = Math.max(0, chunkIndex(buffer, from)); at < buffer.chunks.length; at += 1) {
      const chunk = buffer.chunks[at];
      if (chunk === undefined) break;
      const shown = this.#shown(chunk);
      count +=
        from <= chunk.first ? shown.length : shown.filter((index) => chunk.first + index >= from).length;
    }
    return count;
  }

  #shown(chunk: LogChunk): Uint16Array {
    let shown = this.#known.get(chunk);
    if (shown === undefined) {
      const all: number[] = [];
      for (const [index, line] of chunk.lines.entries()) if (this.#shows?.(line) !== false) all.push(index);
      shown = Uint16Array.from(all);
      this.#known.set(chunk, shown);
    }
    return shown;
  }
}

function nearest(shown: Uint16Array, from: number, step: 1 | -1): number | undefined {
  return step === 1 ? shown.find((index) => index >= from) : shown.findLast((index) => index <= from);
}

export interface SelectionChoice {
  readonly pattern: LogPattern | undefined;
  /** Hides the lines that do not match. */
  readonly hides: boolean;
  readonly stderrOnly: boolean;
  /** Shows only the lines of this source. */
  readonly source: string | undefined;
}

/** Notes are always shown, because they say what happened between the lines. */
export function selectionOf({ pattern, hides, stderrOnly, source }: SelectionChoice): LogSelection {
  const filters = hides ? pattern : undefined;
  if (filters === undefined && !stderrOnly && source === undefined) return new LogSelection();
  return new LogSelection((line) => {
    if (line.stream === 'note') return source === undefined || line.source === '' || line.source === source;
    if (stderrOnly && line.stream !== 'stderr') return false;
    if (source !== undefined && line.source !== source) return false;
    return filters === undefined || filters.matches(plainText(line.text));
  });
}
