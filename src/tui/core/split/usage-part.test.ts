import { expect, test } from 'vitest';
import { usageEveryMs, usageValuesMax } from '../../../api/cells/usage-shapes.ts';
import { historyOf } from './usage-part.ts';

const minute = 60_000;
const row = (values: readonly (number | null)[], at = 0) => ({ at, everyMs: usageEveryMs, values });

test('aligns all 15-minute charts to the same end time', () => {
  const whole = Array.from({ length: usageValuesMax }, (_, at) => at);
  expect(historyOf(row(whole), usageValuesMax, { newestAt: 0 })).toEqual(whole);
  expect(historyOf(row([7, 9]), 60, { newestAt: 0 }).slice(-3)).toEqual([0, 7, 9]);
  expect(historyOf(row([7, 9]), 60, { newestAt: minute }).slice(-7)).toEqual([0, 7, 9, 0, 0, 0, 0]);
});

test('averages the samples in each column of a narrow chart, skipping missing ones', () => {
  const whole = Array.from({ length: usageValuesMax }, (_, at) => at % 4);
  expect(historyOf(row(whole), 15, { newestAt: 0 })).toEqual(Array.from({ length: 15 }, () => 1.5));
  expect(historyOf(row([4, null, 2, null]), 15, { newestAt: 0 }).at(-1)).toBe(3);
});
