/** Drain decisions for a cell and its instances. See leaving.ts for how instances leave. */

import type { ActualLrp } from '../../model/actual-lrp.ts';
import type { CellSpec, Drain } from '../../model/cell-spec.ts';
import type { CellId, Millis } from '../../model/ids.ts';
import type { MoveCause } from '../../model/move-cause.ts';
import { runsOnce } from '../../store/core/definitions.ts';
import type { ActualRef, ClusterState } from '../../store/core/state.ts';
import type { ActualSlots, Versioned } from '../../store/core/versioned.ts';
import { isSingleWorker } from '../../store/core/workers.ts';
import type { LrpDecision } from './decision.ts';
import { cellInsteadOf } from './plan/plan-cells.ts';
import { progressOf, type ReplacementHealth } from './updates/replacement.ts';
import { lrpToPlace, tieOf, writtenBy } from './volumes/storage.ts';

// Throttles a drain to a few instances at a time. The order depends only on stored records, so every leader agrees.

export interface DrainTurns {
  /** Whether the ordinary instance with this key may begin to leave. */
  mayLeave(cellId: CellId, key: string, maxParallel: number): boolean;
}

export function createDrainTurns(state: ClusterState): DrainTurns {
  const known = new Map<CellId, ReadonlySet<string>>();
  return {
    mayLeave(cellId, key, maxParallel) {
      const turns = known.get(cellId) ?? turnsOf(state, cellId, maxParallel);
      known.set(cellId, turns);
      return turns.has(key);
    },
  };
}

/** A replacement that cannot be placed or is in crash backoff does not hold up the next instance. */
const isComing = (state: ClusterState, replacement: ActualLrp | undefined): boolean =>
  !['crashed', 'nowhere'].includes(progressOf(state, replacement));

/** The keys of instances that may leave now, in the order of their names. */
function turnsOf(state: ClusterState, cellId: CellId, maxParallel: number): ReadonlySet<string> {
  let moving = 0;
  const waiting: (readonly [key: string, ref: ActualRef])[] = [];
  for (const [key, ref] of state.claimsByCell.get(cellId) ?? []) {
    if (state.everyCellLrps.has(ref.guid)) continue;
    const slots = state.actual.get(ref.guid)?.get(ref.index);
    const record = slots?.[ref.slot]?.value;
    // Already replaced or stopping, so it does not hold up other instances.
    if (record === undefined || (record.retire ?? record.turnedAwayAt) !== undefined) continue;
    if (runsOnce(state, record)) continue;
    if (ref.slot === 'evacuating') moving += isComing(state, slots?.ordinary?.value) ? 1 : 0;
    else if (ref.slot === 'ordinary' && record.state === 'RUNNING' && slots?.evacuating === undefined)
      waiting.push([key, ref]);
  }
  waiting.sort(([, a], [, b]) => (a.guid === b.guid ? a.index - b.index : a.guid < b.guid ? -1 : 1));
  return new Set(waiting.slice(0, Math.max(0, maxParallel - moving)).map(([key]) => key));
}

interface DrainContext {
  readonly state: ClusterState;
  readonly now: Millis;
  readonly turns: DrainTurns;
}

/** The drain of a cell, if there is one. */
export function drainOf(state: ClusterState, cellId: CellId | undefined): Drain | undefined {
  return cellId === undefined ? undefined : state.cellSpecs.get(cellId)?.value.drain;
}

/** Returns why the drain has stopped waiting for replacements, or undefined if it is still waiting. */
export function cutShort({ force, deadlineAt }: Drain, cellId: CellId, now: Millis): MoveCause | undefined {
  if (force) return { code: 'drained-by-force', cellId };
  if (deadlineAt !== undefined && deadlineAt <= now) return { code: 'drain-deadline', cellId };
  return undefined;
}

/** Decides what to do with an index's ordinary instance on a draining cell. */
export function drained({ state, now, turns }: DrainContext, slots: ActualSlots): ReplacementHealth {
  const record = slots.ordinary;
  const cellId = record?.value.cellId;
  if (record === undefined || cellId === undefined || record.value.retire !== undefined) return {};

  const drain = drainOf(state, cellId);
  // `everyCell` instances stop last. See every-cell.ts.
  if (drain === undefined || state.everyCellLrps.has(record.value.guid)) return {};
  // The drain waits for a one-shot instance to finish, as it does for a task.
  if (runsOnce(state, record.value) && cutShort(drain, cellId, now) === undefined)
    return { dueAt: drain.deadlineAt };

  const drainedBy = state.cellSpecs.get(cellId);
  const because = { code: 'drained', cellId, ...tieOf(state, record.value) } as const;
  const cut = cutShort(drain, cellId, now);
  if (record.value.state === 'CLAIMED') {
    if (writtenBy(state, record.value).length === 0)
      return { decision: { kind: 'unclaim', record, because, drainedBy } };
    // Its container may already be writing, so evacuate it normally once it is running.
    return cut
      ? { decision: { kind: 'retire', record, because: cut, drainedBy } }
      : { dueAt: drain.deadlineAt };
  }
  if (slots.evacuating === undefined) {
    const { maxParallel } = drain;
    const isTurn =
      maxParallel === undefined || cut !== undefined || turns.mayLeave(cellId, record.key, maxParallel);
    const kind = isTurn && stopsBeforeMove(state, record.value) ? 'retire' : 'evacuate';
    return isTurn ? { decision: { kind, record, because, drainedBy } } : { dueAt: drain.deadlineAt };
  }
  // An older instance of this index is still leaving another cell.
  if (cut === undefined) return { dueAt: drain.deadlineAt };
  return { decision: { kind: 'retire', record, because: cut, drainedBy } };
}

/** A single worker must not run twice. It keeps running if no other host can take it, and volumes have their own handover. */
function stopsBeforeMove(state: ClusterState, old: ActualLrp): boolean {
  const desired = state.desired.get(old.guid)?.value;
  if (desired === undefined || !isSingleWorker(state, desired) || writtenBy(state, old).length > 0)
    return false;
  return cellInsteadOf(state, old, lrpToPlace(state, desired, old.index, old.home)) !== undefined;
}

/** Handles a suspect instance whose cell reconnects while it is being drained. */
export function suspectIsDrained(state: ClusterState, slots: ActualSlots): LrpDecision | undefined {
  const record = slots.suspect;
  const cellId = record?.value.cellId;
  if (record === undefined || drainOf(state, cellId) === undefined) return undefined;
  if (state.everyCellLrps.has(record.value.guid) || runsOnce(state, record.value)) return undefined;
  if (record.value.state !== 'RUNNING')
    return { kind: 'delete', record, because: { code: 'cell-back-drained-unstarted', cellId } };
  if (slots.evacuating !== undefined) return undefined;
  return { kind: 'evacuate', record, because: { code: 'cell-back-drained', cellId } };
}

/** The spec of a cell whose drain has just ended. */
export function finishedDrain(state: ClusterState, cellId: CellId): Versioned<CellSpec> | undefined {
  const spec = state.cellSpecs.get(cellId);
  if (spec?.value.drain === undefined || spec.value.drain.doneAt !== undefined) return undefined;
  const holds = state.claimsByCell.has(cellId) || state.tasksByCell.has(cellId);
  return holds ? undefined : spec;
}

/**
 * Returns the spec of a cell that has returned from a reboot drain. The command cannot always end the drain, since it
 * may have run on that host.
 */
export function drainOfPastBoot(state: ClusterState, cellId: CellId): Versioned<CellSpec> | undefined {
  const spec = state.cellSpecs.get(cellId);
  const before = spec?.value.drain?.upkeep?.hostBoot;
  const now = state.cells.get(cellId)?.value.hostBoot;
  return before !== undefined && now !== undefined && now !== before ? spec : undefined;
}
