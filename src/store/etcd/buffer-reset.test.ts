import { expect, test, vi } from 'vitest';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { bufferReset } from './buffer-reset.ts';

test('grants one lease a second after the last large write, and none after closing', async () => {
  const clock = virtualClock();
  const grant = vi.fn(() => Promise.reject(new Error('no leader')));
  const reset = bufferReset(clock, grant);
  const after = async (count: number, ms: number): Promise<number> => {
    reset.wrote(count);
    await clock.advance(ms);
    return grant.mock.calls.length;
  };
  expect(await after(10, 5_000)).toBe(0);
  expect(await after(1_000, 900)).toBe(0);
  expect(await after(1_000, 900)).toBe(0);
  expect(await after(10, 100)).toBe(1);
  reset.wrote(1_000);
  reset.close();
  expect(await after(1_000, 5_000)).toBe(1);
});
