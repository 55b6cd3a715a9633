/**
 * Times in the sentences of the API, such as `retrying at 2026-11-21T22:10:36.000Z`. The server does not know the clock
 * of the reader. Whoever shows such a sentence writes the moment as a time of day, or as a span.
 */

import { spanOf } from '../base/core/words.ts';
import type { Millis } from '../model/ids.ts';

const inSentence = /\b(since|at) (\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z)/g;
/** Later years have more digits. */
const latest = Date.UTC(9999, 0);

/** A cell may have sent any number. */
const momentOf = (at: Millis): string => new Date(Math.max(0, Math.min(at, latest))).toISOString();

export const sinceText = (at: Millis): string => `since ${momentOf(at)}`;
export const atText = (at: Millis): string => `at ${momentOf(at)}`;

/**
 * `retrying at 22:10:36`.
 * @param timeOf writes a moment by the clock of the reader
 */
export const withTimes = (sentence: string, timeOf: (at: Millis) => string): string =>
  sentence.replace(
    inSentence,
    (_all, word: string, moment: string) => `${word} ${timeOf(Date.parse(moment))}`,
  );

/** `retrying in 20 s`, `for 5 s`, `5 s ago`: for a sentence that is read once, such as an error. */
export const withSpans = (sentence: string, now: Millis): string =>
  sentence.replace(inSentence, (_all, word: string, moment: string) => {
    const at = Date.parse(moment);
    if (word === 'since') return `for ${spanOf(now - at)}`;
    return at > now ? `in ${spanOf(at - now)}` : `${spanOf(now - at)} ago`;
  });

/** The sentence without its moments, and the moments. */
export function apart(sentence: string): { readonly words: string; readonly moments: readonly Millis[] } {
  const moments = [...sentence.matchAll(inSentence)].map(([, , moment = '']) => Date.parse(moment));
  return { words: sentence.replace(inSentence, '$1'), moments };
}
