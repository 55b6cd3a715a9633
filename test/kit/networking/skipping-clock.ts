/** The system clock, which a test can move forward to the next check for package updates. */
import type { Clock } from '../../../src/base/clock.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { updateCheckMs } from '../../../src/router/update-watcher.ts';

let skippedMs = 0;

export const skippingClock: Clock = { ...systemClock, monotonic: () => systemClock.monotonic() + skippedMs };

export function skipToUpdateCheck(): void {
  skippedMs += updateCheckMs;
}
