/**
 * The brain. While this server leads, it compares what should run with what runs, and changes what differs. Every write
 * compares the fence, so a brain that no longer leads cannot write.
 */
import type { Clock, Timer } from '../base/clock.ts';
import { SkepError } from '../base/core/errors.ts';
import type { Rng } from '../base/core/rng.ts';
import type { Log } from '../base/log.ts';
import { startLoop } from '../base/loop.ts';
import { defaults } from '../model/defaults.ts';
import type { Bbs } from '../store/bbs.ts';
import type { LeaderTerm } from '../store/election.ts';
import type { Replica } from '../store/replica.ts';
import type { BrainObserver, CellContactSource, PassSummary, RouteWatch } from './ports.ts';
import { Term } from './term.ts';

export interface BrainOptions {
  readonly bbs: Bbs;
  readonly replica: Replica;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
  readonly serverName: string;
  /**
   * When cells could first reach this server, by the monotonic clock. Before that no cell could renew its lease, so its
   * end does not mean that the cell is lost. For the length of one lease, the first pass therefore waits for cells that
   * hold work and are away.
   */
  readonly servingSince?: number;
  /** The brain asks it before each auction. Without it, every cell that is present counts as heard. */
  readonly ear?: CellContactSource;
  /** Before an instance stops, the brain waits until all hosts have stopped sending connections to it. */
  readonly routes?: RouteWatch;
  /** They receive everything that the brain decides: the decision trace and the metrics. */
  readonly observers?: readonly BrainObserver[];
}

/** What the brain has done since this server leads. All zero while it does not lead. */
export interface BrainStats {
  readonly leading: boolean;
  readonly passes: number;
  /** Time of the last pass, with its writes. */
  readonly lastPassMs: number;
  /** Decisions that were written. */
  readonly decisions: number;
  /** Decisions that were not written, because a record had changed. The brain decides them again. */
  readonly conflicts: number;
  readonly placed: number;
  /** Instances and tasks that have no place now. */
  readonly unplaced: number;
}

export interface Brain {
  /** Leads until the signal aborts, or until a write is refused because another server leads. Never throws. */
  lead(term: LeaderTerm): Promise<void>;
  stats(): BrainStats;
}

export function createBrain(options: BrainOptions): Brain {
  let current: Reign | undefined;
  let since = options.servingSince;
  return {
    async lead(term) {
      const reign = new Reign(since === undefined ? options : { ...options, servingSince: since }, term);
      current = reign;
      try {
        await reign.done;
      } finally {
        if (current === reign) current = undefined;
        // A leader that lost its own lease may have been stalled. Then no cell could renew one through it either.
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

/** One term of leadership, with its loop and its timer. */
class Reign {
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
      pass: ({ sweep }) => this.#pass(sweep, () => loop.hurry()),
    });
    const unsubscribe = options.replica.subscribe((touched, state) => {
      if (!this.#term.hear(touched, state)) return;
      // The storm guard must see the cells that were lost together.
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

  /** After a failed pass the loop makes a full one. After a fenced pass the term is over. */
  async #pass(sweep: boolean, wake: () => void): Promise<void> {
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
      this.#tell({ at, sweep, outcome, before });
    }
    this.#timer?.cancel();
    const due = this.#term.nextDue;
    this.#timer = due === undefined ? undefined : clock.after(Math.max(0, due - clock.now()), wake);
  }

  #tell(pass: Pick<PassSummary, 'at' | 'sweep' | 'outcome'> & { readonly before: BrainStats }): void {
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
