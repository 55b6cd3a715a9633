/**
 * Checks twice a second whether this server's replica is current, as long as it has readers. If a check is overdue,
 * readers wait for the next one, because the process may only have been paused.
 */
import type { Clock, Timer } from '../base/clock.ts';
import type { Bbs } from './bbs.ts';
import { Freshness } from './core/freshness.ts';
import { leaderKey, markKey } from './core/keys.ts';

const everyMs = 500;
/** The check stops after this long without a reader, because it takes half a percent of a core. */
const restAfterMs = 2_000;
/**
 * After this many checks without an answer, readers no longer wait. Checks are counted instead of time: a process that
 * was paused for a minute has missed only one.
 */
const patientTurns = 3;
/** How many reads may run at once. A further read cancels the oldest. */
const readsMax = 4;

export interface CopyCheckOptions {
  readonly bbs: Bbs;
  readonly clock: Clock;
  /** The revision of the copy now. 0 while there is no copy. */
  readonly revision: () => number;
  /** Whether the watch is believed to be connected. */
  readonly isFollowing: () => boolean;
  /** Called when the copy has not been current for a while, and when it is current again. */
  readonly onChange: (isCurrent: boolean) => void;
}

export class CopyCheck {
  readonly #options: CopyCheckOptions;
  readonly #freshness = new Freshness();
  readonly #reads = new Set<AbortController>();
  #waiting: (() => void)[] = [];
  /** Checks since the copy was last known to be current. */
  #turns = patientTurns;
  #revisionBefore = 0;
  #isOtherStore = false;
  #isRunning = false;
  #lookedAtMs = 0;
  /** Undefined while no check runs. */
  #timer: Timer | undefined;

  constructor(options: CopyCheckOptions) {
    this.#options = options;
  }

  /** False after an idle period, until `untilCurrent` has checked. */
  get isCurrent(): boolean {
    this.#look();
    return this.#isFresh();
  }

  /** Why the replica may be stale. Meaningless while it is current. */
  get problem(): string {
    if (this.#isOtherStore) return 'etcd was restored to an older state: restart the agent on this server';
    return this.#freshness.isBehind
      ? 'this server has not received the latest changes yet'
      : 'etcd has not responded in the last second';
  }

  /** Resolves once the replica is current, or when that cannot be confirmed soon. */
  async untilCurrent(): Promise<void> {
    this.#look();
    while (!this.#isFresh() && this.#turns < patientTurns) {
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    }
  }

  /** Runs the checks until the signal aborts. */
  run(signal: AbortSignal): void {
    if (signal.aborted) return;
    this.#isRunning = true;
    this.#look();

    const end = (): void => {
      this.#isRunning = false;
      this.#timer?.cancel();
      this.#turns = patientTurns;
      for (const read of this.#reads) read.abort(signal.reason);
      this.#wake();
    };
    signal.addEventListener('abort', end, { once: true });
  }

  #isFresh(): boolean {
    return this.#freshness.isCurrent(this.#options.clock.monotonic());
  }

  #look(): void {
    this.#lookedAtMs = this.#options.clock.monotonic();
    if (!this.#isRunning || this.#timer !== undefined) return;
    this.#turns = 0;
    this.#ask();
  }

  #turn(): void {
    const isWanted =
      this.#waiting.length > 0 ||
      !this.#options.isFollowing() ||
      this.#options.clock.monotonic() - this.#lookedAtMs <= restAfterMs;
    if (!isWanted) {
      this.#timer = undefined;
      return;
    }

    this.#turns += 1;
    if (this.#turns === patientTurns) this.#options.onChange(false);
    this.#wake();
    this.#ask();
  }

  /** Call this when the copy has changed. */
  moved(): void {
    if (this.#freshness.reached(this.#options.revision())) this.#found();
  }

  /** Call this when the watch is lost. Checks then run even without readers, so that the first reader need not wait. */
  lost(): void {
    this.#look();
  }

  /** Call this when the watch reconnects. Checks immediately unless idle. */
  reconnected(): void {
    if (this.#timer !== undefined) void this.#read(false);
  }

  /** Checks now, and again in half a second. */
  #ask(): void {
    this.#timer = this.#options.clock.after(everyMs, () => this.#turn());
    const revision = this.#options.revision();
    const isStuck =
      this.#freshness.isBehind && this.#options.isFollowing() && revision === this.#revisionBefore;
    this.#revisionBefore = revision;
    void this.#read(isStuck);
  }

  /** @param isStuck the store has a newer revision, but no change arrives */
  async #read(isStuck: boolean): Promise<void> {
    const [oldest] = this.#reads;
    if (this.#reads.size >= readsMax) oldest?.abort(new Error('superseded by a newer read'));
    const read = new AbortController();
    this.#reads.add(read);

    const begunAtMs = this.#options.clock.monotonic();
    const known = this.#options.revision();
    try {
      const revision = isStuck ? await this.#mark(read.signal) : await this.#newest(read.signal);
      this.#isOtherStore = revision < known;
      if (!this.#isOtherStore && this.#freshness.answered({ begunAtMs, revision }, this.#options.revision()))
        this.#found();
    } catch {
      // Without a response, the replica is not confirmed to be current.
    } finally {
      this.#reads.delete(read);
    }
  }

  async #newest(signal: AbortSignal): Promise<number> {
    return (await this.#options.bbs.read([leaderKey], { signal })).revision;
  }

  /**
   * Writes a marker key for the replica to catch up to. Other programs sharing etcd raise its revision with changes
   * that never reach the replica.
   */
  async #mark(signal: AbortSignal): Promise<number> {
    const puts = [{ key: markKey, value: '1' }];
    const [outcome] = await this.#options.bbs.commit([{ compare: [], puts }], { signal });
    return outcome?.committed === true ? outcome.revision : Number.POSITIVE_INFINITY;
  }

  /** The copy is newer than it was, but perhaps not current yet. */
  #found(): void {
    if (this.#isFresh()) {
      if (this.#turns >= patientTurns) this.#options.onChange(true);
      this.#turns = 0;
    }
    this.#wake();
  }

  #wake(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const resolve of waiting) resolve();
  }
}
