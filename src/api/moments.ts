/**
 * Timestamps in API messages, such as `retrying at 2026-11-21T22:10:36.000Z`. The server does not know the reader's
 * time zone, so clients reformat them as local times or durations.
 */

import { spanOf } from '../base/core/words.ts';
import type { Millis } from '../model/ids.ts';

const inSentence = /\b(since|at) (\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z)/g;
/** The latest supported time, which keeps years to four digits. */
const latest = Date.UTC(9999, 0);

/** Clamps the time, because a cell may send any number. */
const momentOf = (at: Millis): string => new Date(Math.max(0, Math.min(at, latest))).toISOString();

export const sinceText = (at: Millis): string => `since ${momentOf(at)}`;
export const atText = (at: Millis): string => `at ${momentOf(at)}`;

/**
 * Formats timestamps as local times: `retrying at 22:10:36`.
 * @param timeOf formats a time in the reader's time zone
 */
export const withTimes = (sentence: string, timeOf: (at: Millis) => string): string =>
  sentence.replace(
    inSentence,
    (_all, word: string, moment: string) => `${word} ${timeOf(Date.parse(moment))}`,
  );

/** Formats timestamps as `in 20 s`, `for 5 s` or `5 s ago`, for text that is shown once, such as an error. */
export const withSpans = (sentence: string, now: Millis): string =>
  sentence.replace(inSentence, (_all, word: string, moment: string) => {
    const at = Date.parse(moment);
    if (word === 'since') return `for ${spanOf(now - at)}`;
    return at > now ? `in ${spanOf(at - now)}` : `${spanOf(now - at)} ago`;
  });

/** Splits a sentence into its text and its timestamps. */
export function apart(sentence: string): { readonly words: string; readonly moments: readonly Millis[] } {
  const moments = [...sentence.matchAll(inSentence)].map(([, , moment = '']) => Date.parse(moment));
  return { words: sentence.replace(inSentence, '$1'), moments };
}
