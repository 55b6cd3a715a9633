/** CI tries one case of each slow fault. The nightly job, `npm run reliability -- long-run`, tries them all with more seeds. */
import { test } from 'vitest';
import { because } from './skips.ts';

export const isLongRun = process.env['SKEP_LONG_RUN'] === '1';

/** The reason for skipping a long test, or undefined in the long run. */
export const notLongRun = isLongRun ? undefined : 'they run in npm run reliability -- long-run';

/** Counts as skipped outside the long run, so later tests must not depend on it. */
export function longTest(name: string, body: () => Promise<void>, timeoutMs?: number): void {
  test.skipIf(because(notLongRun))(name, body, timeoutMs);
}
