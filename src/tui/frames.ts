/**
 * Schedules drawing: soon after a change, but no faster than the connection allows. Key presses are drawn immediately.
 * A frame dropped under backpressure is redrawn later.
 */
import type { Clock, Timer } from '../base/clock.ts';

export interface FramesOptions {
  readonly clock: Clock;
  /** Average time between frames. A key press can bring a frame forward by up to this much. */
  readonly everyMs: number;
  /** Draws the current state. Returns false if the output buffer is full. */
  draw(): boolean;
}

export interface Frames {
  /** Requests a redraw. Cheap to call repeatedly. Set `urgent` if the user is waiting for it. */
  dirty(urgent?: boolean): void;
  /** Signals that the output is writable again. */
  drained(): void;
  stop(): void;
}

export function createFrames({ clock, everyMs, draw }: FramesOptions): Frames {
  /** When the next non-urgent frame is due. */
  let nextAt = Number.NEGATIVE_INFINITY;
  let isDirty = false;
  let blocked = false;
  let timer: Timer | undefined;
  let timerAt = 0;

  function frame(): void {
    timer?.cancel();
    timer = undefined;
    if (!isDirty) return;
    nextAt = Math.max(clock.monotonic(), nextAt) + everyMs;
    isDirty = false;
    blocked = !draw();
    if (blocked) isDirty = true;
  }

  function plan(urgent: boolean): void {
    if (blocked || !isDirty) return;
    const now = clock.monotonic();
    const at = Math.max(now, urgent ? nextAt - everyMs : nextAt);
    // Draw after the current batch of keys. Avoid a timer, because a sleeping process wakes late on a busy host.
    if (urgent && at === now) return queueMicrotask(frame);
    if (timer !== undefined && timerAt <= at) return;
    timer?.cancel();
    timerAt = at;
    timer = clock.after(at - now, frame);
  }

  return {
    dirty(urgent = false) {
      isDirty = true;
      plan(urgent);
    },
    drained() {
      blocked = false;
      plan(false);
    },
    stop() {
      timer?.cancel();
      isDirty = false;
      blocked = true;
    },
  };
}
