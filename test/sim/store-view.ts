/**
 * A server's simulated network connection to the in-memory store. Calls and watches take time and can fail in either
 * direction: a lost request, a response lost after the commit, or a slow or silent watch.
 */

import type { Clock } from '../../src/base/clock.ts';
import { intBetween, type Rng } from '../../src/base/core/rng.ts';
import { defaults } from '../../src/model/defaults.ts';
import type { Bbs, BbsObserver, CallOptions, Fence, Mutation } from '../../src/store/bbs.ts';
import { StoreFailure } from '../../src/store/core/failure.ts';
import { root } from '../../src/store/core/keys.ts';
import type { MemoryStore } from '../kit/store/memory/memory-store.ts';
import type { SimProcess } from './process.ts';

/** The current faults of a connection. The counters hold the number of active faults of each kind. */
export interface StoreFaults {
  /** Requests are dropped. */
  requests: number;
  /** Requests arrive, but responses are dropped. */
  answers: number;
  /** Changes do not arrive. */
  watch: number;
  /** The maximum extra delay for each call and each batch of changes. */
  delayMs: number;
  /** The maximum extra delay for batches of changes only. */
  watchDelayMs: number;
  /** The fraction of responses that are lost at random. */
  lostAnswers: number;
}

export interface StoreViewOptions {
  readonly process: SimProcess;
  readonly world: Clock;
  readonly store: MemoryStore;
  readonly rng: Rng;
  readonly faults: StoreFaults;
  /** Wraps each write, so that the checkers know the writer. */
  writing(fence: Fence | undefined, write: () => unknown, mutations: readonly Mutation[]): unknown;
  /** Called when a write is sent. Returns its extra delay. */
  readonly holdUp?: () => number;
}

export class StoreView implements Bbs {
  readonly #options: StoreViewOptions;
  readonly #followers = new Set<Follower>();

  constructor(options: StoreViewOptions) {
    this.#options = options;
  }

  /** Makes the followers recheck the faults. */
  kick(): void {
    for (const follower of this.#followers) follower.kick();
  }

  async follow(observer: BbsObserver, { signal }: CallOptions): Promise<void> {
    if (signal.aborted) return;
    const follower = new Follower(this.#options, observer, signal);
    this.#followers.add(follower);
    const unsubscribe = this.#options.store.subscribe(() => follower.kick());
    follower.kick();
    await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve(), { once: true }));
    unsubscribe();
    this.#followers.delete(follower);
  }

  read(keys: readonly string[], options: CallOptions) {
    const { store } = this.#options;
    return this.#call(options, () => ({
      revision: store.revision,
      records: keys.map((key) => store.get(key)),
    }));
  }

  list(prefix: string, options: CallOptions) {
    const { store } = this.#options;
    return this.#call(options, () => ({ revision: store.revision, records: store.list(prefix) }));
  }

  commit(mutations: readonly Mutation[], options: CallOptions & { readonly fence?: Fence }) {
    const { fence } = options;
    return this.#write(options, fence, () => this.#options.store.commit(mutations, fence), mutations);
  }

  deleteRange(from: string, to: string, options: CallOptions & { readonly fence?: Fence }) {
    const { fence } = options;
    return this.#write(options, fence, () => this.#options.store.deleteRange(from, to, fence));
  }

  grantLease(ttlMs: number, options: CallOptions) {
    return this.#call(options, () => this.#options.store.grantLease(ttlMs));
  }

  keepAlive(leaseId: string, options: CallOptions) {
    return this.#call(options, () => this.#options.store.keepAlive(leaseId));
  }

  leaseAgeMs(leaseId: string, options: CallOptions) {
    return this.#call(options, () => this.#options.store.leaseAgeMs(leaseId));
  }

  revokeLease(leaseId: string, options: CallOptions) {
    return this.#write(options, undefined, () => this.#options.store.revokeLease(leaseId));
  }

  #write<T>(
    options: CallOptions,
    fence: Fence | undefined,
    write: () => T,
    mutations: readonly Mutation[] = [],
  ): Promise<T> {
    return this.#call(
      options,
      () => this.#options.writing(fence, write, mutations) as T,
      this.#options.holdUp,
    );
  }

  /** As in production, an abandoned call may still arrive. */
  #call<T>({ signal }: CallOptions, answer: () => T, holdUp = () => 0): Promise<T> {
    const { process, world, faults, rng } = this.#options;
    const sentAt = world.now();
    return new Promise<T>((resolve, reject) => {
      const giveUp = (): void => reject(signal.reason as Error);
      if (signal.aborted) return giveUp();
      signal.addEventListener('abort', giveUp, { once: true });
      const settle = (run: () => void, ms: number): void => {
        world.after(ms, () =>
          process.deliver(() => {
            signal.removeEventListener('abort', giveUp);
            run();
          }),
        );
      };
      /** Fails either immediately, like a refused connection, or at the deadline, like a timeout. */
      const fail = (): void => {
        const left = sentAt + defaults.storeDeadlineMs - world.now();
        const ms = rng.next() < 0.5 ? this.#latency() : Math.max(0, left);
        settle(() => reject(noQuorum()), ms);
      };
      world.after(this.#latency() + holdUp(), () => {
        if (faults.requests > 0) return fail();
        const outcome = outcomeOf(answer);
        if (faults.answers > 0 || rng.next() < faults.lostAnswers) return fail();
        settle(() => ('error' in outcome ? reject(outcome.error) : resolve(outcome.value)), this.#latency());
      });
    });
  }

  #latency(): number {
    return latency(this.#options);
  }
}

function latency({ rng, faults }: StoreViewOptions): number {
  return intBetween(rng, 1, 4) + Math.floor(rng.next() * faults.delayMs);
}

function outcomeOf<T>(answer: () => T): { readonly value: T } | { readonly error: Error } {
  try {
    return { value: answer() };
  } catch (error) {
    return { error: error as Error };
  }
}

function noQuorum(): StoreFailure {
  return new StoreFailure('lost', 'Unavailable', 'the store does not answer: no quorum', {
    hint: 'wait for most servers',
  });
}

/** An observer and the last revision it has received. */
class Follower {
  readonly #options: StoreViewOptions;
  readonly #observer: BbsObserver;
  readonly #signal: AbortSignal;
  /** -1 until the first snapshot. */
  #revision = -1;
  #isLost = false;
  #isDue = false;

  constructor(options: StoreViewOptions, observer: BbsObserver, signal: AbortSignal) {
    this.#options = options;
    this.#observer = observer;
    this.#signal = signal;
  }

  kick(): void {
    if (this.#isDue || this.#signal.aborted) return;
    this.#isDue = true;
    const slowMs = Math.floor(this.#options.rng.next() * this.#options.faults.watchDelayMs);
    this.#options.world.after(latency(this.#options) + slowMs, () => {
      this.#isDue = false;
      this.#tell();
    });
  }

  #tell(): void {
    const { faults, store, process } = this.#options;
    const isLost = faults.watch > 0;
    if (isLost !== this.#isLost) {
      this.#isLost = isLost;
      this.#deliver(() => this.#observer.onStale(isLost ? 'the watch was cut off' : undefined));
    }
    if (isLost || this.#revision === store.revision || !process.isAlive) return;
    const from = this.#revision;
    const revision = store.revision;
    this.#revision = revision;
    if (from < store.compactedRevision) {
      const snapshot = { revision, records: store.list(root) };
      return this.#deliver(() => this.#observer.onSnapshot(snapshot));
    }
    const changes = store.changesAfter(from).filter((change) => change.key.startsWith(root));
    if (changes.length > 0) this.#deliver(() => this.#observer.onChanges(changes, revision));
  }

  #deliver(tell: () => void): void {
    this.#options.process.deliver(() => {
      if (!this.#signal.aborted) tell();
    });
  }
}
