/**
 * Maintains the queue of unplaced workloads. It runs an auction when one may help, writes the claims, and records why
 * the rest could not be placed.
 */

import type { Clock } from '../base/clock.ts';
import { type Rng, randomName } from '../base/core/rng.ts';
import { inSlices } from '../base/slices.ts';
import type { Eviction, LrpWork, Placement, Work } from '../model/auction.ts';
import { type BrainSettings, defaultBrainSettings } from '../model/cell-spec.ts';
import { defaults } from '../model/defaults.ts';
import type { CellId, ProcessGuid } from '../model/ids.ts';
import type { ClusterState, Touched } from '../store/core/state.ts';
import { auctionOptions, auctionSteps } from './core/auction/auction.ts';
import {
  evictionDecisions,
  type Placed,
  placedMutation,
  refusedEvents,
  refusedMutation,
  replacesOf,
} from './core/auction/auction-writes.ts';
import { orderBatchSteps, workKey } from './core/auction/batch.ts';
import { KeptUsage } from './core/auction/kept-usage.ts';
import { lastResorts } from './core/auction/last-resort.ts';
import { type Refused, refusedItem, worthWriting } from './core/auction/refused.ts';
import {
  isSingle,
  type Waiting,
  waitingLrp,
  waitingReplacement,
  waitingTask,
  workOfReplace,
} from './core/auction/waiting.ts';
import { placedEvents } from './core/brain-events.ts';
import type { Decision, DecisionOf } from './core/decision.ts';
import { decisionMutation, type MutationContext } from './core/mutations.ts';
import { homeEvents, oneForEachNewVolume } from './core/volumes/volume-claims.ts';
import type { BrainObserver } from './ports.ts';
import { RunningWrites } from './running-writes.ts';
import type { TermWriter } from './term-writer.ts';

/** The result of one auction, which must be written. */
interface Decided {
  readonly placed: readonly Placed[];
  readonly evictions: readonly Eviction[];
  readonly refused: readonly Refused[];
  readonly unheard: ReadonlySet<CellId>;
}

/** Options for one auction. */
interface Terms {
  readonly sweep: boolean;
  readonly counts: boolean;
  /** Adds the cells on which an LRP keeps crashing. */
  readonly heed: (work: LrpWork) => LrpWork;
  readonly unheard: ReadonlySet<CellId>;
}

/**
 * Maximum workloads per auction. A mass start uses several, so the server stays responsive and cells can start the
 * first instances while the last are being placed.
 */
const portionMax = 20_000;
/** Workloads per step, which takes about 10 ms of CPU time. */
const workPerStep = 4_000;
/** Cells per step. With up to 250 claims each, a step takes about 40 ms of CPU time. */
const cellsPerStep = 64;

export interface PlacerOptions {
  readonly clock: Clock;
  readonly rng: Rng;
  readonly writer: TermWriter;
  /** Resolves when the server's copy has everything up to this revision. */
  readonly caughtUp: (revision: number) => Promise<void>;
  /** Aborts when the term ends. */
  readonly signal: AbortSignal;
  /** Returns registered cells that are not responding to the leader. They are used last. */
  readonly unheard: () => Promise<ReadonlySet<CellId>>;
  readonly observers: readonly BrainObserver[];
  /** Receives the decisions that the placer attempted, and those that were committed. */
  readonly decided: (tried: readonly Decision[], written: readonly Decision[]) => void;
}

export class Placer {
  readonly #options: PlacerOptions;
  #waiting = new Map<string, Work>();
  /** Workloads that the current auction could not place. They become the queue when it ends. */
  #left = new Map<string, Work>();
  /** Queued replacements that have no record yet. See `takeReplaces`. */
  #replaces = new Map<Work, DecisionOf<'replace'>>();
  /** How many queued workloads the current auction has placed so far. */
  #placedNow = 0;
  readonly #usage = new KeptUsage();
  /** Something changed on a cell since the last auction. */
  #heard = true;
  #newWork = false;
  #settings = defaultBrainSettings;
  #countedAt = Number.NEGATIVE_INFINITY;
  #placedCount = 0;

  constructor(options: PlacerOptions) {
    this.#options = options;
  }

  /** Number of instances and tasks waiting to be placed. */
  get waitingCount(): number {
    return this.#waiting.size - this.#placedNow;
  }

  get placedCount(): number {
    return this.#placedCount;
  }

  async add(work: readonly Work[]): Promise<void> {
    for (const [place, item] of work.entries()) {
      if (place > 0 && place % workPerStep === 0) await this.#rest();
      const key = workKey(item);
      this.#newWork ||= isNews(this.#waiting.get(key), item);
      this.#waiting.set(key, item);
    }
  }

  /**
   * Takes over `replace` decisions where possible, so that the next auction writes each together with its replacement's
   * claim or placement error. Returns the decisions that the caller must still write.
   */
  async takeReplaces(state: ClusterState, decisions: readonly Decision[]): Promise<Decision[]> {
    const others: Decision[] = [];
    for (const [place, decision] of decisions.entries()) {
      if (place > 0 && place % workPerStep === 0) await this.#rest();
      const work = decision.kind === 'replace' ? workOfReplace(state, decision) : undefined;
      if (decision.kind === 'replace' && work !== undefined) {
        this.#replaces.set(work, decision);
        this.#waiting.set(workKey(work), work);
        this.#newWork = true;
      } else others.push(decision);
    }
    return others;
  }

  /** Clears the queue. A full converger pass refills it. */
  forget(): void {
    this.#waiting.clear();
    this.#replaces.clear();
  }

  /** Applies a state change. */
  hear(touched: Touched, state: ClusterState): void {
    this.#usage.hear(touched, state);
    this.#heard ||= touched.all || touched.cells.size > 0 || touched.assignments.size > 0;
    this.#newWork ||= touched.volumes.size > 0 && this.#waiting.size > 0;
  }

  /**
   * Runs an auction if there are new workloads or new capacity, and in every sweep. A sweep also uses up one attempt of
   * each unplaced task.
   */
  async place(state: ClusterState, sweep: boolean): Promise<void> {
    this.#heedSettings(state);
    // Skip reading cell usage if nothing is queued.
    if (this.#waiting.size === 0) return;

    const joinable = this.#heard && this.#someFollow();
    this.#heard = false;
    await this.#readCells(state);

    const grew = this.#usage.takeGrown();
    const worthIt = grew || joinable || this.#newWork || sweep;
    if (!worthIt) return;

    this.#newWork = false;
    const { now } = this.#moment();
    const counts = sweep && now - this.#countedAt >= defaults.convergeSweepMs / 2;
    if (counts) this.#countedAt = now;
    try {
      const unheard = await this.#options.unheard();
      const terms: Terms = { sweep, counts, heed: lastResorts(state, now), unheard };
      const work = await this.#inSlices(orderBatchSteps([...this.#waiting.values()], true));
      await this.#placeAll(state, work, terms);
      this.#waiting = this.#left;
    } catch (error) {
      // The outcome of the writes is unknown. The next pass first waits for the replica to catch up.
      this.#usage.forget();
      this.#newWork = true;
      throw error;
    } finally {
      this.#left = new Map();
      this.#replaces = new Map();
      this.#placedNow = 0;
    }
  }

  /**
   * Decides the next batch while the previous one is being written, with its capacity already reserved. The replica is
   * never more than two batches behind.
   */
  async #placeAll(state: ClusterState, work: readonly Work[], terms: Terms): Promise<void> {
    const { writer, caughtUp } = this.#options;
    const writes = new RunningWrites(1);
    try {
      for (let from = 0; from < work.length; from += portionMax) {
        await this.#readCells(state);
        const decided = await this.#decide(state, work.slice(from, from + portionMax), terms);
        await writes.end();
        const { revision } = writer;
        await writes.begin(() => this.#write(state, decided));
        await caughtUp(revision);
      }
    } finally {
      await writes.end();
    }
    await caughtUp(writer.revision);
    this.#usage.settle(state);
  }

  async #readCells(state: ClusterState): Promise<void> {
    while (!this.#usage.read(state, cellsPerStep)) await this.#rest();
  }

  async #decide(state: ClusterState, listed: readonly Work[], terms: Terms): Promise<Decided> {
    const { observers } = this.#options;
    const { unheard } = terms;
    const { waiting, several } = await this.#stillWaiting(state, listed, terms.heed);
    const explainMax = Math.max(0, ...observers.map((observer) => observer.explainMax));
    const steps = auctionSteps(this.#usage.cells(state), [...waiting.keys()], {
      ...auctionOptions(this.#settings),
      explainMax,
      unheard,
      isDistinct: true,
      isSingle: (guid) => !several.has(guid),
    });
    const { placements, unplaced, evictions } = await this.#inSlices(steps);
    for (const observer of observers) observer.refused(unplaced);
    for (const { work } of unplaced) this.#keepListed(work);
    const placed = byCell(placements).map((placement) => ({
      waiting: waiting.get(placement.work) as Waiting,
      placement,
    }));
    const refused = unplaced.flatMap(({ work, refusal }): Refused[] => {
      const item = waiting.get(work);
      return item === undefined ? [] : [refusedItem(item, refusal, terms)].filter(worthWriting);
    });
    for (const [place, { waiting: item, placement }] of placed.entries()) {
      if (place > 0 && place % workPerStep === 0) await this.#rest();
      this.#usage.claim(placement.cellId, item.record.key, placement.work);
    }
    return { placed, evictions, refused, unheard };
  }

  #keepListed(work: Work): void {
    const key = workKey(work);
    this.#left.set(key, this.#waiting.get(key) ?? work);
  }

  /** Yields so that the server can handle heartbeats, requests and this term's lease. */
  #rest(): Promise<void> {
    return this.#options.clock.sleep(0, this.#options.signal);
  }

  #inSlices<T>(steps: Generator<void, T>): Promise<T> {
    return inSlices(steps, this.#options.clock, this.#options.signal);
  }

  async #write(state: ClusterState, decided: Decided): Promise<void> {
    const { evictions, refused } = decided;
    await this.#claim(state, decided);
    await this.#evict(state, evictions);
    await this.#refuse(refused);
  }

  /** After a settings change, rejected workloads may fit, and preemption may need more data about each cell. */
  #heedSettings(state: ClusterState): void {
    const settings: BrainSettings = state.settings?.value ?? defaultBrainSettings;
    if (settings === this.#settings) return;
    this.#settings = settings;
    this.#usage.doubt();
    this.#newWork = true;
  }

  /** Whether any queued workload uses `sameCellAs`, in which case any new claim may unblock it. */
  #someFollow(): boolean {
    for (const { rules } of this.#waiting.values()) if (rules.sameCellAs !== undefined) return true;
    return false;
  }

  async #evict(state: ClusterState, evictions: readonly Eviction[]): Promise<void> {
    const { writer, decided } = this.#options;
    const decisions = evictionDecisions(state, evictions);
    const context = this.#moment();
    decided(decisions, await writer.commit(decisions, (decision) => decisionMutation(decision, context)));
  }

  /**
   * Rereads the queued workloads from the state, skipping those that no longer need placing. `several` lists LRPs with
   * more than one record.
   */
  async #stillWaiting(
    state: ClusterState,
    listed: readonly Work[],
    heed: (work: LrpWork) => LrpWork,
  ): Promise<{ waiting: Map<Work, Waiting>; several: Set<ProcessGuid> }> {
    const waiting = new Map<Work, Waiting>();
    const several = new Set<ProcessGuid>();
    const context = this.#moment();
    const lrpOf = (work: LrpWork): Waiting | undefined => {
      const replace = this.#replaces.get(work);
      return replace === undefined
        ? waitingLrp(state, work, heed)
        : waitingReplacement(state, replace, heed, context);
    };
    for (const [place, work] of listed.entries()) {
      if (place > 0 && place % workPerStep === 0) await this.#rest();
      const item = work.kind === 'lrp' ? lrpOf(work) : waitingTask(state, work);
      if (item !== undefined) waiting.set(item.work, item);
      if (work.kind === 'lrp' && !isSingle(state, work.guid)) several.add(work.guid);
    }
    return { waiting, several };
  }

  /**
   * A conflicting claim releases its capacity and leaves the queue, because the changed record requeues it. Workloads
   * with mounts stay queued, because mere copy progress also makes their claims conflict.
   */
  async #claim(state: ClusterState, { placed, unheard }: Decided): Promise<void> {
    const { writer, observers } = this.#options;
    const context = this.#moment();
    const { now } = context;
    const committed = await writer.commit(oneForEachNewVolume(placed), (item) =>
      placedMutation(state, item, context),
    );
    this.#replaced(committed);
    if (committed.length < placed.length) {
      const written = new Set(committed);
      for (const { waiting, placement } of placed.filter((item) => !written.has(item))) {
        this.#usage.giveBack(state, placement.cellId, waiting.record.key);
        if (waiting.work.storage !== undefined) this.#keepListed(waiting.work);
      }
    }

    this.#placedCount += committed.length;
    this.#placedNow += committed.length;
    const placements = committed.map(({ placement }) => placement);
    const { events, more } = placedEvents(placements, now, unheard, writer.roomFor('instance.placed'));
    writer.note([...homeEvents(placements, now), ...events]);
    writer.noteMore('instance.placed', more);
    for (const observer of observers) observer.placed(placements, placed.length - committed.length);
  }

  async #refuse(refused: readonly Refused[]): Promise<void> {
    const { writer } = this.#options;
    const { now } = this.#moment();
    const committed = await writer.commit(refused, (item) => refusedMutation(item, now));
    this.#replaced(committed);
    writer.note(refusedEvents(committed, now));
  }

  #replaced(written: readonly (Placed | Refused)[]): void {
    const replaces = replacesOf(written);
    this.#options.decided(replaces, replaces);
  }

  #moment(): MutationContext {
    const { clock, rng } = this.#options;
    return { now: clock.now(), unique: () => randomName(rng) };
  }
}

/** Groups claims by cell, so that each cell gets one message and its reports also arrive together. */
function byCell(placements: readonly Placement[]): readonly Placement[] {
  if (placements.length <= defaults.txnMaxItems) return placements;
  return [...Map.groupBy(placements, ({ cellId }) => cellId).values()].flat();
}

/**
 * Whether the workload warrants a new auction: it is new, its definition or requirements changed, or its volumes may
 * now be free.
 */
function isNews(known: Work | undefined, work: Work): boolean {
  if ((work.storage ?? known?.storage) !== undefined) return true;
  if (known?.kind !== 'lrp' || work.kind !== 'lrp') return known === undefined;
  return known.definition !== work.definition || known.needs?.text !== work.needs?.text;
}
