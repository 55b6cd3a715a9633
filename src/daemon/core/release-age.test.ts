import { expect, test } from 'vitest';
import { releaseAgeCheck, releaseDate } from './release-age.ts';

test.each([
  [-400, 'ok'],
  [0, 'ok'],
  [183, 'ok'],
  [184, 'warn'],
])('%i days after the release, the verdict is %s', (days, verdict) => {
  expect(releaseAgeCheck(Date.parse(releaseDate) + days * 86_400_000).verdict).toBe(verdict);
});
