/** A timeout for waits that may include an image pull. */
import type { Timer } from '../../base/clock.ts';
import type { Cli } from './cli.ts';

export interface WaitLimit extends Timer {
  /** Reports whether a cell is currently pulling. */
  see(isPulling: boolean): void;
}

/**
 * The default timeout pauses during a pull, since the cell aborts stalled pulls itself. An explicit timeout keeps
 * running, because scripts rely on it.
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
