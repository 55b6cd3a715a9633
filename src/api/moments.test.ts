import { expect, test } from 'vitest';
import { apart, atText, sinceText, withSpans, withTimes } from './moments.ts';

const now = Date.UTC(2026, 10, 21, 22, 10, 36);
const sentence = `has been starting ${sinceText(now - 5_000)}, crashed ${atText(now - 60_000)}; next try ${atText(now + 20_000)}`;

test("withTimes formats timestamps in the reader's local time", () => {
  const inHonolulu = (at: number): string => new Date(at - 10 * 3_600_000).toISOString().slice(11, 19);
  expect(withTimes(sentence, inHonolulu)).toBe(
    'has been starting since 12:10:31, crashed at 12:09:36; next try at 12:10:56',
  );
});

test('withSpans formats timestamps as relative durations', () => {
  expect(withSpans(sentence, now)).toBe('has been starting for 5 s, crashed 1 min ago; next try in 20 s');
});

test('apart separates a sentence from its timestamps', () => {
  expect(apart(sentence)).toEqual({
    words: 'has been starting since, crashed at; next try at',
    moments: [now - 5_000, now - 60_000, now + 20_000],
  });
});

test('clamps out-of-range timestamps', () => {
  expect(atText(1e300)).toBe('at 9999-01-01T00:00:00.000Z');
  expect(sinceText(-1e300)).toBe('since 1970-01-01T00:00:00.000Z');
});
