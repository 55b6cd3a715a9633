/**
 * One leadership term: the steps of a pass, and the state cached between passes. The cache is only an optimization, and
 * is rebuilt when in doubt.
 */

import type { Clock } from '../base/clock.ts';
import { type Rng, randomName } from '../base/core/rng.ts';
import type { Log } from '../base/log.ts';
import { inSlices } from '../base/slices.ts';
import { defaults } from '../model/defaults.ts';
import type { CellId, ProcessGuid } from '../model/ids.ts';
import { noAddressLeft } from '../model/service.ts';
import type { Bbs } from '../store/bbs.ts';
import { encode } from '../store/core/codec.ts';
import { rebalanceKey, root, rosterKey } from '../store/core/keys.ts';
import type { ClusterState, Touched } from '../store/core/state.ts';
import type { LeaderTerm } from '../store/election.ts';
import type { Replica } from '../store/replica.ts';
import { addressMutation, addressSteps } from './core/addresses.ts';
import { createAgenda } from './core/agenda.ts';
import { autoRebalanceSteps } from './core/auto-rebalance.ts';
import { decisionEvents, event } from './core/brain-events.ts';
import { cellEvents, isLost, type KnownCells, knownFromEvents, missingCells } from './core/cell-watch.ts';
import { convergeSteps } from './core/converge.ts';
import type { Decision } from './core/decision.ts';
import { decisionMutation } from './core/mutations.ts';
import {
  emptyScope,
  fullScope,
  isEmpty,
  markCell,
  markIndex,
  markScope,
  markTouched,
  type Scope,
} from './core/scope.ts';
import { nextRoster, pausedCells, stormEvents } from './core/storm.ts';
import { Placer } from './placer.ts';
import type { BrainObserver, CellContactSource, RouteWatch } from './ports.ts';
import { placedTasks, withRequest } from './request-trace.ts';
import { TermWriter } from './term-writer.ts';

export interface BrainOptions {
  readonly bbs: Bbs;
  readonly replica: Replica;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
  readonly serverName: string;
  /**
   * When this server became reachable, on the monotonic clock. Cells could not renew their leases before that, so the
   * first pass waits up to one lease period for missing cells that have work.
   */
  readonly servingSince?: number;
  /** Reports unresponsive cells before each auction. Without it, every registered cell is assumed to respond. */
  readonly ear?: CellContactSource;
  /** Before an instance stops, the brain waits until all hosts have stopped sending connections to it. */
  readonly routes?: RouteWatch;
  /** Notified of every decision, for the trace and the metrics. */
  readonly observers?: readonly BrainObserver[];
}

export interface TermOptions extends BrainOptions {
  readonly observers: readonly BrainObserver[];
  readonly term: LeaderTerm;
  /** Aborts when the term ends, for whatever reason. */
  readonly signal: AbortSignal;
}

/** One decision can trigger another. Anything left after this many rounds waits for the next pass, 50 ms later. */
const roundsMax = 4;
/** Maximum decisions written before waiting for the replica to catch up. */
const portionMax = 20_000;
const cellsPollMs = 100;
/** The brain is considered busy if it has checked more changes than this since the last sweep. */
const busyLooks = 5_000;
/** Maximum consecutive sweeps that only check changes. */
const shortSweepsMax = 3;

interface Look {
  readonly full: boolean;
  /** The number of LRPs and tasks examined. */
  readonly count: number;
}

const noLook: Look = { full: false, count: 0 };

function lookOf(
  { all, lrps, tasks }: Scope,
  { desired, tasks: everyTask }: ClusterState,
  before: Look,
): Look {
  const count = all ? desired.size + everyTask.size : lrps.size + tasks.size;
  return { full: all || before.full, count: before.count + count };
}

export class Term {
  readonly placer: Placer;
  readonly #options: TermOptions;
  readonly #writer: TermWriter;
  readonly #agenda = createAgenda();
  #scope = fullScope();
  /** The LRPs whose service addresses this pass checks. */
  #reached = emptyScope();
  /** LRPs that got no address because none was left. Each is logged once. */
  #short: ReadonlySet<ProcessGuid> = new Set();
  #freshDomains = new Set<string>();
  /** The last pass did not finish. */
  #isUnsure = false;
  /** Undefined until the first pass has read the event log. */
  #knownCells: KnownCells | undefined;
  /** Records that cannot be read, and why. Each is reported once. */
  readonly #corrupt = new Map<string, string>();
  #evenedAt = Number.NEGATIVE_INFINITY;
  #decisionCount = 0;
  #conflictCount = 0;
  #looked = noLook;
  #lookedSinceSweep = 0;
  #shortSweeps = 0;

  constructor(options: TermOptions) {
    const { bbs, clock, rng, term, signal, observers, replica, ear } = options;
    this.#options = options;
    this.#writer = new TermWriter({
      bbs,
      clock,
      rng,
      fence: term.fence,
      expect: (mutations) => replica.expect(mutations),
      traced: (line) => withRequest(replica.state, options.log, line),
      signal,
    });

    const caughtUp = (revision: number): Promise<void> => this.#caughtUp(revision);
    const unheard = async (): Promise<ReadonlySet<CellId>> =>
      (await ear?.unheard(replica.state.cells.keys(), { signal })) ?? new Set();
    const decided = this.#decided;
    this.placer = new Placer({
      clock,
      rng,
      writer: this.#writer,
      caughtUp,
      signal,
      unheard,
      observers: [...observers, placedTasks(replica, options.log, clock)],
      decided,
    });
  }

  /** When the next pass is due, even if nothing changes. */
  get nextDue(): number | undefined {
    return this.#agenda.next;
  }

  get decisionCount(): number {
    return this.#decisionCount;
  }

  get conflictCount(): number {
    return this.#conflictCount;
  }

  /** The scope of the last pass. */
  get looked(): Look {
    return this.#looked;
  }

  /** Applies a state change. Returns true if it may need a decision. */
  hear(touched: Touched, state: ClusterState): boolean {
    markTouched(this.#scope, touched, state);
    this.placer.hear(touched, state);
    const { all, lrps, tasks, cells, assignments, domains, settings } = touched;
    if (touched.volumes.size > 0 && this.placer.waitingCount > 0) return true;
    return all || settings || [lrps, tasks, cells, assignments, domains].some(({ size }) => size > 0);
  }

  /** Throws `Fenced` when another server leads, and `Unavailable` when the store does not answer. */
  async pass(sweep: boolean): Promise<void> {
    // A failed pass may have committed writes without knowing it. The replica must have them, or the brain would place
    // the same workload twice.
    if (this.#isUnsure) await this.#writer.learnRevision();
    this.#scope.all ||= this.#isUnsure;
    this.#isUnsure = true;
    this.#looked = noLook;
    await this.#caughtUp();

    const { state } = this.#options.replica;
    if (this.#knownCells === undefined) {
      await this.#untilCellsAreBack(state, this.#options.servingSince);
      await this.#open(state);
    } else if (this.#hasLostOwnCell(state)) {
      await this.#untilCellsAreBack(state, this.#options.clock.monotonic());
    }

    if (sweep) {
      this.#widenForSweep();
      await this.#writer.ensureDefaultDomain(state);
      await this.#caughtUp();
    }

    await this.#keepRoster(state);
    this.#lookAround(state);
    await this.#converge(state);
    await this.placer.place(state, sweep);
    await this.#keepAddresses(state);
    if (sweep) await this.#rebalanceCells(state);
    await this.#writer.flush();
    if (sweep) await this.#writer.trimEvents(state);
    if (sweep) await this.#writer.trimStrays(state);
    await this.#caughtUp();
    this.#isUnsure = false;
  }

  /**
   * A sweep checks everything in case a change was missed. With 250,000 instances that takes a second and would delay
   * replacements after a large loss, so a busy brain only does it every fourth sweep.
   */
  #widenForSweep(): void {
    const isShort = this.#lookedSinceSweep > busyLooks && this.#shortSweeps < shortSweepsMax;
    this.#scope.all ||= !isShort;
    this.#shortSweeps = this.#scope.all ? 0 : this.#shortSweeps + 1;
    this.#lookedSinceSweep = 0;
  }

  /** Starts an automatic rebalance if it is enabled and nothing is waiting to be placed. */
  async #rebalanceCells(state: ClusterState): Promise<void> {
    const { clock, signal } = this.#options;
    const now = clock.now();
    const isOn = state.settings?.value.autoRebalance === true && this.placer.waitingCount === 0;
    if (!isOn || clock.monotonic() - this.#evenedAt < defaults.autoRebalanceEveryMs) return;

    this.#evenedAt = clock.monotonic();
    const wanted = await inSlices(autoRebalanceSteps(state, now), clock, signal);
    if (wanted === undefined) return;

    const committed = await this.#writer.commit([wanted], (value) => ({
      compare: [{ key: rebalanceKey, revision: 0 }],
      puts: [{ key: rebalanceKey, value: encode('rebalance', value) }],
    }));
    if (committed.length === 0) return;
    const message = `started an automatic rebalance: ${wanted.asked} moves`;
    this.#writer.note([event('brain.rebalance', now, 'brain', message)]);
  }

  /** Waits until the server's copy has everything that this term wrote. */
  async #caughtUp(revision = this.#writer.revision): Promise<void> {
    const { replica, signal } = this.#options;
    await replica.waitFor(revision, defaults.apiDeadlineMs, signal);
  }

  /** The leader's own cell runs in this process. If its lease has ended, the server or its etcd was stalled. */
  #hasLostOwnCell(state: ClusterState): boolean {
    const cellId = this.#options.serverName as CellId;
    return this.#knownCells?.has(cellId) === true && isLost(state, cellId);
  }

  /** @param servingSince when cells could renew their leases again */
  async #untilCellsAreBack(state: ClusterState, servingSince: number | undefined): Promise<void> {
    const { clock, log, signal } = this.#options;
    if (servingSince === undefined) return;
    const missing = missingCells(state);
    const until = servingSince + defaults.presenceTtlMs;
    if (missing.length === 0 || clock.monotonic() >= until) return;

    log.info('brain.waits_for_cells', {
      cells: missing.length,
      first: missing[0],
      ms: until - clock.monotonic(),
    });
    while (clock.monotonic() < until && missingCells(state).length > 0)
      await clock.sleep(cellsPollMs, signal);
  }

  async #open(state: ClusterState): Promise<void> {
    const { clock, serverName, term } = this.#options;
    this.#knownCells = knownFromEvents(state);
    for (const { type, subject, message } of state.events.values()) {
      if (type === 'record.corrupt') this.#corrupt.set(root + subject, message);
    }
    const message = `became the leader in Raft term ${term.raftTerm}`;
    this.#writer.note([event('brain.elected', clock.now(), serverName, message)]);
    await this.#writer.flush();
  }

  /** Stores the roster before any decision uses it, and rechecks cells whose replacements were paused or resumed. */
  async #keepRoster(state: ClusterState): Promise<void> {
    const { clock } = this.#options;
    const before = state.roster;
    const now = clock.now();
    const after = nextRoster(state, now);
    if (after === undefined || state.corrupt.has(rosterKey)) return;

    const paused = pausedCells(before?.value);
    const committed = await this.#writer.commit([after], (value) => ({
      compare: [{ key: rosterKey, revision: before?.revision ?? 0 }],
      puts: [{ key: rosterKey, value: encode('roster', value) }],
    }));
    if (committed.length === 0) return;

    this.#writer.note(stormEvents(before?.value, after, now));
    const pausedNow = pausedCells(after);
    for (const cellId of paused) if (!pausedNow.has(cellId)) markCell(this.#scope, cellId, state);
    if ([...pausedNow].some((cellId) => !paused.has(cellId))) {
      // Drop replacements that were queued before the storm was detected.
      this.placer.forget();
      this.#scope.all = true;
    }
    await this.#caughtUp();
  }

  /** This comes after the placement, because a new container takes longer to start than an address to arrive. */
  async #keepAddresses(state: ClusterState): Promise<void> {
    const { clock, signal } = this.#options;
    const scope = this.#reached;
    this.#reached = emptyScope();
    const { changes, short } = await inSlices(addressSteps(state, scope), clock, signal);
    await this.#writer.commit(changes, addressMutation);
    const fresh = short.filter((guid) => !this.#short.has(guid));
    this.#short = new Set(scope.all ? short : [...this.#short, ...fresh]);
    this.#writer.note(fresh.map((guid) => event('lrp.changed', clock.now(), guid, noAddressLeft)));
  }

  /** Handles housekeeping: time, domains, cells that joined or left, and unreadable records. */
  #lookAround(state: ClusterState): void {
    const now = this.#options.clock.now();
    for (const what of this.#agenda.take(now)) {
      if (what.kind === 'task') this.#scope.tasks.add(what.guid);
      else markIndex(this.#scope, what.guid, what.index);
    }

    for (const name of state.domains.keys()) if (!this.#freshDomains.has(name)) this.#scope.all = true;
    this.#freshDomains = new Set(state.domains.keys());
    if (this.#knownCells !== undefined) this.#writer.note(cellEvents(this.#knownCells, state, now));
    for (const [key, reason] of state.corrupt) {
      const message = `is unreadable and was skipped: ${reason}`;
      if (this.#corrupt.get(key) === message) continue;
      this.#corrupt.set(key, message);
      this.#writer.note([event('record.corrupt', now, key.slice(root.length), message)]);
    }
  }

  async #converge(state: ClusterState): Promise<void> {
    const { clock, rng, routes, signal } = this.#options;
    for (let round = 0; round < roundsMax && !isEmpty(this.#scope); round++) {
      const scope = this.#scope;
      this.#looked = lookOf(scope, state, this.#looked);
      if (!scope.all) this.#lookedSinceSweep += scope.lrps.size;
      this.#scope = emptyScope();
      markScope(this.#reached, scope);

      const now = clock.now();
      const steps = convergeSteps({ state, scope, now, routes: routes?.inForce() });
      const { decisions: all, work, due } = await inSlices(steps, clock, signal);
      await this.placer.add(work);

      const decisions = await this.placer.takeReplaces(state, all);
      for (const item of due) this.#agenda.add(item);
      const context = { now, unique: () => randomName(rng) };
      // Write in batches, so that the replica keeps up and other work can run.
      for (let from = 0; from < decisions.length; from += portionMax) {
        const portion = decisions.slice(from, from + portionMax);
        const committed = await this.#writer.commit(portion, (decision) =>
          decisionMutation(decision, context),
        );
        this.#decided(portion, committed);
        await this.#caughtUp();
      }
    }
  }

  /** Counts decisions, logs their events and notifies the observers. */
  readonly #decided = (tried: readonly Decision[], written: readonly Decision[]): void => {
    if (tried.length === 0) return;
    const { clock, log, observers } = this.#options;
    this.#decisionCount += written.length;
    this.#conflictCount += tried.length - written.length;
    log.debug('brain.decided', { decisions: tried.length, committed: written.length });
    this.#writer.note(decisionEvents(written, clock.now()));
    for (const observer of observers) observer.decided(tried, written);
  };
}
