import { expect, test } from 'vitest';
import { standbyConsent, watchAtStart } from './failover.ts';

test.each([
  [130_000, 'waiting'],
  [131_000, 'too-old'],
])('10 s into an outage with a 3m limit, a copy aged %i ms is "%s"', (ageMs, verdict) => {
  const watch = { ...watchAtStart(false, 0), isAcknowledged: true };

  expect(standbyConsent(watch, { ageMs, maxLossMs: 180_000 }, 10_000, 10_000)).toBe(verdict);
});
