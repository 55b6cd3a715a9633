import { expect, test } from 'vitest';
import { outside, timeAfter } from './periods.ts';

test('a missing row is outside the period if it was acknowledged before it or sent after it', () => {
  const message = 'Writes from 1970-01-01 00:00:10 until h5 was lost at 1970-01-01T00:00:20 will be missing.';
  const period = { from: timeAfter('Writes from', message), until: timeAfter('lost at', message) };
  const missing = [9_000, 9_990, 20_900, 21_000].map((id) => ({ id, sentAt: id, acknowledgedAt: id + 20 }));
  expect(outside(missing, period).map(({ id }) => id)).toEqual([9_000, 21_000]);
  expect(outside(missing, { from: Infinity })).toEqual(missing);
  expect(() => timeAfter('since', message)).toThrow('no time follows');
});
