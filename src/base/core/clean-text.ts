/** Truncates untrusted text and removes control characters. */
import { clipped } from './text.ts';

const terminalCodes = /\p{Cc}\[[\d;:?]*[A-Za-z]/gu;
/** Includes bidirectional controls. Excludes the joiners, which emoji and Persian need. */
const invisible = /[[\p{Cc}\p{Cf}\p{Cs}\u2028\u2029]--[\n\u200c\u200d]]/gv;

/** At most `max` characters, with newlines as the only control characters. */
export function cleanText(text: string, max: number): string {
  // Truncate first to bound the work on huge lines, leaving slack for colour codes.
  const plain = clipped(text, max * 8).replace(terminalCodes, (code) => (code[0] === '\u001b' ? '' : code));
  return clipped(plain.replace(/\r\n?/g, '\n').replace(invisible, ' ').trimEnd(), max);
}

export const cleanLine = (text: string, max: number): string => cleanText(text, max).replaceAll('\n', ' ');
