/**
 * Makes text safe for a terminal, so that a container cannot move the cursor, set the title or hide text. `cli.print`,
 * `note`, `warn`, prompts, tables and progress displays escape automatically. Escaping is idempotent.
 */
import { withoutModes } from '../../base/core/log-text.ts';
import { paintCodes } from './format.ts';

/**
 * C0 (including tab and newline), DEL, C1, line separators, lone surrogates, bidirectional controls, and zero-width
 * characters, which could make different names look identical. Variation selectors are allowed for emoji.
 */
const unsafe = /[\p{Cc}\p{Cf}\p{Cs}\u2028\u2029[\p{Default_Ignorable_Code_Point}--\p{Variation_Selector}]]/gv;
/** Logs keep the zero-width joiner, which emoji need, and the non-joiner, which Persian needs. */
const unsafeInLog = new RegExp(`[${unsafe.source}--[\\u200c\\u200d]]`, 'gv');
const escape = '\u001b';
const sgr = new RegExp(`${escape}\\[[0-9;:]{0,64}m`, 'g');

/** For one line: shows every control character as `^[` or `\u{202e}`. */
export function escapeText(text: string): string {
  return text.replace(unsafe, visible);
}

/** Command output. A plain string is a single line, so all control characters are escaped, including newlines. */
export type Line = string | { readonly verbatim: string };

/** Marks text that is printed byte for byte: data for programs, and text that the caller has escaped. */
export const verbatim = (text: string): Line => ({ verbatim: text });

const layout = new RegExp(`(\n|${escape}\\[(?:0|${Object.values(paintCodes).join('|')})m)`);

/**
 * Keeps newlines and `cli.paint` colours, and escapes the rest. It cannot tell where they came from, so untrusted text
 * still needs `escapeText`.
 */
export function painted(text: string): Line {
  const parts = text.split(layout).map((part, at) => (at % 2 === 0 ? escapeText(part) : part));
  return verbatim(parts.join(''));
}

/** Returns the line as it is written to the terminal. */
export const shownText = (line: Line): string =>
  typeof line === 'string' ? escapeText(line) : line.verbatim;

/**
 * Writes unsafe characters as Unicode escapes, without changing the parsed data. Works for JSON, and for YAML if the
 * affected strings are double-quoted.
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

/** Escapes multi-line text, such as health check output, while keeping newlines. */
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
