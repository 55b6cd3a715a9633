/**
 * Determines which single cell or zone the cluster could lose and still run everything. Each loss is simulated with the
 * real auction, in short steps. State changes in between are picked up by the next round.
 */

import { appendTo } from '../../../base/core/collections.ts';
import type { Refusal } from '../../../model/actual-lrp.ts';
import type { AuctionCell, LrpWork, Work } from '../../../model/auction.ts';
import { wantedInstances } from '../../../model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../../../model/ids.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { auctionSteps } from '../auction/auction.ts';
import { afterLoss } from '../volumes/storage.ts';
import { settledOptions, withoutPreemption } from './plan-cells.ts';
import { displacedBy, withoutRehearsals } from './plan-work.ts';
import { DisplacedSum, plainOutcome } from './survive-plain.ts';

/** A loss that would leave some instances unplaced. */
export interface Loss {
  /** The cell or the zone. */
  readonly name: string;
  /** Number of instances that could not be placed. */
  readonly unplaced: number;
  /** The resource that would run short, such as `memory`. */
  readonly reason: string;
  /**
   * A sample of the LRPs that would go down completely. `stopCount` is the total. Unset if there are none, and for
   * zones.
   */
  readonly stops?: string[];
  readonly stopCount?: number;
}

export interface Survival {
  /** The state's revision when the analysis began. */
  readonly revision: number;
  readonly cellCount: number;
  readonly zoneCount: number;
  /** Whether the cluster survives losing any one cell. False with fewer than two cells. */
  readonly cell: boolean;
  /** Cells whose loss would leave instances unplaced, worst first. */
  readonly worstCells: Loss[];
  /** Whether the cluster survives losing any one zone. False with fewer than two zones. */
  readonly zone: boolean;
  readonly worstZones: Loss[];
}

/** Read again for each simulated loss. */
export interface SurvivalInput {
  readonly state: ClusterState;
  /** The cells are up to date when all steps have run. */
  cells(): Generator<void, readonly AuctionCell[]>;
}

/** The steps are shorter than those of the brain, so that they do not delay other work. */
const workPerStep = 100;
const shownMax = 10;
const stopsShownMax = 3;

/** Yields after each simple loss or each part of an auction. */
export function* survivalSteps(input: SurvivalInput): Generator<void, Survival> {
  const { state } = input;
  const { revision } = state;
  const cellsOfZone = new Map<string, CellId[]>();
  for (const { value } of state.cells.values()) appendTo(cellsOfZone, value.zone, value.cellId);

  const cellIds = [...cellsOfZone.values()].flat();
  const lostCells: Loss[] = [];
  for (const cellId of cellIds) {
    const loss = yield* playLoss(input, cellId, [cellId]);
    if (loss !== undefined) lostCells.push(loss);
  }

  const worstCells: Loss[] = [];
  for (const loss of worst(lostCells)) worstCells.push({ ...loss, ...(yield* playStops(input, loss.name)) });
  const lostZones: Loss[] = [];
  for (const [zone, inZone] of cellsOfZone) {
    const loss = yield* playLoss(input, zone, inZone);
    if (loss !== undefined) lostZones.push(loss);
  }

  return {
    revision,
    cellCount: cellIds.length,
    zoneCount: cellsOfZone.size,
    cell: cellIds.length > 1 && lostCells.length === 0,
    worstCells,
    zone: cellsOfZone.size > 1 && lostZones.length === 0,
    worstZones: worst(lostZones),
  };
}

function worst(losses: readonly Loss[]): Loss[] {
  const ranked = losses.toSorted((a, b) => b.unplaced - a.unplaced || (a.name < b.name ? -1 : 1));
  return ranked.slice(0, shownMax);
}

/** Returns undefined if everything could be placed. */
function* playLoss(
  input: SurvivalInput,
  name: string,
  cellIds: readonly CellId[],
): Generator<void, Loss | undefined> {
  const lost = new Set(cellIds);
  const all = yield* input.cells();
  const cells = all.filter((cell) => !lost.has(cell.cellId)).map(withoutPreemption);
  const displaced = new DisplacedSum();
  for (const cellId of cellIds) {
    displaced.add(displacedWork(input.state, cellId));
    yield;
  }

  const plain = plainOutcome(cells, displaced);
  if (plain !== undefined) return plain.unplaced === 0 ? undefined : { name, ...plain };
  const work: Work[] = [];
  for (const cellId of cellIds) {
    for (const item of displacedWork(input.state, cellId)) work.push(item);
    yield;
  }

  const { unplaced, reasons } = yield* playAuction(input.state, cells, work);
  const count = [...unplaced.values()].reduce((sum, each) => sum + each, 0);
  return count === 0 ? undefined : { name, unplaced: count, reason: fewOf([...reasons].sort()) };
}

/** Returns the LRPs that would go down completely with the cell. */
function* playStops(input: SurvivalInput, name: string): Generator<void, Pick<Loss, 'stops' | 'stopCount'>> {
  const { state } = input;
  const cells = (yield* input.cells()).filter(({ cellId }) => cellId !== name).map(withoutPreemption);
  const { unplaced } = yield* playAuction(state, cells, displacedWork(state, name as CellId));
  const stops = [...unplaced].flatMap(([guid, count]) => {
    const lrp = state.desired.get(guid)?.value;
    return lrp !== undefined && count >= wantedInstances(lrp) ? [guid] : [];
  });
  return stops.length === 0 ? {} : { stops: stops.sort().slice(0, stopsShownMax), stopCount: stops.length };
}

interface Outcome {
  /** Unplaced instance counts by LRP. */
  readonly unplaced: ReadonlyMap<ProcessGuid, number>;
  readonly reasons: ReadonlySet<string>;
}

function displacedWork(state: ClusterState, cellId: CellId): Work[] {
  const { instances, pendingTasks } = displacedBy(state, [cellId]);
  return [...withoutRehearsals(state, instances).map(({ work }) => afterLoss(state, work)), ...pendingTasks];
}

function* playAuction(
  state: ClusterState,
  cells: readonly AuctionCell[],
  work: readonly Work[],
): Generator<void, Outcome> {
  const isSingle = (guid: ProcessGuid): boolean => hasOneRecord(state, guid);
  const result = yield* auctionSteps(cells, work, { ...settledOptions(state), isSingle }, workPerStep);
  const unplaced = new Map<ProcessGuid, number>();
  const reasons = new Set<string>();
  for (const { work: item, refusal } of result.unplaced) {
    if (!isInstance(item)) continue;
    unplaced.set(item.guid, (unplaced.get(item.guid) ?? 0) + 1);
    reasons.add(shortText(refusal));
  }
  yield;
  return { unplaced, reasons };
}

function hasOneRecord({ actual }: ClusterState, guid: ProcessGuid): boolean {
  const indexes = actual.get(guid);
  const [only] = indexes?.size === 1 ? indexes.values() : [];
  return only !== undefined && (only.suspect ?? only.evacuating) === undefined;
}

const isInstance = (work: Work): work is LrpWork => work.kind === 'lrp';

/** Shortens the reason, for example to `memory` if that is all that the cells lack. */
function shortText({ message, cause }: Refusal): string {
  const { code, lacking = [], wanted = [], cellId, said } = cause ?? {};
  // The loss is only simulated, so do not describe the cell as down.
  if (code === 'volume-home' && said === 'is away') return `volume ${wanted.join(', ')} is on host ${cellId}`;
  return code === 'no-room' && lacking.length > 0 ? lacking.join(', ') : message;
}

function fewOf(short: readonly string[]): string {
  return short.length <= 2 ? short.join('; ') : `${short.slice(0, 2).join('; ')}; …`;
}
