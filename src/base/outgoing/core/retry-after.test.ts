import { expect, test } from 'vitest';
import { retryAfterMs } from './retry-after.ts';

test.each([
  ['120', 120_000],
  ['0.25', 250],
  ['Thu, 01 Jan 1970 00:01:00 GMT', 59_000],
  ['Thu, 01 Jan 1970 00:00:00 GMT', undefined],
  ['-5', undefined],
  ['soon', undefined],
  ['9'.repeat(400), undefined],
])('parses the Retry-After header %s', (header, waitMs) => expect(retryAfterMs(header, 1_000)).toBe(waitMs));
