import { expect, test, vi } from 'vitest';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { waitLimit } from './wait-limit.ts';

test.each([false, true])(
  'pull time counts only against an explicit timeout (explicit: %s)',
  async (isTimeoutTyped) => {
    const [clock, end] = [virtualClock(), vi.fn<() => void>()];
    const limit = waitLimit({ io: { clock }, isTimeoutTyped } as never, 10_000, end);
    await clock.advance(4_000);
    limit.see(true);
    await clock.advance(48 * 3_600_000);
    limit.see(false);
    await clock.advance(5_999);
    expect(end).toHaveBeenCalledTimes(isTimeoutTyped ? 1 : 0);
    await clock.advance(1);
    expect(end).toHaveBeenCalledOnce();
  },
);
