/** Simulates a change on a copy of the cells with the brain's own auction, and reports where everything would run. */

import { SkepError, unreachable } from '../../../base/core/errors.ts';
import { allAtOnce, mapSteps } from '../../../base/core/steps.ts';
import { exactSpan } from '../../../base/core/words.ts';
import type { AuctionCell, LrpWork, Work } from '../../../model/auction.ts';
import { type DesiredLrp, wantedIndexes } from '../../../model/desired-lrp.ts';
import type { CellId, Millis, ProcessGuid } from '../../../model/ids.ts';
import { majorityOf } from '../../../model/quorum.ts';
import type { PlannedMove } from '../../../model/rebalance.ts';
import { type RosterMember, stormsOf } from '../../../model/roster.ts';
import { isMirrored } from '../../../model/volume-protection.ts';
import { volumeText } from '../../../model/volume-use.ts';
import { refuseAutoscale } from '../../../store/core/autoscale.ts';
import { lrpToStart } from '../../../store/core/definitions.ts';
import { refuseScaling } from '../../../store/core/every-cell.ts';
import { failoverTarget } from '../../../store/core/failover.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { volumesOn } from '../../../store/core/volumes.ts';
import { auctionSteps } from '../auction/auction.ts';
import { workKey } from '../auction/batch.ts';
import { lastResorts } from '../auction/last-resort.ts';
import { auctionCellsSteps, cellWithoutDrills } from '../auction/usage.ts';
import { withItsCells } from '../every-cell.ts';
import { rebalanceSteps } from '../rebalance.ts';
import { volumeMoves } from '../volumes/plan-volumes.ts';
import { afterLoss, afterSwitchover, lrpToPlace } from '../volumes/storage.ts';
import { type ApplicationQuestion, planApplication } from './plan-application.ts';
import { cellsById, settledOptions, withLeaving, withoutInstance } from './plan-cells.ts';
import {
  drainSummary,
  loseSummary,
  type PlannedRefusal,
  type PlannedStop,
  type PlanOutcome,
  rebalanceSummary,
  scaleSummary,
} from './plan-text.ts';
import type { UpdateQuestion } from './plan-update.ts';
import { planUpdate } from './plan-update-answer.ts';
import { displacedSteps, unwantedStops, withoutRehearsals } from './plan-work.ts';

/** The change to simulate. The API builds it from a `PlanRequest`. */
export type WhatIf =
  | { readonly kind: 'scale'; readonly guid: ProcessGuid; readonly instances: number }
  | { readonly kind: 'drain'; readonly cells: readonly CellId[] }
  | { readonly kind: 'loseCells'; readonly cells: readonly CellId[] }
  | { readonly kind: 'loseZone'; readonly zone: string }
  | { readonly kind: 'rebalance'; readonly maxMoves: number; readonly pinned?: readonly string[] }
  /** Changes the LRP's instance count or `everyCell` mode, but not its definition. */
  | { readonly kind: 'reshape'; readonly next: DesiredLrp }
  | UpdateQuestion
  | ApplicationQuestion;

/** Returns the cells with their current usage. */
export type CellsOf = (state: ClusterState) => Generator<void, readonly AuctionCell[]>;

/** How many instances to process before yielding. */
const workPerStep = 2_000;

interface World {
  readonly state: ClusterState;
  /** Adds the cells on which an LRP keeps crashing, as the placer does. */
  readonly heed: (work: LrpWork) => LrpWork;
}

/** Throws `ResourceNotFound` when there is no such LRP, cell or zone. */
export function plan(state: ClusterState, what: WhatIf, now: Millis): PlanOutcome {
  return allAtOnce(planSteps(state, what, now));
}

/** Like `plan`, but yields periodically, so records are read at different moments. */
export function* planSteps(
  state: ClusterState,
  what: WhatIf,
  now: Millis,
  cellsOf: CellsOf = auctionCellsSteps,
): Generator<void, PlanOutcome> {
  const world: World = { state, heed: lastResorts(state, now) };
  switch (what.kind) {
    case 'scale':
      return yield* planScale(world, what.guid, what.instances);
    case 'reshape':
      return yield* planNumber(world, withItsCells(state, what.next));
    case 'drain':
      return yield* planDrain(world, drainableCells(state, what.cells));
    case 'loseCells':
      return yield* planLoss(world, presentCells(state, what.cells), '');
    case 'loseZone':
      return yield* planLoss(world, cellsOfZone(state, what.zone), what.zone);
    case 'rebalance': {
      const { moves, before, after } = yield* rebalanceSteps(state, what.maxMoves, now, what.pinned);
      const planned = moves.map(({ guid, index, from, to }) => ({ guid, index, from, to }));
      const summary = rebalanceSummary(planned.length, before, after);
      return { summary, moves: planned, stops: [], unplaced: [], tasks: 0 };
    }
    case 'update':
      return yield* planUpdate(state, { ...what, next: withItsCells(state, what.next) }, world.heed);
    case 'application':
      return yield* planApplication(state, what, yield* cellsOf(state), world.heed);
    default:
      return unreachable(what);
  }
}

function* planScale(world: World, guid: ProcessGuid, instances: number): Generator<void, PlanOutcome> {
  const { state } = world;
  const desired = state.desired.get(guid)?.value;
  if (desired === undefined || desired.removedAt !== undefined) {
    const message =
      desired === undefined ? `service "${guid}" not found` : `service "${guid}" is being removed`;
    throw new SkepError('ResourceNotFound', message, {
      field: 'guid',
      hint: "list the services with 'skep ps'",
    });
  }

  refuseScaling(desired);
  refuseAutoscale({ ...desired, instances });
  return yield* planNumber(world, { ...desired, instances });
}

function* planNumber({ state, heed }: World, next: DesiredLrp): Generator<void, PlanOutcome> {
  const slots = state.actual.get(next.guid);
  const work: LrpWork[] = [];
  for (const index of wantedIndexes(next)) {
    const record = slots?.get(index)?.ordinary?.value;
    const isWaiting = record === undefined || record.state === 'UNCLAIMED';
    if (isWaiting) work.push(heed(lrpToPlace(state, lrpToStart(state, next, index, record), index)));
    if (index % workPerStep === 0) yield;
  }

  const stops = unwantedStops(state, next);
  const played = yield* play(state, yield* auctionCellsSteps(state), work, new Map());
  const summary = scaleSummary(state.desired.get(next.guid)?.value, next, played, stops.length);
  return answer(played, { summary, stops, tasks: 0 });
}

function* planDrain({ state, heed }: World, cellIds: ReadonlySet<CellId>): Generator<void, PlanOutcome> {
  const { instances, pendingTasks, runningTasks } = yield* displacedSteps(state, cellIds);
  const cells = cellsById(yield* auctionCellsSteps(state));
  for (const cellId of cellIds) {
    const cell = cells.get(cellId);
    if (cell !== undefined) cells.set(cellId, { ...cell, unusable: 'it is drained' });
  }

  // Instances that do not run yet leave at once. The others stay until their replacements run.
  for (const { work, from } of instances) {
    const cell = cells.get(from);
    const record = state.actual.get(work.guid)?.get(work.index)?.ordinary;
    if (cell === undefined) continue;
    const isGone = record?.value.state === 'CLAIMED';
    cells.set(from, isGone ? withoutInstance(cell, work) : withLeaving(cell, work));
  }

  const leaving = yield* mapSteps(instances, ({ work }) => heed(afterSwitchover(state, work, cellIds)));
  const played = yield* play(state, [...cells.values()], leaving, yield* origins(instances));
  const volumes = yield* volumeMoves(state, cellIds, [...cells.values()], leaving);
  const tasks = pendingTasks.length + runningTasks;
  const outcome = answer(played, { summary: drainSummary([...cellIds], played, tasks), stops: [], tasks });
  return volumes.length === 0 ? outcome : { ...outcome, volumes };
}

function* planLoss(
  { state, heed }: World,
  cellIds: ReadonlySet<CellId>,
  zone: string,
): Generator<void, PlanOutcome> {
  const { instances, pendingTasks, runningTasks } = yield* displacedSteps(state, cellIds);
  const cells: AuctionCell[] = [];
  for (const [cellId, { value }] of state.cells) {
    if (!cellIds.has(cellId)) cells.push(cellWithoutDrills(state, value));
    yield;
  }

  const work = [
    ...(yield* mapSteps(withoutRehearsals(state, instances), (item) =>
      heed(afterLoss(state, item.work, cellIds)),
    )),
    ...pendingTasks,
  ];
  const played = yield* play(state, cells, work, yield* origins(instances));
  const isHeld = wouldBeHeld(state, cellIds);
  const summary = loseSummary({ cells: [...cellIds], zone, played, tasks: runningTasks, isHeld });

  return answer(played, {
    summary: [summary, ...quorumTexts(state, cellIds), ...failoverTexts(state, cellIds)].join('; '),
    stops: [],
    tasks: runningTasks,
  });
}

const keepsQuorum = ({ servers }: ClusterState, lost: ReadonlySet<CellId>): boolean =>
  [...servers.keys()].filter((server) => !lost.has(server as CellId)).length >= majorityOf(servers.size);

const quorumTexts = (state: ClusterState, lost: ReadonlySet<CellId>): string[] =>
  state.servers.size < 2 || keepsQuorum(state, lost)
    ? []
    : ['the cluster would lose quorum, so nothing would move until you restore it'];

function failoverTexts(state: ClusterState, lost: ReadonlySet<CellId>): string[] {
  const volumes = [...lost].flatMap((cellId) =>
    volumesOn(state, cellId).filter(({ home }) => home === cellId),
  );
  const hasQuorum = keepsQuorum(state, lost);

  return volumes.flatMap((volume) => {
    if (volume.failover === undefined) return [];

    const to = failoverTarget(state, volume);
    const loss = isMirrored(volume)
      ? 'no confirmed commits'
      : `at most ${exactSpan(volume.failover.maxLossMs)} of writes`;
    return to !== undefined && !lost.has(to) && hasQuorum
      ? `volume ${volumeText(volume)} would fail over to ${to}, losing ${loss}`
      : `volume ${volumeText(volume)} would not fail over`;
  });
}

interface Played extends Pick<PlanOutcome, 'moves' | 'unplaced'> {
  /** What would have to stop for work of higher priority. */
  readonly displaced: readonly PlannedStop[];
}

/** Whether the storm guard would wait before it replaces anything. */
function wouldBeHeld(state: ClusterState, cellIds: ReadonlySet<CellId>): boolean {
  const cells: Record<CellId, RosterMember> = {};
  for (const [cellId, { value }] of state.cells) {
    cells[cellId] = cellIds.has(cellId) ? { zone: value.zone, lostAt: 0 } : { zone: value.zone };
  }
  return stormsOf({ v: 1, cells }).length > 0;
}

function answer(
  { moves, unplaced, displaced }: Played,
  rest: Pick<PlanOutcome, 'summary' | 'stops' | 'tasks'>,
): PlanOutcome {
  return { ...rest, moves, unplaced, stops: [...rest.stops, ...displaced] };
}

/** Runs the auction as the brain would. Tasks use capacity, but the result only lists instances. */
function* play(
  state: ClusterState,
  cells: readonly AuctionCell[],
  work: readonly Work[],
  from: ReadonlyMap<string, CellId>,
): Generator<void, Played> {
  yield;
  const result = yield* auctionSteps(cells, work, settledOptions(state));
  yield;

  const moves = result.placements.flatMap(({ work: item, cellId }): PlannedMove[] => {
    if (item.kind === 'task') return [];
    const origin = from.get(workKey(item));
    const move = { guid: item.guid, index: item.index, to: cellId };
    return [origin === undefined ? move : { ...move, from: origin }];
  });
  const unplaced = result.unplaced.flatMap(({ work: item, refusal }): PlannedRefusal[] =>
    item.kind === 'task' ? [] : [{ guid: item.guid, index: item.index, refusal }],
  );
  const displaced = result.evictions.map(({ guid, index, cellId }) => ({ guid, index, from: cellId }));
  yield;
  return { moves: moves.sort(byName), unplaced: unplaced.sort(byName), displaced: displaced.sort(byName) };
}

function* origins(
  instances: readonly { readonly work: LrpWork; readonly from: CellId }[],
): Generator<void, Map<string, CellId>> {
  return new Map(yield* mapSteps(instances, ({ work, from }) => [workKey(work), from] as const));
}

type Named = { readonly guid: ProcessGuid; readonly index: number };

const byName = (a: Named, b: Named): number =>
  a.guid === b.guid ? a.index - b.index : a.guid < b.guid ? -1 : 1;

/** An offline cell can also be drained, in which case nothing moves. */
function drainableCells(state: ClusterState, cellIds: readonly CellId[]): Set<CellId> {
  const isAway = (cellId: CellId): boolean =>
    !state.cells.has(cellId) && (state.claimsByCell.has(cellId) || state.cellSpecs.has(cellId));
  return presentCells(
    state,
    cellIds.filter((cellId) => !isAway(cellId)),
  );
}

function presentCells(state: ClusterState, cellIds: readonly CellId[]): Set<CellId> {
  for (const cellId of cellIds) {
    if (state.cells.has(cellId)) continue;
    throw new SkepError('ResourceNotFound', `host "${cellId}" not found`, {
      field: 'cells',
      hint: "list the hosts with 'skep hosts'",
    });
  }
  return new Set(cellIds);
}

function cellsOfZone(state: ClusterState, zone: string): Set<CellId> {
  const present = [...state.cells.values()].map(({ value }) => value);
  const inZone = present.filter((cell) => cell.zone === zone);
  if (inZone.length > 0) return new Set(inZone.map(({ cellId }) => cellId));
  const zones = [...new Set(present.map((cell) => cell.zone))].sort();
  throw new SkepError('ResourceNotFound', `no hosts found in zone "${zone}"`, {
    field: 'zone',
    hint: zones.length === 0 ? 'no hosts are online' : `available zones: ${zones.join(', ')}`,
  });
}
