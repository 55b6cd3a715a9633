/** Detects characters that editors and chat apps substitute for the ones typed. */
import { CST } from 'yaml';
import type { Place } from './finding.ts';
import type { Report } from './report.ts';
import { tokensOf } from './yaml-tokens.ts';

const quote = 'a typographic quote';
/**
 * Matches typographic quotes around a whole value, where straight quotes were meant. Others are probably part of the
 * text.
 */
const inPlaceOfQuotes = /^([\w.-]+=)?[‘’‚“”„]([^‘’“”]*|.*[‘’“”]\s*)$/su;

const traps: readonly (readonly [RegExp, string, string])[] = [
  [
    /[\u00a0\u2000-\u200a\u202f\u205f\u3000]/,
    'a non-breaking space',
    'Replace the character with a regular space',
  ],
  [/[\u0085\u00ad\u200b\u200e\u200f\u2028\u2029\u2060\ufeff]/, 'an invisible character', 'Delete it'],
  [/(?<![\p{L}\p{N}])[‘’‚“”„«»]|[“”]$/mu, quote, 'Replace the character with " or \''],
  [/(?<![^\s"'])[–—−](?=\p{L})|^[–—−•]/u, 'a typographic dash', 'Replace the character with - or --'],
];

/** Such characters are almost always accidental outside quotes, but may be intentional inside them. */
export function checkPasted(text: string, isQuoted: boolean, place: Place, report: Report): void {
  for (const [pattern, what, remedy] of traps) {
    const found = pattern.exec(text);
    if (!found) continue;
    const here = { ...place, line: place.line + newlinesIn(text.slice(0, found.index)) };
    const code = found[0].charCodeAt(0).toString(16).toUpperCase().padStart(4, '0');
    const has = `This line contains ${what} (U+${code})`;
    if (isQuoted || (what === quote && !inPlaceOfQuotes.test(text)))
      report.say(
        'warning',
        here,
        [],
        `${has}, which becomes part of the value. ${remedy} if it was pasted by accident.`,
      );
    else
      report.refuse(here, [], `${has}. ${remedy}. If it is intentional, put the value in straight quotes.`);
  }
}

export function checkPastedYaml(text: string, file: string, report: Report): void {
  const fence = /^```/m.exec(text);
  if (fence) {
    const line = 1 + newlinesIn(text.slice(0, fence.index));
    report.refuse({ file, line }, [], 'The file contains Markdown code fences (```). Delete those lines.');
  }
  if (!/[\u0080-\uffff]/.test(text)) return;
  let line = 1;
  let isBlock = false;
  let isScalar = false;
  for (const token of tokensOf(text)) {
    const type: string | null = isScalar ? 'content' : CST.tokenType(token);
    const isQuoted = type === 'content' ? isBlock : type?.endsWith('quoted-scalar') === true;
    if (type !== 'comment') checkPasted(token, isQuoted, { file, line }, report);
    isBlock = type === 'block-scalar-header' || (isBlock && type !== 'content');
    isScalar = type === 'scalar';
    line += newlinesIn(token);
  }
}

export const newlinesIn = (text: string): number => text.split('\n').length - 1;
