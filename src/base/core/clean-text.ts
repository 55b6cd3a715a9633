/** Makes foreign text bounded and free of control characters. */
import { clipped } from './text.ts';

const terminalCodes = /\p{Cc}\[[\d;:?]*[A-Za-z]/gu;
/** Also what changes the direction of text. The joiners stay, because emoji and Persian need them. */
const invisible = /[[\p{Cc}\p{Cf}\p{Cs}\u2028\u2029]--[\n\u200c\u200d]]/gv;

/** At most `max` characters, with newlines as the only control characters. */
export function cleanText(text: string, max: number): string {
  // Colours may take most of a line. The first cut keeps the work small when a line has megabytes.
  const plain = clipped(text, max * 8).replace(terminalCodes, (code) => (code[0] === '\u001b' ? '' : code));
  return clipped(plain.replace(/\r\n?/g, '\n').replace(invisible, ' ').trimEnd(), max);
}

export const cleanLine = (text: string, max: number): string => cleanText(text, max).replaceAll('\n', ' ');
