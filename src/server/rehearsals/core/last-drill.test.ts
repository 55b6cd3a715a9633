import { expect, test } from 'vitest';
import { drillThatCounts } from './last-drill.ts';

test.each([
  ['a pass keeps a failure recorded while it ran', false, true, 10, 'stored'],
  ['a pass clears a failure from before it began', false, true, 25, 'ended'],
  ['a failure replaces a pass recorded while it ran', true, false, 10, 'ended'],
  ['a pass replaces a pass', true, true, 10, 'ended'],
])('%s', (_, hadPassed, hasPassed, begunAt, counts) => {
  const stored = { at: 20, hasPassed: hadPassed, text: 'stored' };
  expect(drillThatCounts(stored, { at: 30, hasPassed, text: 'ended' }, begunAt).text).toBe(counts);
});

test('a successful drill replaces a failed one that is dated in the future', () => {
  const stored = { at: 86_400_000, hasPassed: false, text: 'stored' };
  expect(drillThatCounts(stored, { at: 30, hasPassed: true, text: 'ended' }, 10).text).toBe('ended');
});
