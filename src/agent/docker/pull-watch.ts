/** Detects stalled pulls. */

import type { Timer } from '../../base/clock.ts';
import { type PullProgress, pullMeter } from '../core/pull-progress.ts';
import type { Engine } from './engine.ts';

/** A pull fails if the registry sends nothing for this long. There is no overall time limit. */
export const downloadSilenceMs = 60_000;
/** Podman reports nothing while it unpacks, which can take a long time on a slow disk. */
export const unpackSilenceMs = 30 * 60_000;

/** An engine downloads only a few layers at once, so a pull that receives nothing may be queued behind another. */
const pullsOf = new WeakMap<Engine, Set<PullWatch>>();

export class PullWatch {
  readonly #meter = pullMeter();
  readonly #engine: Engine;
  readonly #all: Set<PullWatch>;
  readonly #onSilence: (silenceMs: number) => void;
  #timer: Timer | undefined;

  constructor(engine: Engine, onSilence: (silenceMs: number) => void) {
    this.#engine = engine;
    this.#onSilence = onSilence;
    this.#all = pullsOf.get(engine) ?? new Set();
    pullsOf.set(engine, this.#all.add(this));
    this.#listen();
  }

  /** Processes one progress line from the engine. */
  take(line: unknown): PullProgress {
    const wasReceiving = this.#meter.isReceiving;
    const progress = this.#meter.take(line);
    if (!this.#meter.hasAdvanced) return progress;
    this.#listen();
    if (wasReceiving || this.#meter.isReceiving) this.#renewWaiting();
    return progress;
  }

  /** Stops watching, and restarts the timeouts of pulls queued behind this one. */
  end(): void {
    this.#timer?.cancel();
    if (this.#all.delete(this) && this.#meter.isReceiving) this.#renewWaiting();
  }

  #renewWaiting(): void {
    for (const other of this.#all)
      if (!other.#meter.isReceiving && !other.#meter.isDownloaded) other.#listen();
  }

  #listen(): void {
    const silenceMs = this.#meter.isDownloaded ? unpackSilenceMs : downloadSilenceMs;
    this.#timer?.cancel();
    this.#timer = this.#engine.clock.after(silenceMs, () => {
      this.end();
      this.#onSilence(silenceMs);
    });
  }
}
