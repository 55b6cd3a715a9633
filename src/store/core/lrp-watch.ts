/**
 * Which LRPs need somebody, for the first line of the terminal UI. It holds only those that are not well. A changed
 * record costs one step, however many instances there are.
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
  /** Wanted instances that do not serve. Below 0 while some stop. */
  missing: number;
  /** How many indexes have each trouble. `hard` are all but `unready` and `moving`. `recovered`: it has a `recoveredAt`. */
  readonly count: { hard: number; unready: number; recovered: number; moving: number };
  /** When the last one of `recovered` began to run again. */
  recoveredAt: Millis;
  /** Made when the first index needs it. */
  troubled?: Set<number>;
  crashedOften?: Set<number>;
  /** When each index that was ready began to fail its check. No record says so, so a new copy of the state lacks it. */
  unreadyAt?: Map<number, Millis>;
}

/** Where to look for the reason of a problem. */
interface UnhealthyIndexes {
  /** Without those that only start, or run again after a crash. */
  readonly troubled: Iterable<number>;
  readonly crashedOften: Iterable<number>;
}

/** Some LRPs. Reading only the first of `all` costs nothing for the others. */
export interface LrpGroup {
  readonly count: number;
  readonly all: Iterable<ProcessGuid>;
}

export interface LrpsNow {
  /** Nothing of them is ready. */
  readonly down: LrpGroup;
  /** They work, but not as they should. */
  readonly shaken: LrpGroup;
  /** They are simply on their way. */
  readonly starting: number;
}

export class LrpWatch {
  readonly #unwell = new Map<ProcessGuid, Unhealthy>();
  readonly #down = new Set<ProcessGuid>();
  readonly #shaken = new Set<ProcessGuid>();
  // Time decides what becomes of these.
  /** Since when an LRP starts. */
  readonly #starting = new Map<ProcessGuid, Millis>();
  /** When an instance of it came back after a crash. */
  readonly #recovered = new Map<ProcessGuid, Millis>();

  /** The LRPs that lack an instance, or have one with a problem. */
  get unwell(): Pick<ReadonlySet<ProcessGuid>, 'has' | 'keys'> {
    return this.#unwell;
  }

  /** The definition of an LRP has changed. */
  desired(guid: ProcessGuid, before: DesiredLrp | undefined, after: DesiredLrp | undefined): void {
    const wanted = wantedOf(after);
    const more = wanted - wantedOf(before);
    if (more === 0) return;
    const unhealthy = this.#of(guid, wanted);
    unhealthy.missing += more;
    this.#sort(guid, unhealthy, (after ?? before)?.updatedAt ?? 0);
  }

  /**
   * The records of one index have changed.
   * @param lrps asked only when something is different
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

  /** Since when some of its instances have been starting, without a break. */
  startingSince(guid: ProcessGuid): Millis | undefined {
    return this.#starting.get(guid);
  }

  /** Undefined: the instance was never ready, or this server has not seen that. */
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

  /** Takes as many steps as LRPs start now or came back after a crash. */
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

      // An instance that was ready has started, however young it is.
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
   * Puts the LRP into the one group where it belongs.
   * @param at when it changed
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

/** The same container was ready a moment ago, and Skep has not turned clients away from it. */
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

/** A start counts as missing only. A move is no trouble while the old instance serves. */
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
