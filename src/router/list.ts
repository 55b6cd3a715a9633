/**
 * Keeps the newest list of services that any server has sent. It is also on disk, so that an agent that starts without
 * a server continues with it.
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
/** A long list is written less often, so that it takes at most a hundredth of the time. */
const pausePerWork = 100;

export interface ServiceList {
  /** Undefined until a server has sent a whole list, or an earlier agent has left one. */
  readonly current: KnownServices | undefined;
  take(server: string, message: ServicesMessage): void;
  /** The connection with a server has ended. The list stays. */
  lost(server: string): void;
  /** Calls back after each change of `current`, also when only its revision is newer. */
  onChange(changed: (change: ListChange) => void): void;
  /** Resolves when the signal has aborted and the list is on disk. */
  readonly done: Promise<void>;
}

/** Where an agent leaves the list for the next one. */
export interface ListMemory {
  /** Undefined when there is none, or it cannot be read. */
  read(): KnownServices | undefined;
  /** Replaces it in one step. */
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

  /** Returns how long the work took. */
  async #save(): Promise<number> {
    const { memory, clock, log } = this.#options;
    const { current } = this.#lists;
    this.#isUnsaved = false;
    if (current === undefined) return 0;
    const startedAt = clock.monotonic();
    try {
      // Also when the agent stops: the signal must not end it.
      await memory.write(await inSlices(keptListSteps(current), clock, new AbortController().signal));
    } catch (error) {
      this.#isUnsaved = true;
      log.warn('services.not_kept', { reason: messageOf(error) });
    }
    return clock.monotonic() - startedAt;
  }
}
