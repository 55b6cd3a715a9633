/** Decides the next action for one LRP index from its records, their cells and the time. See drain.ts for drains. */

import type { ActualLrp } from '../../model/actual-lrp.ts';
import { defaults } from '../../model/defaults.ts';
import { type DesiredLrp, isWanted } from '../../model/desired-lrp.ts';
import { checksPatienceMs } from '../../model/healthcheck-pace.ts';
import type { CellId, Millis, ProcessGuid } from '../../model/ids.ts';
import { takesOver } from '../../model/instance-problem.ts';
import { andLost, type MoveCause } from '../../model/move-cause.ts';
import { nextStartOf } from '../../model/restart-policy.ts';
import { containersOf, stopTimeMs } from '../../model/sidecar-use.ts';
import { volumesOf } from '../../model/volume-use.ts';
import { nextDefinition, runsOnce } from '../../store/core/definitions.ts';
import { actualKey } from '../../store/core/keys.ts';
import { activeRollout } from '../../store/core/rollouts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ActualSlots, Versioned } from '../../store/core/versioned.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import { isLost } from './cell-watch.ts';
import type { LrpDecision } from './decision.ts';
import { earlyStartOf } from './dependants.ts';
import type { DrainTurns } from './drain.ts';
import { drained, suspectIsDrained } from './drain.ts';
import { isMisbound, whyLeaves } from './every-cell.ts';
import { leaving } from './updates/leaving.ts';
import { isRouted, type Moment, stopGently, waitsForImage } from './updates/replacement.ts';
import { renewal, suspectIsRenewed } from './updates/rollout.ts';
import { volumeDecision } from './volumes/converge-volumes.ts';
import { tieOf, writtenAlone, writtenBy } from './volumes/storage.ts';

type Actual = Versioned<ActualLrp>;

export interface IndexConvergence {
  readonly decisions: readonly LrpDecision[];
  /** Whether the instance is UNCLAIMED and needs to be placed. */
  readonly unclaimed: boolean;
  /** The next time that this needs to be checked. */
  readonly dueAt?: Millis | undefined;
}

const nothing: IndexConvergence = { decisions: [], unclaimed: false };
const decided = (...decisions: LrpDecision[]): IndexConvergence => ({ decisions, unclaimed: false });

const isAlive = (lrp: ActualLrp): boolean => lrp.state === 'CLAIMED' || lrp.state === 'RUNNING';

/** The input that all decisions of one pass share. */
export interface ConvergeContext extends Moment {
  /** Lost cells whose instances are not replaced yet. */
  readonly paused: ReadonlySet<CellId>;
  /** Selects the instances that may leave a cell during a gradual drain. */
  readonly turns: DrainTurns;
}

/** @param desired undefined if the LRP does not exist. An unreadable record is not treated as missing */
export function convergeIndex(
  context: ConvergeContext,
  guid: ProcessGuid,
  index: number,
  desired: DesiredLrp | undefined,
): IndexConvergence {
  const { state } = context;
  if (state.corrupt.size > 0 && slotNames.some((slot) => state.corrupt.has(actualKey(guid, index, slot))))
    return nothing;

  const slots: ActualSlots = state.actual.get(guid)?.get(index) ?? {};
  if (desired === undefined) return orphan(context, slots);
  if (!isWanted(desired, index)) {
    return dismiss(context, slots, whyUnwanted(state, slots, desired));
  }

  const stored = volumeDecision(context, slots, desired);
  if (stored !== undefined) {
    return {
      ...nothing,
      decisions: stored.decision === undefined ? [] : [stored.decision],
      dueAt: stored.dueAt,
    };
  }

  const old = leaving(context, slots, desired);
  // Apply these decisions alone, because they change the records that all other decisions would read.
  const isAway = slots.evacuating !== undefined && isLost(state, slots.evacuating.value.cellId);
  if (old.decision !== undefined && (isAway || old.decision.kind === 'recover')) return decided(old.decision);

  const rest =
    slots.ordinary === undefined ? missing(context, slots, desired, index) : wanted(context, slots, desired);
  // The usual case: no instance is leaving a cell.
  if (slots.evacuating === undefined) return rest;

  return together(
    { ...nothing, decisions: old.decision === undefined ? [] : [old.decision], dueAt: old.dueAt },
    stopping(context, slots.evacuating, desired),
    rest,
  );
}

function whyUnwanted(state: ClusterState, slots: ActualSlots, desired: DesiredLrp): MoveCause {
  if (desired.removedAt !== undefined) return { code: 'removed' };
  return desired.everyCell === true ? whyLeaves(state, slots) : { code: 'scaled', count: desired.instances };
}

const slotNames = ['ordinary', 'suspect', 'evacuating'] as const;

/** Merges the results for several records of one index. */
function together(...verdicts: readonly IndexConvergence[]): IndexConvergence {
  const dueAt = Math.min(...verdicts.map((verdict) => verdict.dueAt ?? Infinity));
  return {
    decisions: verdicts.flatMap(({ decisions }) => decisions),
    unclaimed: verdicts.some(({ unclaimed }) => unclaimed),
    ...(dueAt === Infinity ? {} : { dueAt }),
  };
}

/**
 * Handles an instance without an LRP. It is only stopped if its domain is fresh, because the LRP may not have arrived
 * yet.
 */
function orphan(context: ConvergeContext, slots: ActualSlots): IndexConvergence {
  const domain = (slots.ordinary ?? slots.suspect ?? slots.evacuating)?.value.domain;
  if (domain === undefined || !context.state.domains.has(domain)) return nothing;
  return dismiss(context, slots, { code: 'unknown' });
}

/** Removes all records of an index that should have none. */
function dismiss(context: ConvergeContext, slots: ActualSlots, because: MoveCause): IndexConvergence {
  const { suspect } = slots;
  const verdicts = [slots.ordinary, slots.evacuating].flatMap((record) =>
    record === undefined ? [] : [dismissOne(context, record, because)],
  );
  if (suspect !== undefined) verdicts.unshift(decided({ kind: 'delete', record: suspect, because }));
  return together(...verdicts);
}

function dismissOne(context: ConvergeContext, record: Actual, because: MoveCause): IndexConvergence {
  const { cellId, retire } = record.value;
  if (!isAlive(record.value)) return decided({ kind: 'delete', record, because });
  if (isLost(context.state, cellId)) {
    return decided({ kind: 'delete', record, because: andLost(because, cellId), lostCell: cellId });
  }
  if (retire !== undefined) return stopping(context, record, undefined);
  if (because.code !== 'scaled' || !isRouted(context, record.value)) {
    return decided({ kind: 'retire', record, because });
  }
  const { decision, dueAt } = stopGently(context, record, because);
  return { ...nothing, decisions: decision === undefined ? [] : [decision], dueAt };
}

/** Logs an event if a retired instance does not stop in time, so that an operator can check the cell. */
function stopping(
  { state, now }: ConvergeContext,
  record: Actual | undefined,
  desired: DesiredLrp | undefined,
): IndexConvergence {
  const retire = record?.value.retire;
  if (record === undefined || retire === undefined || retire.overdueAt !== undefined) return nothing;
  if (!isAlive(record.value) || isLost(state, record.value.cellId)) return nothing;
  const dueAt = retire.since + defaults.stopDeadlineMs + stopTimeMs(desired);
  if (dueAt > now) return { ...nothing, dueAt };
  const minutes = Math.round((now - retire.since) / 60_000);
  const because = { code: 'not-stopped', cellId: record.value.cellId, minutes } as const;
  return decided({ kind: 'remind', record, because });
}

/** Converges an index that needs an instance but has no ordinary record. */
function missing(
  context: ConvergeContext,
  slots: ActualSlots,
  desired: DesiredLrp,
  index: number,
): IndexConvergence {
  const { state } = context;
  const { suspect } = slots;
  if (suspect !== undefined && !isLost(state, suspect.value.cellId)) {
    return decided(suspectIsDrained(state, slots) ?? recover(suspect, undefined));
  }
  if (isAwaited(context, suspect?.value)) return nothing;

  const { guid, domain } = desired;
  const because = { code: 'missing' } as const;
  const definition = nextDefinition(state, desired, index, suspect?.value);
  return decided({ kind: 'create', guid, index, domain, definition, because, former: suspect?.value });
}

/** Converges an index that needs an instance and already has a record. */
function wanted(context: ConvergeContext, slots: ActualSlots, desired: DesiredLrp): IndexConvergence {
  const { state } = context;
  const { suspect } = slots;
  const ordinary = slots.ordinary as Actual;
  const lrp = ordinary.value;
  const suspectIsBack = suspect !== undefined && !isLost(state, suspect.value.cellId);
  if (isAlive(lrp) && isLost(state, lrp.cellId)) return onLostCell(context, slots, suspectIsBack);
  if (suspect !== undefined && takesOver(lrp, suspect.value)) {
    return decided({ kind: 'delete', record: suspect, because: { code: 'replaced', cellId: lrp.cellId } });
  }
  if (suspect !== undefined && suspectIsBack) {
    const goesOn = suspectIsDrained(state, slots) ?? suspectIsRenewed(state, slots, desired);
    return decided(goesOn ?? recover(suspect, ordinary));
  }

  const before = completedBefore(state, ordinary);
  if (before !== undefined) return decided(before);
  switch (lrp.state) {
    case 'COMPLETED': {
      const { decision } = renewal(context, slots, desired);
      return decision === undefined ? nothing : decided(decision);
    }
    case 'UNCLAIMED': {
      return { decisions: [], unclaimed: !isAwaited(context, suspect?.value) };
    }
    case 'CRASHED': {
      const { decision } = renewal(context, slots, desired);
      return decision === undefined ? crashed(context, ordinary, desired) : decided(decision);
    }
    case 'CLAIMED':
    case 'RUNNING':
      return onCell(context, slots, desired);
  }
}

/**
 * Marks an instance completed when a rollback returns to a definition that has already completed, so that it does not
 * run again.
 */
function completedBefore(state: ClusterState, record: Actual): LrpDecision | undefined {
  const { completed, guid, state: phase } = record.value;
  if (completed === undefined || (phase !== 'UNCLAIMED' && phase !== 'CRASHED')) return undefined;
  const change = activeRollout(state, guid)?.change;
  if (change?.from !== completed.definition || (change.back === undefined && change.to !== change.from))
    return undefined;
  return { kind: 'complete', record, completed, because: { code: 'returned', definition: change.from } };
}

/** Handles an instance that is starting or running on an online cell. */
function onCell(context: ConvergeContext, slots: ActualSlots, desired: DesiredLrp): IndexConvergence {
  const record = slots.ordinary as Actual;
  if (record.value.retire !== undefined) return stopping(context, record, desired);
  const { decision, dueAt } = drained(context, slots);
  if (decision !== undefined) return decided(decision);

  const renewed = renewal(context, slots, desired);
  if (renewed.decision !== undefined) return decided(renewed.decision);
  if (record.value.state === 'CLAIMED') return claimed(context, record, desired);
  if (isMisbound(context.state, desired, record.value)) {
    return decided({ kind: 'bind', record, because: { code: 'bound', cellId: record.value.cellId } });
  }
  return { ...nothing, dueAt: dueAt ?? renewed.dueAt };
}

function onLostCell(context: ConvergeContext, slots: ActualSlots, suspectIsBack: boolean): IndexConvergence {
  const { suspect } = slots;
  const ordinary = slots.ordinary as Actual;
  const { cellId: lostCell, retire } = ordinary.value;
  // The stop request may not have arrived, so an instance that writes to a volume still becomes suspect.
  if (retire !== undefined && writtenAlone(context.state, ordinary.value).length === 0) {
    const cause = andLost({ code: 'told', said: retire.reason }, lostCell);
    return decided({ kind: 'delete', record: ordinary, because: cause, lostCell });
  }

  const because = { code: 'cell-lost', cellId: lostCell, ...tieOf(context.state, ordinary.value) } as const;
  const isPaused = isAwaited(context, ordinary.value);
  if (suspect === undefined) {
    return decided({ kind: isPaused ? 'suspect' : 'replace', record: ordinary, because, lostCell });
  }
  if (suspectIsBack) return decided(suspectIsDrained(context.state, slots) ?? recover(suspect, ordinary));

  // Leases expire at different times, so a storm's first replacements can land on cells that are about to be lost too.
  // Release such claims, or the cell would start them if it reconnects before the suspect's cell.
  const waitsElsewhere = ordinary.value.state === 'CLAIMED' && isAwaited(context, suspect.value);
  if (isPaused && !waitsElsewhere) return nothing;
  return decided({ kind: 'unclaim', record: ordinary, because, lostCell });
}

/**
 * Whether to wait for a lost cell instead of replacing its instance: the LRP is `everyCell`, must not run twice, or is
 * paused by the storm guard.
 */
function isAwaited({ state, paused }: ConvergeContext, lrp: ActualLrp | undefined): boolean {
  if (lrp?.cellId === undefined) return false;
  if (paused.has(lrp.cellId) || state.everyCellLrps.has(lrp.guid)) return true;
  const desired = runsOnce(state, lrp) ? state.desired.get(lrp.guid)?.value : undefined;
  return desired !== undefined && nextDefinition(state, desired, lrp.index, lrp) === (lrp.definition ?? 1);
}

function recover(suspect: Actual, ordinary: Actual | undefined): LrpDecision {
  const because = { code: 'cell-back', cellId: suspect.value.cellId } as const;
  return { kind: 'recover', suspect, ordinary, because };
}

/** The old host may have caused the crashes, so a failover or a move ends the backoff. */
function hasVolumeMoved(state: ClusterState, actual: ActualLrp, desired: DesiredLrp): boolean {
  const crashedOn = actual.crashes?.at(-1)?.cellId;
  const homes = volumesOf(desired, actual).flatMap((use) => volumeOf(state, use)?.home ?? []);
  return crashedOn !== undefined && homes.length > 0 && !homes.includes(crashedOn);
}

function crashed({ state, now }: ConvergeContext, record: Actual, desired: DesiredLrp): IndexConvergence {
  const { crashCount, since } = record.value;
  const dueAt = Math.min(nextStartOf(record.value) ?? Infinity, earlyStartOf(state, record, desired));
  if (dueAt === Infinity) return nothing;

  const isWaiting = dueAt > now && since <= now + defaults.clockErrorMs;
  if (isWaiting && !hasVolumeMoved(state, record.value, desired))
    return { decisions: [], unclaimed: false, dueAt };
  return decided({ kind: 'restart', record, because: { code: 'crashed', count: crashCount } });
}

/**
 * Enforces the claim deadline. It is extended by a long start timeout, which only begins after the pull, and waived for
 * a slow pull that another cell would have to restart.
 */
function claimed({ state, now }: ConvergeContext, record: Actual, desired: DesiredLrp): IndexConvergence {
  const containers = containersOf<Pick<DesiredLrp, 'startTimeoutMs' | 'healthcheck'>>(desired);
  if (containers.some(({ startTimeoutMs }) => startTimeoutMs === 0) || record.value.retire !== undefined)
    return nothing;
  if (waitsForImage(state, record.value)) return nothing;

  // Only the cell knows the image's health check start period, so assume an hour.
  const patienceMs = checksPatienceMs(desired, { startPeriodMs: 3_600_000 });
  const startTimeoutMs = containers.reduce((sum, container) => sum + container.startTimeoutMs, 0);
  const allowedMs =
    defaults.claimDeadlineMs +
    Math.max(patienceMs, startTimeoutMs > defaults.claimDeadlineMs ? startTimeoutMs : 0);
  if (now - record.value.since <= allowedMs) return nothing;

  const minutes = Math.round(allowedMs / 60_000);
  const because = { code: 'not-started', cellId: record.value.cellId, minutes } as const;
  // Its container may already be writing, so the cell must confirm that it stopped before another starts.
  return decided({ kind: writtenBy(state, record.value).length > 0 ? 'retire' : 'unclaim', record, because });
}
