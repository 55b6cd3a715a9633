/**
 * Caches the newest service list from any server, and saves it to disk for agents that start while no server is
 * reachable.
 */
import type { ServicesMessage } from '../api/networking/service-list.ts';
import type { Clock } from '../base/clock.ts';
import { messageOf } from '../base/core/errors.ts';
import type { Log } from '../base/log.ts';
import { inSlices } from '../base/slices.ts';
import { keptListSteps } from './core/kept-list.ts';
import { type KnownServices, type ListChange, ServiceLists } from './core/list.ts';

/** The list is written at most this often. */
const leastPauseMs = 1_000;
/** Long lists are written less often, so saving takes at most 1% of the time. */
const pausePerWork = 100;

export interface ServiceList {
  /** Undefined until a full list has been received or loaded from disk. */
  readonly current: KnownServices | undefined;
  take(server: string, message: ServicesMessage): void;
  /** Call when a server connection closes. The list is kept. */
  lost(server: string): void;
  /** Calls back whenever `current` changes, even if only its revision advanced. */
  onChange(changed: (change: ListChange) => void): void;
  /** Resolves when the signal has aborted and the list is on disk. */
  readonly done: Promise<void>;
}

/** Persists the list across agent restarts. */
export interface ListMemory {
  /** Returns the saved list, or undefined if it is missing or unreadable. */
  read(): KnownServices | undefined;
  /** Replaces the saved list atomically. */
  write(text: string): Promise<void>;
}

export interface ListOptions {
  readonly memory: ListMemory;
  readonly clock: Clock;
  readonly log: Log;
  readonly signal: AbortSignal;
}

export function keepServiceList(options: ListOptions): ServiceList {
  return new KeptList(options);
}

class KeptList implements ServiceList {
  readonly #options: ListOptions;
  readonly #lists: ServiceLists;
  readonly #listeners: ((change: ListChange) => void)[] = [];
  #isUnsaved = false;
  #wake = (): void => undefined;
  readonly done: Promise<void>;

  constructor(options: ListOptions) {
    this.#options = options;
    this.#lists = new ServiceLists(options.memory.read());
    this.done = this.#keepSaved();
  }

  get current(): KnownServices | undefined {
    return this.#lists.current;
  }

  take(server: string, message: ServicesMessage): void {
    this.#tell(this.#lists.take(server, message));
  }

  lost(server: string): void {
    this.#tell(this.#lists.lost(server));
  }

  onChange(changed: (change: ListChange) => void): void {
    this.#listeners.push(changed);
  }

  #tell(change: ListChange | undefined): void {
    if (change === undefined) return;
    if (change.services.size > 0 || change.cells || change.range) {
      this.#isUnsaved = true;
      this.#wake();
    }
    for (const listener of this.#listeners) listener(change);
  }

  async #keepSaved(): Promise<void> {
    const { clock, signal } = this.#options;
    signal.addEventListener('abort', () => this.#wake(), { once: true });
    let pauseMs = leastPauseMs;
    while (!signal.aborted) {
      await this.#untilChanged();
      await clock.sleep(pauseMs, signal).catch(() => undefined);
      if (this.#isUnsaved) pauseMs = Math.max(leastPauseMs, pausePerWork * (await this.#save()));
    }
  }

  async #untilChanged(): Promise<void> {
    if (this.#isUnsaved || this.#options.signal.aborted) return;
    await new Promise<void>((resolve) => {
      this.#wake = resolve;
    });
  }

  /** Saves the list and returns how long the work took. */
  async #save(): Promise<number> {
    const { memory, clock, log } = this.#options;
    const { current } = this.#lists;
    this.#isUnsaved = false;
    if (current === undefined) return 0;
    const startedAt = clock.monotonic();
    try {
      // Use a separate signal, so the final save completes during shutdown.
      await memory.write(await inSlices(keptListSteps(current), clock, new AbortController().signal));
    } catch (error) {
      this.#isUnsaved = true;
      log.warn('services.not_kept', { reason: messageOf(error) });
    }
    return clock.monotonic() - startedAt;
  }
}
