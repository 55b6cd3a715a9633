/**
 * Simulates an update on a copy of the cells, using the brain's order and auction. Stops at the first instance that
 * cannot be placed, because the LRP would then roll back.
 */

import type { ActualLrp, Refusal } from '../../../model/actual-lrp.ts';
import type { AuctionCell, LrpWork } from '../../../model/auction.ts';
import { type DesiredLrp, wantedIndexes, wantedInstances } from '../../../model/desired-lrp.ts';
import type { CellId } from '../../../model/ids.ts';
import type { PlannedMove } from '../../../model/rebalance.ts';
import type { Task } from '../../../model/task.ts';
import { isOpen } from '../../../store/core/claims.ts';
import { lrpOf } from '../../../store/core/definitions.ts';
import { takesPart } from '../../../store/core/rollouts.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { isSingleWorker } from '../../../store/core/workers.ts';
import { type AuctionOptions, auction, auctionSteps } from '../auction/auction.ts';
import { auctionCellsSteps } from '../auction/usage.ts';
import { lrpWork } from '../auction/work.ts';
import { isSticky, writesData } from '../updates/stop-first.ts';
import { lrpToPlace, taskToPlace } from '../volumes/storage.ts';
import {
  cellsById,
  settledOptions,
  withLeaving,
  withoutInstance,
  withoutPreemption,
  withWork,
} from './plan-cells.ts';
import type { PlannedRefusal, StopFirst } from './plan-text.ts';

export interface UpdateQuestion {
  readonly kind: 'update';
  /** The LRP after the update. */
  readonly next: DesiredLrp;
  readonly atOnce: number;
  /** The only instance may stop before its replacement starts. */
  readonly stopFirst: boolean;
  /** Each old instance stops before its replacement starts. */
  readonly noOverlap?: boolean | undefined;
  readonly canary?: number | undefined;
  /** The task that runs before any instance is replaced. */
  readonly before?: Task | undefined;
}

export interface PlayedUpdate {
  readonly moves: readonly PlannedMove[];
  readonly unplaced: readonly PlannedRefusal[];
  readonly stopFirst: readonly StopFirst[];
  /** Instances that are unplaced both before and after the update, which does not wait for them. */
  readonly homeless: readonly PlannedRefusal[];
  /** Number of instances with an outdated definition. */
  readonly outdated: number;
  /** Whether the update would fit if the LRP's only instance stopped first. */
  readonly needsStopFirst: boolean;
  /** Why the pre-update task could not be placed. */
  readonly beforeRefusal: Refusal | undefined;
  /** The cells after the update. */
  readonly cells: ReadonlyMap<CellId, AuctionCell>;
}

/** An index and its current instance. */
interface Old {
  readonly work: LrpWork;
  /** The index has no instance yet. */
  readonly isNew?: boolean;
  /** The instance being replaced, if it has a container. */
  readonly running?: ActualLrp | undefined;
  /** Whether it is evacuating, because its replacement was attempted. */
  readonly isLeaving?: boolean;
  /** Whether it was already unplaceable before the update. */
  readonly isHomeless?: boolean;
}

interface Play {
  readonly state: ClusterState;
  readonly question: UpdateQuestion;
  readonly options: AuctionOptions;
  readonly cells: Map<CellId, AuctionCell>;
  readonly moves: PlannedMove[];
  readonly unplaced: PlannedRefusal[];
  readonly homeless: PlannedRefusal[];
  readonly stopFirst: StopFirst[];
  needsStopFirst: boolean;
  /** Old instances whose replacements are ready. They are still stopping while the next group is placed. */
  readonly leaving: Old[];
}

/** Each auction scans all cells, so a large LRP is simulated in bigger groups than the real update uses. */
const groupsMax = 50;
const retriesMax = 200;

/**
 * @param heed adds the cells on which an LRP keeps crashing
 * @param present the cells before the update. Defaults to their current state
 */
export function* playUpdate(
  state: ClusterState,
  question: UpdateQuestion,
  heed: (work: LrpWork) => LrpWork,
  present?: readonly AuctionCell[],
): Generator<void, PlayedUpdate> {
  const cells = cellsById((present ?? (yield* auctionCellsSteps(state))).map(withoutPreemption));
  const play: Play = {
    state,
    question,
    options: settledOptions(state),
    cells,
    moves: [],
    unplaced: [],
    homeless: [],
    stopFirst: [],
    needsStopFirst: false,
    leaving: [],
  };
  const { before } = question;
  const prepared = before && auction([...cells.values()], [taskToPlace(state, before)], play.options);
  const queue = outdatedOf(state, question.next, heed);
  const outdated = queue.filter(({ isNew }) => !isNew).length;
  const size = Math.max(question.atOnce, Math.ceil(queue.length / groupsMax));
  let retries = 0;
  while (queue.length > 0 && play.unplaced.length === 0) {
    const group = queue.splice(0, size);
    const last = play.leaving.splice(0);
    const waiting = yield* placeBeside(play, group);
    for (const old of last) leave(play, old);
    const isStuck = waiting.length === group.length && last.length === 0;
    // Retry, because the replaced instances have freed capacity.
    if (!isStuck && ++retries <= retriesMax) queue.unshift(...waiting.map(({ old }) => old));
    else yield* placeInstead(play, waiting, isStuck);
  }
  for (const old of play.leaving) leave(play, old);
  return { ...play, outdated, beforeRefusal: prepared?.unplaced[0]?.refusal };
}

/** Returns the indexes with an outdated definition. Those that are not serving come first, as in a real update. */
function outdatedOf(state: ClusterState, next: DesiredLrp, heed: (work: LrpWork) => LrpWork): Old[] {
  const serving: Old[] = [];
  const others: Old[] = [];
  const slots = state.actual.get(next.guid);
  for (const index of wantedIndexes(next)) {
    if (!takesPart(state, next, index)) continue;
    const lrp = slots?.get(index)?.ordinary?.value;
    if (lrp !== undefined && (lrp.definition ?? 1) === next.generation && lrp.state !== 'UNCLAIMED') continue;

    const work = heed(lrpToPlace(state, next, index, lrp?.home ?? lrp?.cellId));
    const isRunning = lrp?.state === 'RUNNING' || lrp?.state === 'CLAIMED';
    const old = isRunning
      ? { work, running: lrp }
      : { work, isNew: lrp === undefined, isHomeless: lrp?.placementError !== undefined };
    if (lrp?.state === 'RUNNING' && lrp.routable) serving.push(old);
    else others.push(old);
  }
  return [...others, ...serving];
}

interface Waiting {
  readonly old: Old;
  readonly refusal: Refusal;
}

/** Places replacements while the old instances are running. Returns those that could not be placed. */
function* placeBeside(play: Play, chosen: readonly Old[]): Generator<void, Waiting[]> {
  const { next, noOverlap } = play.question;
  const mayOverlap = noOverlap !== true && !isSingleWorker(play.state, next);
  const stays = ({ running }: Old): boolean =>
    running?.state === 'RUNNING' && mayOverlap && !isSticky(play.state, next, running);
  const group = chosen.map((old) => {
    if (stays(old)) return beginToLeave(play, old);
    leave(play, old);
    return old;
  });
  const refused = yield* place(play, group);
  const waiting: Waiting[] = [];
  for (const old of group) {
    const refusal = refused.get(old.work.index);
    if (refusal !== undefined)
      waiting.push({ old: stays(old) ? old : { ...old, running: undefined }, refusal });
    else if (stays(old)) play.leaving.push(old);
    else if (old.running?.state === 'RUNNING') stopsFirst(play, old, whyFirst(play, old.running));
  }
  return waiting;
}

function whyFirst({ state, question: { next } }: Play, old: ActualLrp) {
  if (next.everyCell === true) return isBound;
  if (writesData(next) || writesData(lrpOf(state, old))) return writes;
  return isSticky(state, next, old) ? sticky : ordered;
}
const ordered = { code: 'order', reason: 'the update order is stop-first' };
const writes = { code: 'mounts', reason: 'two instances must not write to the same data' };
const sticky = { code: 'sticky', reason: 'its data is on this host' };
const isBound = { code: 'every-cell', reason: 'it runs one instance per host' };

/**
 * Stops the old instances first, then places their replacements.
 * @param isStuck nothing else will free capacity
 */
function* placeInstead(play: Play, waiting: readonly Waiting[], isStuck: boolean): Generator<void, void> {
  const going: Old[] = [];
  for (const { old, refusal } of waiting) {
    const { guid, index } = old.work;
    if (mayGiveWay(play, old)) going.push(old);
    else (old.isHomeless === true ? play.homeless : play.unplaced).push({ guid, index, refusal });
  }
  if (play.unplaced.length > 0) return;

  for (const { old, refusal } of waiting) {
    if (!going.includes(old)) continue;
    if (isStuck) stopsFirst(play, old, reasonOf(refusal));
    leave(play, old);
  }

  for (const [index, refusal] of yield* place(play, going)) {
    play.unplaced.push({ guid: play.question.next.guid, index, refusal });
  }
}

const reasons: Readonly<Record<string, string>> = {
  'no-room': 'no host has capacity for both the old and the new instance',
  'host-ports': 'its host port is not free on any other host',
  'devices-in-use': 'no host has enough devices for both the old and the new instance',
  'max-per-cell': 'every other host is at the per-host instance limit',
};

function reasonOf({ message, cause }: Refusal): Pick<StopFirst, 'code' | 'reason'> {
  const code = cause?.code ?? 'none';
  return { code, reason: Object.hasOwn(reasons, code) ? (reasons[code] as string) : message };
}

/** Whether the old instance may stop first: only if the replacement then fits in its place. */
function mayGiveWay(play: Play, { work, running, isLeaving }: Old): boolean {
  const { state, question } = play;
  const cell = running?.cellId === undefined ? undefined : play.cells.get(running.cellId);
  if (running?.state !== 'RUNNING' || cell === undefined || !isOpen(state, cell.cellId)) return false;
  const old = lrpOf(state, running) ?? question.next;
  const emptied = withoutInstance(cell, lrpWork(old, work.index), isLeaving);
  if (auction([emptied], [work], play.options).placements.length === 0) return false;
  const isAllowed = wantedInstances(question.next) > 1 || question.stopFirst;
  play.needsStopFirst ||= !isAllowed;
  return isAllowed;
}

function stopsFirst(
  { stopFirst }: Play,
  { work, running }: Old,
  why: Pick<StopFirst, 'code' | 'reason'>,
): void {
  if (running?.cellId === undefined) return;
  stopFirst.push({ guid: work.guid, index: work.index, from: running.cellId, ...why });
}

/** Marks the old instance as evacuating. It uses capacity until its replacement is ready. */
function beginToLeave({ cells }: Play, old: Old): Old {
  const cell = old.running?.cellId === undefined ? undefined : cells.get(old.running.cellId);
  if (cell !== undefined && old.isLeaving !== true) cells.set(cell.cellId, withLeaving(cell, old.work));
  return { ...old, isLeaving: true };
}

/** Frees the old instance's resources. */
function leave({ state, cells }: Play, { work, running, isLeaving }: Old): void {
  const cell = running?.cellId === undefined ? undefined : cells.get(running.cellId);
  const old = running && lrpOf(state, running);
  if (cell !== undefined && old !== undefined) {
    cells.set(cell.cellId, withoutInstance(cell, lrpWork(old, work.index), isLeaving));
  }
}

/** Runs the auction for these replacements. Returns those that could not be placed. */
function* place(play: Play, group: readonly Old[]): Generator<void, Map<number, Refusal>> {
  yield;
  const { cells, moves, options } = play;
  const work = group.map((old) => old.work);
  const { placements, unplaced } = yield* auctionSteps([...cells.values()], work, options);
  const from = new Map(group.map((old) => [old.work.index, old.running?.cellId]));
  for (const { work: placed, cellId } of placements) {
    const { guid, index } = placed as LrpWork;
    const origin = from.get(index);
    moves.push({ guid, index, to: cellId, ...(origin === undefined ? {} : { from: origin }) });
    // Assume that it has started by the next auction.
    cells.set(cellId, withWork(cells.get(cellId) as AuctionCell, [placed], 0));
  }
  return new Map(unplaced.map(({ work: item, refusal }) => [(item as LrpWork).index, refusal]));
}
