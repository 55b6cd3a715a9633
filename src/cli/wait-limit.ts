/** How long a command waits for something that may need an image first. */
import type { Timer } from '../base/clock.ts';
import type { Cli } from './cli.ts';

export interface WaitLimit extends Timer {
  /** Tells whether a cell pulls now. */
  see(isPulling: boolean): void;
}

/**
 * The time stands still during a pull, because the cell itself ends one that makes no progress. A time that somebody
 * typed runs on: scripts rely on it.
 */
export function waitLimit({ io: { clock }, isTimeoutTyped }: Cli, ms: number, onEnd: () => void): WaitLimit {
  let leftMs = ms;
  let since = clock.monotonic();
  let timer: Timer | undefined = clock.after(leftMs, onEnd);
  let isOver = false;
  return {
    see(isPulling) {
      if (isTimeoutTyped || isOver || isPulling === (timer === undefined)) return;
      if (isPulling) leftMs = Math.max(0, leftMs - (clock.monotonic() - since));
      since = clock.monotonic();
      timer?.cancel();
      timer = isPulling ? undefined : clock.after(leftMs, onEnd);
    },
    cancel() {
      isOver = true;
      timer?.cancel();
    },
  };
}
