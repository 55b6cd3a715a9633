/**
 * Keeps room on the disk of the containers. While it fills, images go that nothing names. When it is full, those of older
 * definitions follow, and then crashed containers that are kept for their logs.
 */
import { type Clock, pause, toNextBeat } from '../base/clock.ts';
import { lacksRoom } from './core/host-problems.ts';
import type { HostProblemSource } from './host.ts';

/** The host is looked at this often at least. So each step sees what the last one has freed. */
const stepMs = 6_000;
/** Other data may fill the disk for good, and each try asks a server. So the pauses grow while nothing can go. */
const restMaxMs = 5 * 60_000;

interface Cleaner {
  /** Gives up a few images or containers. */
  makeRoom(): Promise<void>;
  /** Removes a few images that nothing names. False: there were none. */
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
