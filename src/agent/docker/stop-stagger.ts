/**
 * Docker before 20.10.27, including Debian 12's, can deadlock when two containers leave a network at the same moment
 * (https://github.com/moby/moby/issues/46661). On those versions, stops and removals take turns.
 */

import { type Clock, pause } from '../../base/clock.ts';
import { limit } from '../limit.ts';

/** A container that uses its whole grace period must not hold up the others. Their kills are then this far apart. */
const turnMs = 200;

const canDeadlock = (engineName = ''): boolean => Number(/^docker 20\.10\.(\d+)/.exec(engineName)?.[1]) < 27;

export function stopStagger(clock: Clock, engineName: () => string | undefined) {
  const turns = limit(1);

  return async (stop: () => Promise<void>, signal: AbortSignal): Promise<void> => {
    if (!canDeadlock(engineName())) return await stop();

    const { stopped } = await turns.run(async () => {
      const done = new AbortController();
      const turn = { stopped: stop() };
      void Promise.allSettled([turn.stopped]).then(() => done.abort());
      await pause(clock, turnMs, done.signal);
      return turn;
    }, signal);
    await stopped;
  };
}
