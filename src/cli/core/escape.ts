/**
 * Makes text safe for a terminal. Otherwise a container could move the cursor, set the title or hide text.
 * `cli.print`, `note`, `warn`, questions, tables and pictures escape by themselves. Escaping twice changes nothing.
 */
import { withoutModes } from '../../base/core/log-text.ts';
import { paintCodes } from './format.ts';

/**
 * C0 (with tab and newline), DEL, C1, line separators, halves of characters, marks that change the direction of text,
 * and characters without width: two different names must not look the same. The selectors of emoji are allowed.
 */
const unsafe = /[\p{Cc}\p{Cf}\p{Cs}\u2028\u2029[\p{Default_Ignorable_Code_Point}--\p{Variation_Selector}]]/gv;
/** In what workloads write, the joiner and the non-joiner stay: emoji are made with the one, Persian with the other. */
const unsafeInLog = new RegExp(`[${unsafe.source}--[\\u200c\\u200d]]`, 'gv');
const escape = '\u001b';
const sgr = new RegExp(`${escape}\\[[0-9;:]{0,64}m`, 'g');

/** For one line: shows every control character as `^[` or `\u{202e}`. */
export function escapeText(text: string): string {
  return text.replace(unsafe, visible);
}

/** What a command prints. A string is one line: all its control characters are escaped, also newlines. */
export type Line = string | { readonly verbatim: string };

/** Marks text that is printed byte for byte: data for programs, and text that the caller has escaped. */
export const verbatim = (text: string): Line => ({ verbatim: text });

const layout = new RegExp(`(\n|${escape}\\[(?:0|${Object.values(paintCodes).join('|')})m)`);

/**
 * Keeps newlines and the colours of `cli.paint`, and escapes the rest. It cannot tell whose they are, so users' text in
 * it still needs `escapeText`.
 */
export function painted(text: string): Line {
  const parts = text.split(layout).map((part, at) => (at % 2 === 0 ? escapeText(part) : part));
  return verbatim(parts.join(''));
}

/** The text that goes to the terminal. */
export const shownText = (line: Line): string =>
  typeof line === 'string' ? escapeText(line) : line.verbatim;

/**
 * For JSON, or YAML whose strings with such characters are in double quotes: writes each such character as `\\u202e`.
 * The data stay the same.
 */
export function escapeData(text: string): string {
  return text.replace(unsafe, (char) => (char === '\n' ? char : unicodeEscape(char)));
}

/** Whether the text holds anything to escape, apart from newlines. */
export const isUnsafe = (text: string): boolean => text.replaceAll('\n', '').search(unsafe) >= 0;

const unicodeEscape = (char: string): string =>
  Array.from(
    { length: char.length },
    (_, i) => `\\u${char.charCodeAt(i).toString(16).padStart(4, '0')}`,
  ).join('');

/** Text of several lines, such as a reason with the output of a check: newlines stay, the rest is escaped. */
export function escapeLines(text: string): string {
  return text
    .split(/\r?\n/)
    .map((line) => escapeText(line.replaceAll('\t', '    ')))
    .join('\n');
}

/**
 * For one log line: tabs become spaces. Colours (SGR) stay if the terminal shows colours, and are removed otherwise.
 */
export function escapeLogLine(line: string, keepColours: boolean): string {
  const text = withoutModes(line);
  const parts: string[] = [];
  let from = 0;
  let coloured = false;
  for (const match of text.matchAll(sgr)) {
    parts.push(untabbed(text.slice(from, match.index)).replace(unsafeInLog, visible));
    if (keepColours) {
      parts.push(match[0]);
      coloured = true;
    }
    from = match.index + match[0].length;
  }
  parts.push(untabbed(text.slice(from)).replace(unsafeInLog, visible));
  if (coloured) parts.push(`${escape}[0m`);
  return parts.join('');
}

const untabbed = (text: string): string => text.replaceAll('\t', '        ');

function visible(char: string): string {
  const code = char.codePointAt(0) ?? 0;
  if (code < 0x20) return `^${String.fromCharCode(code + 0x40)}`;
  if (code === 0x7f) return '^?';
  return `\\u{${code.toString(16)}}`;
}
