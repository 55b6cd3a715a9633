/**
 * The scheduler, which Diego calls the brain. While this server is the leader, it reconciles the actual state with the
 * desired state. Every write is fenced, so a former leader cannot change anything.
 */
import type { Timer } from '../base/clock.ts';
import { SkepError } from '../base/core/errors.ts';
import type { Log } from '../base/log.ts';
import { startLoop } from '../base/loop.ts';
import { defaults } from '../model/defaults.ts';
import type { LeaderTerm } from '../store/election.ts';
import type { PassSummary } from './ports.ts';
import { type BrainOptions, Term } from './term.ts';

/** Counters for the current leadership term. All zero on a follower. */
export interface BrainStats {
  readonly leading: boolean;
  readonly passes: number;
  /** Duration of the last pass, including its writes. */
  readonly lastPassMs: number;
  /** Decisions that were written. */
  readonly decisions: number;
  /** Decisions that lost to a concurrent write. A later pass makes them again. */
  readonly conflicts: number;
  readonly placed: number;
  /** Instances and tasks that cannot currently be placed. */
  readonly unplaced: number;
}

export interface Brain {
  /** Runs until the term's signal aborts or a write is fenced by a new leader. Never throws. */
  lead(term: LeaderTerm): Promise<void>;
  stats(): BrainStats;
}

export function createBrain(options: BrainOptions): Brain {
  let current: TermLoop | undefined;
  let since = options.servingSince;
  return {
    async lead(term) {
      const loop = new TermLoop(since === undefined ? options : { ...options, servingSince: since }, term);
      current = loop;
      try {
        await loop.done;
      } finally {
        if (current === loop) current = undefined;
        // A leader that lost its own lease may have stalled, in which case cells could not renew theirs either.
        if (since !== undefined) since = options.clock.monotonic();
      }
    },
    stats: () => current?.stats() ?? notLeading,
  };
}

const notLeading: BrainStats = {
  leading: false,
  passes: 0,
  lastPassMs: 0,
  decisions: 0,
  conflicts: 0,
  placed: 0,
  unplaced: 0,
};

/** Runs the scheduling passes of one leadership term. */
class TermLoop {
  readonly done: Promise<void>;
  readonly #options: BrainOptions;
  readonly #log: Log;
  readonly #term: Term;
  readonly #raftTerm: number;
  readonly #ended = new AbortController();
  #timer: Timer | undefined;
  #passes = 0;
  #lastPassMs = 0;

  constructor(options: BrainOptions, term: LeaderTerm) {
    this.#options = options;
    this.#raftTerm = term.raftTerm;
    this.#log = options.log.with({ raftTerm: term.raftTerm });
    const signal = AbortSignal.any([term.signal, this.#ended.signal]);
    this.#term = new Term({ observers: [], ...options, log: this.#log, term, signal });
    this.#log.info('brain.leads', { fence: term.fence.revision });

    const loop = startLoop({
      name: 'brain',
      clock: options.clock,
      log: this.#log,
      rng: options.rng,
      signal,
      everyMs: defaults.convergeSweepMs,
      debounceMs: defaults.convergeDebounceMs,
      maxDelayMs: defaults.convergeMaxDelayMs,
      pass: ({ sweep }) => this.#runPass(sweep, () => loop.hurry()),
    });

    const unsubscribe = options.replica.subscribe((touched, state) => {
      if (!this.#term.hear(touched, state)) return;
      // Debounce cell changes, so that a mass failure is seen as one event.
      if (touched.cells.size > 0) loop.wake();
      else loop.hurry();
    });

    this.done = loop.done.finally(() => {
      unsubscribe();
      this.#timer?.cancel();
      this.#log.info('brain.leads_no_more');
    });
  }

  stats(): BrainStats {
    return {
      leading: true,
      passes: this.#passes,
      lastPassMs: this.#lastPassMs,
      decisions: this.#term.decisionCount,
      conflicts: this.#term.conflictCount,
      placed: this.#term.placer.placedCount,
      unplaced: this.#term.placer.waitingCount,
    };
  }

  /** A failed pass is followed by a full sweep. A fenced pass ends the term. */
  async #runPass(sweep: boolean, wake: () => void): Promise<void> {
    const { clock } = this.#options;
    const at = clock.now();
    const startedAt = clock.monotonic();
    const before = this.stats();
    this.#passes += 1;

    let outcome: PassSummary['outcome'] = 'failed';
    try {
      await this.#term.pass(sweep);
      outcome = 'done';
    } catch (error) {
      if (!(error instanceof SkepError) || error.code !== 'Fenced') throw error;
      outcome = 'fenced';
      this.#log.warn('brain.fenced', { reason: error.message });
      this.#ended.abort(error);
      return;
    } finally {
      this.#lastPassMs = clock.monotonic() - startedAt;
      this.#notifyObservers({ at, sweep, outcome, before });
    }

    this.#timer?.cancel();
    const due = this.#term.nextDue;
    this.#timer = due === undefined ? undefined : clock.after(Math.max(0, due - clock.now()), wake);
  }

  #notifyObservers(
    pass: Pick<PassSummary, 'at' | 'sweep' | 'outcome'> & { readonly before: BrainStats },
  ): void {
    const { observers = [], replica } = this.#options;
    if (observers.length === 0) return;

    const { before, ...rest } = pass;
    const { passes, lastPassMs, decisions, conflicts, placed, unplaced } = this.stats();
    const { full, count } = this.#term.looked;
    const summary: PassSummary = {
      ...rest,
      raftTerm: this.#raftTerm,
      number: passes,
      full,
      looked: count,
      durationMs: lastPassMs,
      decisions: decisions - before.decisions,
      conflicts: conflicts - before.conflicts,
      placed: placed - before.placed,
      waiting: unplaced,
      cells: replica.state.cells.size,
    };
    for (const observer of observers) observer.passed(summary);
  }
}
