/**
 * A unit is an instance or a task attempt. Each has a worker that takes steps until none remain, and a reporter that
 * notifies the servers. They run independently, so unresponsive servers do not delay steps. Failures are retried with
 * backoff.
 */

import type { CellRequestName, CellRequestParams } from '../../api/cells/cell-protocol.ts';
import type { Timer } from '../../base/clock.ts';
import { backoffMs } from '../../base/core/backoff.ts';
import { messageOf, type SkepError } from '../../base/core/errors.ts';
import { type KeyedQueue, keyedQueue } from '../../base/keyed-queue.ts';
import type { CellContext } from '../cell-context.ts';
import type { FailureStreak } from '../core/instance-activity.ts';
import { isDefinite } from '../links/links.ts';

/** Exceeds a cell's container slots, so that a slow unit does not delay the others. */
const maxWorkers = 512;
const maxReports = 64;
const maxStepsInRow = 16;
const retry = { firstMs: 200, maxMs: 10_000 } as const;
const reportRetry = { firstMs: 100, maxMs: 5_000 } as const;

/** Worker state for one unit. */
export interface Unit {
  /** The instance guid or the task attempt ID. */
  readonly key: string;
  /** The name for logs: `web/2`, or the name of a task. */
  readonly label: string;
  busy: boolean;
  /** True if the container may have changed since it was last inspected. */
  isDoubted: boolean;
  /** Sequence number of the worker's last run. Container lists requested before it are stale. */
  changedAt: number;
  failures: number;
  reportFailures: number;
  workTimer: Timer | undefined;
  reportTimer: Timer | undefined;
  /** The last failure and the time of the next retry. */
  trouble: FailureStreak | undefined;
}

export type Report<N extends CellRequestName> = {
  readonly [K in N]: { readonly method: K; readonly params: CellRequestParams<K> };
}[N];

/** The rules for one kind of unit. */
export interface UnitRules<U extends Unit, N extends CellRequestName> {
  /** Whether the unit still exists. */
  has(unit: U): boolean;
  /** Whether a step is due, based on cached state. */
  hasStep(unit: U): boolean;
  /** Refreshes the state of the unit's container. */
  reread(unit: U): Promise<void>;
  /** Takes the next step, or returns false if none is due. */
  takeStep(unit: U): Promise<boolean>;
  dueReport(unit: U): Report<N> | undefined;
  answered(unit: U, report: Report<N>): void;
  /** Handles a final rejection. Returns false if the report must be resent. */
  refused(unit: U, report: Report<N>, error: SkepError): boolean;
}

export function freshUnit(key: string, label: string): Unit {
  return {
    key,
    label,
    busy: false,
    isDoubted: false,
    changedAt: 0,
    failures: 0,
    reportFailures: 0,
    workTimer: undefined,
    reportTimer: undefined,
    trouble: undefined,
  };
}

export class UnitWorkers<U extends Unit, N extends CellRequestName> {
  readonly #cell: CellContext;
  readonly #rules: UnitRules<U, N>;
  readonly #workers: KeyedQueue<string>;
  readonly #reports: KeyedQueue<string>;
  readonly #units = new Map<string, U>();
  #sequence = 0;

  constructor(cell: CellContext, rules: UnitRules<U, N>) {
    this.#cell = cell;
    this.#rules = rules;
    this.#workers = keyedQueue(maxWorkers, (key, error) => this.#failed(key, error));
    this.#reports = keyedQueue(maxReports, (key, error) => this.#failed(key, error));
  }

  /** A number to compare with `changedAt` later. */
  mark(): number {
    return ++this.#sequence;
  }

  /** Queues the unit's worker, and marks its container for inspection. */
  push(unit: U): void {
    unit.isDoubted = true;
    this.consider(unit);
  }

  /** Like `push`, but inspects the container only if a step is due, to reduce load on the engine. */
  consider(unit: U): void {
    if (this.#cell.signal.aborted) return;
    this.#units.set(unit.key, unit);
    this.#workers.push(unit.key, () => this.#work(unit));
  }

  /** Calls `push` after a delay, replacing any earlier timer. */
  pushAfter(unit: U, waitMs: number): void {
    unit.workTimer?.cancel();
    unit.workTimer = this.#cell.clock.after(waitMs, () => this.push(unit));
  }

  /** Sends the next report, if one is due. */
  report(unit: U): void {
    if (this.#cell.signal.aborted || this.#rules.dueReport(unit) === undefined) return;
    this.#reports.push(unit.key, () => this.#send(unit));
  }

  /** Runs other work within the same limit. */
  run(key: string, work: () => Promise<void>): void {
    this.#workers.push(key, work);
  }

  drop(unit: U): void {
    unit.workTimer?.cancel();
    unit.reportTimer?.cancel();
    this.#units.delete(unit.key);
  }

  async #work(unit: U): Promise<void> {
    if (this.#cell.signal.aborted || !this.#rules.has(unit)) return;
    unit.busy = true;
    try {
      if (this.#cell.engine.status.ok && (unit.isDoubted || this.#rules.hasStep(unit))) {
        unit.isDoubted = false;
        await this.#rules.reread(unit);
      }
      let steps = 0;
      while (await this.#rules.takeStep(unit)) {
        steps += 1;
        if (steps === maxStepsInRow) return this.pushAfter(unit, retry.firstMs);
      }
      unit.failures = 0;
      unit.trouble = undefined;
    } finally {
      unit.busy = false;
      unit.changedAt = this.mark();
      this.#cell.network.look();
      this.#cell.secrets.look();
      this.report(unit);
    }
  }

  async #send(unit: U): Promise<void> {
    const due = this.#rules.dueReport(unit);
    if (due === undefined || this.#cell.signal.aborted) return;
    try {
      await this.#cell.links.request(due.method, due.params, { signal: this.#cell.signal });
      this.#rules.answered(unit, due);
    } catch (error) {
      if (this.#cell.signal.aborted) return;
      if (!isDefinite(error) || !this.#rules.refused(unit, due, error)) return this.#later(unit, due, error);
    }
    unit.reportFailures = 0;
    this.consider(unit);
  }

  #later(unit: U, due: Report<N>, error: unknown): void {
    unit.reportFailures += 1;
    if (unit.reportFailures === 1 || isDefinite(error)) {
      const fields = { unit: unit.label, report: due.method, reason: messageOf(error) };
      this.#cell.log.warn('unit.report_failed', fields);
    }
    unit.reportTimer?.cancel();
    const waitMs = backoffMs(reportRetry, unit.reportFailures, this.#cell.rng);
    unit.reportTimer = this.#cell.clock.after(waitMs, () => this.report(unit));
  }

  #failed(key: string, error: unknown): void {
    const unit = this.#units.get(key);
    if (this.#cell.signal.aborted) return;
    this.#cell.log.warn('unit.step_failed', { unit: unit?.label ?? key, reason: messageOf(error) });
    void this.#cell.engine.isAwayAfter(error);
    if (unit === undefined) return;
    unit.failures += 1;
    const waitMs = backoffMs(retry, unit.failures, this.#cell.rng);
    unit.trouble = { reason: messageOf(error), againAt: this.#cell.clock.monotonic() + waitMs };
    this.pushAfter(unit, waitMs);
  }
}
