/** CI tries one case of each slow fault. Row 80 of `npm run reliability` tries them all, with more seeds. */
import { test } from 'vitest';
import { because } from './skips.ts';

export const isLongRun = process.env['SKEP_LONG_RUN'] === '1';

/** A test of the long run. No test after it may need what it did. */
export function longTest(name: string, body: () => Promise<void>, timeoutMs?: number): void {
  if (isLongRun) test(name, body, timeoutMs);
}

/** The same for the only test of a file. It counts as skipped, because a file without a test fails. */
export function onlyLongTest(name: string, body: () => Promise<void>, timeoutMs?: number): void {
  const reason = isLongRun ? undefined : 'it takes minutes, so it is a part of the long run';
  test.skipIf(because(reason))(name, body, timeoutMs);
}
