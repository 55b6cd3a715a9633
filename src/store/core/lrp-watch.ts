/**
 * Tracks the LRPs that need attention, for the terminal UI's status line. Only unhealthy LRPs are stored, and each
 * record change takes constant time.
 */

import type { ActualLrp } from '../../model/actual-lrp.ts';
import { hasCrashedOften } from '../../model/crash-loop.ts';
import { defaults } from '../../model/defaults.ts';
import { type DesiredLrp, wantedInstances } from '../../model/desired-lrp.ts';
import type { Millis, ProcessGuid } from '../../model/ids.ts';
import { type InstanceProblem, instanceProblemOf, serves } from '../../model/instance-problem.ts';
import type { ActualSlots, Versioned } from './versioned.ts';

interface Unhealthy {
  wanted: number;
  /** Desired instances that are not serving. Negative while surplus instances are stopping. */
  missing: number;
  /** Index counts by problem. `hard` excludes `unready` and `moving`. `recovered` counts those with a `recoveredAt`. */
  readonly count: { hard: number; unready: number; recovered: number; moving: number };
  /** When an instance last recovered from a crash. */
  recoveredAt: Millis;
  /** Allocated lazily. */
  troubled?: Set<number>;
  crashedOften?: Set<number>;
  /** When each previously ready index started failing its check. Not stored, so a fresh replica does not have it. */
  unreadyAt?: Map<number, Millis>;
}

/** The indexes to inspect for the cause of a problem. */
interface UnhealthyIndexes {
  /** Excludes indexes that are only starting, or have recovered from a crash. */
  readonly troubled: Iterable<number>;
  readonly crashedOften: Iterable<number>;
}

/** A group of LRPs. `all` is lazy, so reading the first few is cheap. */
export interface LrpGroup {
  readonly count: number;
  readonly all: Iterable<ProcessGuid>;
}

export interface LrpsNow {
  /** LRPs with no ready instance. */
  readonly down: LrpGroup;
  /** LRPs that are serving but degraded. */
  readonly shaken: LrpGroup;
  /** Number of LRPs that are starting normally. */
  readonly starting: number;
}

export class LrpWatch {
  readonly #unwell = new Map<ProcessGuid, Unhealthy>();
  readonly #down = new Set<ProcessGuid>();
  readonly #shaken = new Set<ProcessGuid>();
  // The LRPs in these two maps are classified by elapsed time.
  /** When each LRP began starting. */
  readonly #starting = new Map<ProcessGuid, Millis>();
  /** When an instance of each LRP last recovered from a crash. */
  readonly #recovered = new Map<ProcessGuid, Millis>();

  /** The LRPs that lack an instance, or have one with a problem. */
  get unwell(): Pick<ReadonlySet<ProcessGuid>, 'has' | 'keys'> {
    return this.#unwell;
  }

  /** Handles a change to an LRP's desired state. */
  desired(guid: ProcessGuid, before: DesiredLrp | undefined, after: DesiredLrp | undefined): void {
    const wanted = wantedOf(after);
    const more = wanted - wantedOf(before);
    if (more === 0) return;
    const unhealthy = this.#of(guid, wanted);
    unhealthy.missing += more;
    this.#sort(guid, unhealthy, (after ?? before)?.updatedAt ?? 0);
  }

  /**
   * Handles a change to one index's records.
   * @param lrps only read if the index's condition changed
   */
  index(
    guid: ProcessGuid,
    lrps: ReadonlyMap<ProcessGuid, Versioned<DesiredLrp>>,
    before: ActualSlots | undefined,
    after: ActualSlots,
  ): void {
    const was = conditionOf(before);
    const is = conditionOf(after);
    if (was.trouble === is.trouble && was.isServing === is.isServing && was.recoveredAt === is.recoveredAt)
      return;

    const unhealthy = this.#of(guid, wantedOf(lrps.get(guid)?.value));
    unhealthy.missing += Number(was.isServing) - Number(is.isServing);
    tally(unhealthy, was, -1);
    tally(unhealthy, is, 1);
    unhealthy.recoveredAt = Math.max(unhealthy.recoveredAt, is.recoveredAt ?? 0);

    const record = (after.ordinary ?? after.suspect ?? after.evacuating)?.value;
    const last = record ?? (before?.ordinary ?? before?.suspect ?? before?.evacuating)?.value;
    if (last !== undefined)
      note(unhealthy, last.index, is.trouble, record !== undefined && hasCrashedOften(record));
    if (record !== undefined && is.trouble === 'unready' && wasReady(before, record))
      unhealthy.unreadyAt = (unhealthy.unreadyAt ?? new Map()).set(record.index, record.updatedAt);
    else if (last !== undefined) unhealthy.unreadyAt?.delete(last.index);
    this.#sort(guid, unhealthy, last?.updatedAt ?? 0);

    // An instance that has run for long and then fails its readiness check is not starting.
    const startsSince = this.#starting.get(guid);
    if (is.trouble === 'unready' && startsSince !== undefined && record?.turnedAwayAt === undefined)
      this.#starting.set(guid, Math.min(startsSince, record?.since ?? startsSince));
  }

  /** Returns when the LRP's current, uninterrupted starting period began. */
  startingSince(guid: ProcessGuid): Millis | undefined {
    return this.#starting.get(guid);
  }

  /** Returns undefined unless this server saw the instance lose readiness. */
  unreadySince(guid: ProcessGuid, index: number): Millis | undefined {
    return this.#unwell.get(guid)?.unreadyAt?.get(index);
  }

  indexes(guid: ProcessGuid): UnhealthyIndexes {
    const { troubled = [], crashedOften = [] } = this.#unwell.get(guid) ?? {};
    return { troubled, crashedOften };
  }

  /** How many instances of an LRP do not serve. */
  missing(guid: ProcessGuid): number {
    return Math.max(0, this.#unwell.get(guid)?.missing ?? 0);
  }

  /** Linear in the number of starting or recently recovered LRPs. */
  at(now: Millis): LrpsNow {
    const down: ProcessGuid[] = [];
    const shaken: ProcessGuid[] = [];
    for (const [guid, since] of this.#starting) {
      const unhealthy = this.#unwell.get(guid);
      // A start soon after a crash is part of the problem, or a crash loop would leave the list at each start.
      const hasCrashed =
        unhealthy !== undefined &&
        unhealthy.count.recovered > 0 &&
        now - unhealthy.recoveredAt < defaults.crashResetAfterMs;

      // An instance that has been ready is no longer starting, regardless of its age.
      const hasFailed = hasCrashed || (unhealthy?.unreadyAt?.size ?? 0) > 0;
      if (now - since < defaults.startLateMs && !hasFailed) continue;
      const isDown = unhealthy !== undefined && unhealthy.missing >= unhealthy.wanted;
      (isDown ? down : shaken).push(guid);
    }

    const starting = this.#starting.size - down.length - shaken.length;
    for (const [guid, at] of this.#recovered) {
      if (now - at < defaults.crashResetAfterMs) shaken.push(guid);
      else this.#recovered.delete(guid);
    }
    return { down: groupOf(this.#down, down), shaken: groupOf(this.#shaken, shaken), starting };
  }

  #of(guid: ProcessGuid, wanted: number): Unhealthy {
    const known = this.#unwell.get(guid);
    if (known !== undefined) {
      known.wanted = wanted;
      return known;
    }

    const fresh = {
      wanted,
      missing: 0,
      count: { hard: 0, unready: 0, recovered: 0, moving: 0 },
      recoveredAt: 0,
    };
    this.#unwell.set(guid, fresh);
    return fresh;
  }

  /**
   * Moves the LRP to the group for its current health.
   * @param at the time of the change
   */
  #sort(guid: ProcessGuid, { wanted, missing, count, recoveredAt }: Unhealthy, at: Millis): void {
    const startsSince = this.#starting.get(guid);
    this.#down.delete(guid);
    this.#shaken.delete(guid);
    this.#starting.delete(guid);
    this.#recovered.delete(guid);

    const { hard, unready, recovered, moving } = count;
    if (missing === 0 && hard + unready + recovered + moving === 0) this.#unwell.delete(guid);
    else if (wanted === 0) return;
    else if (hard > 0) (missing >= wanted ? this.#down : this.#shaken).add(guid);
    else if (moving > 0 && missing >= wanted) this.#down.add(guid);
    else if (missing > 0 || unready > 0) this.#starting.set(guid, startsSince ?? at);
    else if (recovered > 0) this.#recovered.set(guid, recoveredAt);
  }
}

const wantedOf = (lrp: DesiredLrp | undefined): number => (lrp === undefined ? 0 : wantedInstances(lrp));

/** Whether the same container was ready before this change, and Skep did not take it out of rotation. */
function wasReady(before: ActualSlots | undefined, record: ActualLrp): boolean {
  const old = before?.ordinary?.value;
  const isSame = old?.instanceGuid === record.instanceGuid && old?.since === record.since;
  return isSame && old?.routable === true && record.turnedAwayAt === undefined;
}

interface Condition {
  readonly trouble: InstanceProblem | undefined;
  readonly isServing: boolean;
  /** When it was started again after a crash. */
  readonly recoveredAt?: Millis | undefined;
}

const nothing: Condition = { trouble: undefined, isServing: false };

function conditionOf(slots: ActualSlots | undefined): Condition {
  if (slots === undefined) return nothing;
  const { ordinary, suspect, evacuating } = slots;
  const records = { ordinary: ordinary?.value, suspect: suspect?.value, evacuating: evacuating?.value };
  const trouble = instanceProblemOf(records);
  const isBack = trouble === 'recovered' || trouble === 'unready' || trouble === 'moving';
  const recoveredAt = isBack && records.ordinary?.crashCount ? records.ordinary.since : undefined;
  return { trouble, isServing: serves(records), recoveredAt };
}

/** A starting instance is only tallied as missing. A move is harmless while the old instance serves. */
function tally({ count }: Unhealthy, { trouble, recoveredAt }: Condition, sign: 1 | -1): void {
  if (recoveredAt !== undefined) count.recovered += sign;
  if (isUnhealthy(trouble)) count[trouble === 'unready' || trouble === 'moving' ? trouble : 'hard'] += sign;
}

const isUnhealthy = (problem: InstanceProblem | undefined): boolean =>
  problem !== undefined && problem !== 'starting' && problem !== 'recovered';

function note(
  unhealthy: Unhealthy,
  index: number,
  problem: InstanceProblem | undefined,
  crashesOften: boolean,
): void {
  if (isUnhealthy(problem)) unhealthy.troubled = (unhealthy.troubled ?? new Set()).add(index);
  else unhealthy.troubled?.delete(index);
  if (crashesOften) unhealthy.crashedOften = (unhealthy.crashedOften ?? new Set()).add(index);
  else unhealthy.crashedOften?.delete(index);
}

const groupOf = (set: ReadonlySet<ProcessGuid>, more: readonly ProcessGuid[]): LrpGroup => ({
  count: set.size + more.length,
  all: {
    *[Symbol.iterator]() {
      yield* set;
      yield* more;
    },
  },
});
