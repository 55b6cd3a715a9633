/**
 * The in-memory store for tests and the simulation. Tests can inject quorum loss, dropped connections, compaction and
 * lost commit responses.
 */
import type { Clock } from '../../../../src/base/clock.ts';
import { SkepError } from '../../../../src/base/core/errors.ts';
import type { Bbs, BbsObserver, CallOptions } from '../../../../src/store/bbs.ts';
import { root } from '../../../../src/store/core/keys.ts';
import { MemoryStore } from './memory-store.ts';

/** How long a dropped connection takes to come back. */
const reconnectMs = 50;

export interface MemoryBbs extends Bbs {
  /** The underlying store. Pass it to another `memoryBbs` to create a second client. */
  readonly store: MemoryStore;
  /** While unavailable, every call throws `Unavailable` and followers are notified that they may be stale. */
  setAvailable(available: boolean): void;
  /** Disconnects the followers for a moment. Then they resume. */
  dropConnections(): void;
  /** Deletes the log of changes. A follower that is behind gets a snapshot. */
  compact(): void;
  /** The next commit throws `Unavailable`: `before` it is written, or `after`, when only the answer is lost. */
  failNextCommit(when: 'before' | 'after'): void;
}

/** @param store defaults to a new, empty store */
export function memoryBbs({
  clock,
  store,
}: {
  readonly clock: Clock;
  readonly store?: MemoryStore;
}): MemoryBbs {
  const source = store ?? new MemoryStore(clock);
  const followers = new Set<Follower>();
  let available = true;
  let failing: 'before' | 'after' | undefined;

  /** Makes every call asynchronous, so that no caller relies on an immediate response. */
  async function call<T>(options: CallOptions, answer: () => T): Promise<T> {
    options.signal.throwIfAborted();
    await Promise.resolve();
    options.signal.throwIfAborted();
    if (!available) throw unavailable();
    return answer();
  }

  return {
    store: source,
    setAvailable(next) {
      available = next;
      for (const follower of followers) follower.connect(next ? undefined : unavailable().message);
    },
    dropConnections() {
      for (const follower of followers) follower.connect('the connection was dropped');
      clock.after(reconnectMs, () => {
        if (available) for (const follower of followers) follower.connect(undefined);
      });
    },
    compact: () => source.compact(),
    failNextCommit(when) {
      failing = when;
    },
    async follow(observer, { signal }) {
      if (signal.aborted) return;
      const follower = new Follower(source, observer, signal);
      followers.add(follower);
      const unsubscribe = source.subscribe(() => follower.wake());
      follower.connect(available ? undefined : unavailable().message);
      await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve(), { once: true }));
      unsubscribe();
      followers.delete(follower);
    },
    read: (keys, options) =>
      call(options, () => ({ revision: source.revision, records: keys.map((key) => source.get(key)) })),
    list: (prefix, options) =>
      call(options, () => ({ revision: source.revision, records: source.list(prefix) })),
    commit: (mutations, options) =>
      call(options, () => {
        const when = failing;
        failing = undefined;
        if (when === 'before') throw unavailable();
        const outcomes = source.commit(mutations, options.fence);
        if (when === 'after') throw unavailable();
        return outcomes;
      }),
    deleteRange: (from, to, options) => call(options, () => source.deleteRange(from, to, options.fence)),
    grantLease: (ttlMs, options) => call(options, () => source.grantLease(ttlMs)),
    keepAlive: (leaseId, options) => call(options, () => source.keepAlive(leaseId)),
    leaseAgeMs: (leaseId, options) => call(options, () => source.leaseAgeMs(leaseId)),
    revokeLease: (leaseId, options) => call(options, () => source.revokeLease(leaseId)),
  };
}

/** An observer and the last revision it has seen. */
class Follower {
  readonly #store: MemoryStore;
  readonly #observer: BbsObserver;
  readonly #signal: AbortSignal;
  /** -1 until the first snapshot. */
  #revision = -1;
  #lost: string | undefined;
  #woken = false;

  constructor(store: MemoryStore, observer: BbsObserver, signal: AbortSignal) {
    this.#store = store;
    this.#observer = observer;
    this.#signal = signal;
  }

  /** @param lost the reason for the disconnection, or undefined if connected */
  connect(lost: string | undefined): void {
    if (this.#signal.aborted) return;
    if (lost !== this.#lost) this.#observer.onStale(lost);
    this.#lost = lost;
    this.wake();
  }

  /** Delivers new changes in a microtask, so that commits made together arrive as one batch. */
  wake(): void {
    if (this.#woken) return;
    this.#woken = true;
    queueMicrotask(() => {
      this.#woken = false;
      if (!this.#signal.aborted && this.#lost === undefined) this.#tell();
    });
  }

  #tell(): void {
    const from = this.#revision;
    this.#revision = this.#store.revision;
    if (from < this.#store.compactedRevision) {
      this.#observer.onSnapshot({ revision: this.#revision, records: this.#store.list(root) });
      return;
    }
    const changes = this.#store.changesAfter(from).filter((change) => change.key.startsWith(root));
    if (changes.length > 0) this.#observer.onChanges(changes, this.#revision);
  }
}

function unavailable(): SkepError {
  return new SkepError('Unavailable', 'the store has no quorum', {
    hint: 'wait until most servers are back',
  });
}
