/**
 * The leader loop that drives rehearsals to completion and starts due drills. It works from records alone, so a new
 * leader can resume.
 */

import { messageOf, SkepError } from '../../base/core/errors.ts';
import { spanOf } from '../../base/core/words.ts';
import type { Revision } from '../../model/application-record.ts';
import type { Rehearsal } from '../../model/rehearsal.ts';
import { keptMsOf } from '../../model/rehearsal.ts';
import { decode } from '../../store/core/codec.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { Versioned } from '../../store/core/versioned.ts';
import type { ApiContext } from '../context.ts';
import { leaderLoop, type Term } from '../leader-loop.ts';
import { forgetOldReports, removeCopy } from './clean.ts';
import { isTermOver, mayPass } from './demand.ts';
import { beginDueDrill, nextDrill } from './drills.ts';
import { DrillInterrupted, whyGiveWay } from './failover-drill.ts';
import { fillVolumes } from './fill.ts';
import { reserveOf } from './plan.ts';
import { changeRehearsal, conclude, copyRevisionKey } from './records.ts';
import { startServices, watchServices } from './run.ts';

/** Poll interval, since some steps end on a timer rather than a state change. */
const tickMs = 500;
const retryMs = 30_000;
const hourMs = 3_600_000;
/** Backstops, for example if the server storing the secrets died. Each step has its own shorter deadline. */
const deadlineMs = { preparing: 3 * 60_000, copying: 24 * hourMs, starting: 24 * hourMs, watching: hourMs };

export const rehearser = leaderLoop({
  name: 'rehearsals',
  everyMs: 30_000,
  debounceMs: 20,
  maxDelayMs: 200,
  isNeeded: ({ rehearsals, volumes }) => rehearsals.size + volumes.all.size > 0,
  wakesOn: ({ rehearsals, volumes }) => rehearsals || volumes.size > 0,
  begin(context, term) {
    const driver = new Driver(context, term);
    return () => driver.pass();
  },
});

/** Finds a cell that holds the copy's data and is almost out of disk space, which real services may also need. */
function fullCell({ cells }: ClusterState, { volumes }: Rehearsal): string | undefined {
  return volumes.find(({ from }) => {
    const { freeMb = Infinity, totalMb = 0 } = (from && cells.get(from.cellId)?.value.volumeDisk) ?? {};
    return freeMb * 2 ** 20 < reserveOf(totalMb * 2 ** 20) / 2;
  })?.from?.cellId;
}

class Driver {
  readonly #context: ApiContext;
  readonly #term: Term;
  /** Keyed by rehearsal ID. */
  readonly #copying = new Map<string, AbortController>();
  readonly #revisions = new Map<string, Revision>();
  /** Infinity while a drill is being started. */
  #noDrillBefore = 0;

  constructor(context: ApiContext, term: Term) {
    this.#context = context;
    this.#term = term;
  }

  /** Returns when the next pass is due. A failing rehearsal does not block the others. */
  async pass(): Promise<number> {
    const { replica, clock } = this.#context;
    const open = [...replica.state.rehearsals.values()].filter(({ value }) => value.phase !== 'over');
    const isIn = (id: string, phase: Rehearsal['phase']) =>
      open.some(({ value }) => value.id === id && value.phase === phase);
    for (const [id, stop] of this.#copying)
      if (!isIn(id, 'copying')) stop.abort(new SkepError('Cancelled', 'the rehearsal has ended'));
    for (const id of this.#revisions.keys()) if (!isIn(id, 'starting')) this.#revisions.delete(id);
    const drillAt = this.#beginDrill();
    const outcomes = await Promise.allSettled(open.map((record) => this.#advance(record)));
    for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
    await forgetOldReports(this.#context, this.#term.call);
    const times = open.map(({ value }) =>
      value.phase === 'kept'
        ? value.since + keptMsOf(value)
        : value.phase === 'copying' && value.purpose !== 'failover'
          ? Infinity
          : clock.now() + tickMs,
    );
    return Math.min(drillAt, ...times);
  }

  async #advance(record: Versioned<Rehearsal>): Promise<void> {
    const [context, { call }, { value: rehearsal }] = [this.#context, this.#term, record];
    try {
      await this.#step(record);
    } catch (error) {
      // The rehearsal was cancelled concurrently, which the next pass handles.
      if (error instanceof SkepError && error.code === 'Cancelled') return;
      if (isTermOver(call, error) || mayPass(error) || rehearsal.result !== undefined) throw error;
      await conclude(context, call, rehearsal, { outcome: 'failed', text: messageOf(error) });
    }
  }

  async #step(record: Versioned<Rehearsal>): Promise<unknown> {
    const [context, { call }, { value: rehearsal }] = [this.#context, this.#term, record];
    const { phase, since } = rehearsal;
    const now = context.clock.now();
    if (phase === 'removing' || phase === 'over') return await removeCopy(context, call, rehearsal);
    const urgent = whyGiveWay(context.replica.state, rehearsal);
    if (urgent !== undefined)
      return await conclude(context, call, rehearsal, { outcome: 'cancelled', text: urgent });
    const full = fullCell(context.replica.state, rehearsal);
    const giveUp = (text: string) =>
      conclude(context, call, rehearsal, { outcome: 'failed', text }, { mayKeep: false });
    if (full !== undefined)
      return await giveUp(`the disk on ${full} is almost full, and the live services need the space`);
    if (phase === 'kept') {
      if (now < since + keptMsOf(rehearsal)) return undefined;
      return await changeRehearsal(context, call, rehearsal, (stored) => ({
        next: { ...stored, phase: 'removing', since: now },
      }));
    }
    if (now - since > deadlineMs[phase])
      return await giveUp(`it was still ${phase} after ${spanOf(deadlineMs[phase])}`);
    switch (phase) {
      case 'preparing':
        return undefined;
      case 'copying':
        return this.#copy(rehearsal);
      case 'starting':
        return await startServices(context, call, record, await this.#revisionOf(rehearsal));
      case 'watching':
        return await watchServices(context, call, rehearsal);
    }
  }

  async #revisionOf(rehearsal: Rehearsal): Promise<Revision> {
    const known = this.#revisions.get(rehearsal.id);
    if (known !== undefined) return known;
    const { records } = await this.#context.bbs.read([copyRevisionKey(rehearsal)], {
      signal: this.#term.call.signal,
    });
    const decoded = records[0] && decode('revision', records[0].value);
    if (decoded?.ok !== true)
      throw new SkepError('ResourceNotFound', 'cannot read the configuration of its services');
    this.#revisions.set(rehearsal.id, decoded.value);
    return decoded.value;
  }

  /** Copies in the background, so that passes are not blocked. */
  #copy(rehearsal: Rehearsal): void {
    if (this.#copying.has(rehearsal.id)) return;
    const [context, { call, wake }] = [this.#context, this.#term];
    const stop = new AbortController();
    const signal = AbortSignal.any([call.signal, stop.signal]);
    this.#copying.set(rehearsal.id, stop);
    const failed = async (error: unknown): Promise<void> => {
      if (signal.aborted) return;
      const hint = error instanceof SkepError && error.hint !== undefined ? `; ${error.hint}` : '';
      const outcome = error instanceof DrillInterrupted ? 'cancelled' : 'failed';
      await conclude(context, call, rehearsal, { outcome, text: messageOf(error) + hint });
    };
    void fillVolumes(context, { ...call, signal }, rehearsal)
      .catch(failed)
      .then(wake, (error: unknown) => this.#warn('rehearsal.not_ended', error))
      .finally(() => this.#copying.delete(rehearsal.id));
  }

  /** Returns when to check again. */
  #beginDrill(): number {
    const { replica, clock } = this.#context;
    const next = nextDrill(replica.state, clock.now());
    const at = Math.max(next?.at ?? Infinity, this.#noDrillBefore);
    if (next === undefined || at > clock.now()) return at;
    this.#noDrillBefore = Infinity;
    void beginDueDrill(this.#context, this.#term.call, next.volume, next.at).then(
      () => {
        this.#noDrillBefore = 0;
        this.#term.wake();
      },
      (error: unknown) => {
        this.#noDrillBefore = clock.now() + retryMs;
        this.#warn('drill.not_begun', error);
      },
    );
    return Infinity;
  }

  #warn(what: string, error: unknown): void {
    if (!this.#term.call.signal.aborted) this.#context.log.warn(what, { reason: messageOf(error) });
  }
}
