/** Drains an instance that receives no new connections before it gets its stop signal. */
import type { Clock } from '../base/clock.ts';
import { defaults } from '../model/defaults.ts';
import type { Finishing } from './ports.ts';

/** Connections outside routes get only this long, because there is no way to tell whether they are idle. */
const connectionsMs = 2_000;
const longestPauseMs = 1_000;

/** @param count counts open connections to the instance. Undefined if they cannot be distinguished from the host's */
export async function untilFinished(
  count: (() => Promise<number>) | undefined,
  { signal, requests }: Finishing,
  clock: Clock,
): Promise<void> {
  const since = clock.monotonic();
  const elapsedMs = (): number => clock.monotonic() - since;
  const leastMs = count === undefined ? 0 : connectionsMs;
  let waitMs: number = defaults.requestWaitMs;
  for (let pauseMs = 50; (await count?.()) !== 0; pauseMs = Math.min(2 * pauseMs, longestPauseMs)) {
    if (elapsedMs() >= leastMs) {
      if (requests === undefined) return;
      // If no server responds, assume that a request may be open.
      const answer = await requests(Math.round(elapsedMs())).catch(() => undefined);
      waitMs = answer?.waitMs ?? waitMs;
      if (answer?.isOpen === false || elapsedMs() >= waitMs) return;
    }
    const nextMs = elapsedMs() < leastMs ? leastMs : waitMs;
    await clock.sleep(Math.min(pauseMs, nextMs - elapsedMs()), signal);
  }
}
