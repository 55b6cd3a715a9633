/**
 * Frees space on the container disk. As it fills up, removes unreferenced images. Once it is full, also removes images
 * of older definitions, and then crashed containers kept for their logs.
 */
import { type Clock, pause, toNextBeat } from '../base/clock.ts';
import { lacksRoom } from './core/host-problems.ts';
import type { HostProblemSource } from './host.ts';

/** The host is polled at least this often, so each step sees what the previous one freed. */
const stepMs = 6_000;
/**
 * The maximum backoff while nothing can be removed. Other data may fill the disk permanently, and each attempt queries
 * a server.
 */
const restMaxMs = 5 * 60_000;

interface Cleaner {
  /** Removes a few images or containers. */
  makeRoom(): Promise<void>;
  /** Removes a few unreferenced images. Returns false if there were none. */
  tidy(): Promise<boolean>;
}

/** Runs until the signal aborts. */
export async function keepRoom(
  lacks: Pick<HostProblemSource, 'troubles' | 'isFilling'>,
  cleaner: Cleaner,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<void> {
  let [restMs, triedAt] = [0, -Infinity];
  while (!signal.aborted) {
    if (lacksRoom(lacks.troubles)) await cleaner.makeRoom();
    else if (lacks.isFilling !== true) restMs = 0;
    else if (clock.monotonic() - triedAt >= restMs) {
      restMs = (await cleaner.tidy()) ? 0 : Math.min(2 * restMs + stepMs, restMaxMs);
      triedAt = clock.monotonic();
    }
    await pause(clock, lacksRoom(lacks.troubles) ? stepMs : toNextBeat(clock, stepMs), signal);
  }
}
