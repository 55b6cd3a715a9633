/** Extracts the entries that match a search from a block. */
import type { LogSearch } from '../../../api/logs/log-search.ts';
import { type CompileLinear, expressionOf } from '../../../base/core/expression.ts';
import { plainText } from '../../../base/core/log-text.ts';
import { type LogEntry, parseEntries, parseEntry } from '../core/log-entry.ts';
import { requiredTexts } from '../core/required-texts.ts';
import type { ReadBlock } from '../log-files.ts';
import { everyBlock, type SkipBlocks, skipBlocksWithout } from './skip-blocks.ts';

export interface LineFilter {
  entriesOf(block: ReadBlock): LogEntry[];
  /** Returns all entries in the time range and stream, whether or not they match the pattern. */
  allOf(block: ReadBlock): LogEntry[];
  readonly matches: (entry: LogEntry) => boolean;
  /** Skips blocks for which `entriesOf` would return nothing. */
  readonly skip: SkipBlocks;
}

/** Gap and drop markers pass every filter except the time range, because the missing lines might have matched. */
export function lineFilter(query: LogSearch, linear: CompileLinear | undefined): LineFilter {
  const { since = -Infinity, until = Infinity, stream, grep, ignoreCase = false, invert = false } = query;
  const expression = grep === undefined ? undefined : expressionOf(grep, linear, ignoreCase);
  const isInScope = (entry: LogEntry): boolean => {
    if (entry.at < since || (entry.kind === 'gap' ? entry.from : entry.at) > until) return false;
    return entry.kind !== 'line' || stream === undefined || entry.stream === stream;
  };
  const matches = ({ kind, text }: LogEntry): boolean =>
    kind !== 'line' || expression === undefined || expression.test(plainText(text)) !== invert;
  const texts = grep === undefined || invert || expression?.isLiteral === true ? [] : requiredTexts(grep);
  const finderOf = texts.length === 0 ? undefined : finders(texts, ignoreCase);
  return {
    entriesOf(block) {
      const text = block.text();
      // A damaged block yields a gap that its header does not count.
      const hasMarks = block.marks > 0 || /^\d+ !/.test(text.toString('latin1', 0, 20));
      const all =
        hasMarks || finderOf === undefined || hasCodes(text)
          ? parseEntries(text.toString())
          : entriesAt(text, finderOf(text));
      return all.filter((entry) => isInScope(entry) && matches(entry));
    },
    allOf: (block) => parseEntries(block.text().toString()).filter(isInScope),
    matches,
    skip:
      finderOf === undefined ? everyBlock : skipBlocksWithout((bytes) => finderOf(plainBytes(bytes))(0) >= 0),
  };
}

/** Strips a terminal's trailing carriage return, as for logs read from the engine. */
export const shownText = (text: string): string => (text.endsWith('\r') ? text.slice(0, -1) : text);

/** A colour code or carriage return can appear in the middle of the search text. */
const hasCodes = (bytes: Buffer): boolean => bytes.includes(0x1b) || bytes.includes(0x0d);

const plainBytes = (bytes: Buffer): Buffer =>
  hasCodes(bytes) ? Buffer.from(plainText(bytes.toString('latin1')), 'latin1') : bytes;

/** Returns the offset of the next occurrence of any search text, or -1. */
type Find = (from: number) => number;

function finders(texts: readonly string[], ignoreCase: boolean): (text: Buffer) => Find {
  const [only] = texts;
  if (only !== undefined && texts.length === 1 && !ignoreCase) {
    const bytes = Buffer.from(only);
    return (text) => (from) => text.indexOf(bytes, from);
  }
  const escaped = texts.map((text) => text.replace(/\W/g, '\\$&'));
  const any = new RegExp(escaped.join('|'), ignoreCase ? 'gi' : 'g');
  return (text) => {
    // In latin1, character offsets equal byte offsets.
    const chars = text.toString('latin1');
    return (from) => {
      any.lastIndex = from;
      return any.exec(chars)?.index ?? -1;
    };
  };
}

function entriesAt(text: Buffer, find: Find): LogEntry[] {
  const entries: LogEntry[] = [];
  for (let at = find(0); at >= 0; ) {
    const end = text.indexOf(10, at);
    entries.push(parseEntry(text.toString('utf8', text.lastIndexOf(10, at) + 1, end)));
    at = find(end + 1);
  }
  return entries;
}
