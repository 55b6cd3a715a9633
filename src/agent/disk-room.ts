/** Makes room while the disk of the containers is full: old images go, then crashed containers that are kept for their logs. */
import { type Clock, pause, toNextBeat } from '../base/clock.ts';
import { lacksRoom } from './core/host-problems.ts';
import type { HostProblemSource } from './host.ts';

/** The host is looked at every two seconds while it lacks something. So each step sees what the last one has freed. */
const stepMs = 6_000;

/**
 * Runs until the signal aborts.
 * @param makeRoom gives up a few images or containers
 */
export async function keepRoom(
  lacks: Pick<HostProblemSource, 'troubles'>,
  makeRoom: () => Promise<void>,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<void> {
  while (!signal.aborted) {
    if (lacksRoom(lacks.troubles)) await makeRoom();
    await pause(clock, lacksRoom(lacks.troubles) ? stepMs : toNextBeat(clock, stepMs), signal);
  }
}
