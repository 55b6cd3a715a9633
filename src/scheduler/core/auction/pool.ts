/**
 * An auction's usable cells in columnar form: free resources, score inputs and placements. The auction reserves
 * capacity here, so no cell is overcommitted.
 */
import type { AuctionCell } from '../../../model/auction.ts';
import type { CellId } from '../../../model/ids.ts';
import { type Resources, subtractResources } from '../../../model/resources.ts';
import type { Seat } from './filter.ts';
import { fill, fillPerUnit } from './scoring.ts';

export interface Pool {
  readonly size: number;
  /** Sorted by name. Ties go to the lowest position. */
  readonly cellIds: readonly CellId[];
  readonly cells: readonly AuctionCell[];
  /** Live views of the same cells, for filters. */
  readonly seats: readonly Seat[];
  /** How many containers may start on one cell at one time. */
  readonly maxStarting: number;
  /** The cell position of each placement, in order. */
  readonly moves: number[];
  /** Memory available to the next container, after subtracting its overhead. */
  readonly freeMemoryMb: Float64Array;
  /** Memory that each container needs on top of its own limit. */
  readonly overheadMemoryMb: Float64Array;
  readonly freeDiskMb: Float64Array;
  readonly freeContainers: Float64Array;
  /** How full the cell is, including this auction's placements. */
  readonly fill: Float64Array;
  readonly capacities: readonly Resources[];
  /** How much one unit of each resource adds to `fill`. */
  readonly units: readonly Resources[];
  readonly starting: Int32Array;
  readonly tasks: Int32Array;
  /** The zone of the cell, as a position in `zones`. */
  readonly zoneOf: Int32Array;
  /** The position of the cell among those of its zone, by name. */
  readonly placeInZone: Int32Array;
  /** The zones with a usable cell, sorted. */
  readonly zones: readonly string[];
}

/** @param seatOf includes this auction's placements on a cell. By default, only existing claims are seen */
export function createPool(
  cells: readonly AuctionCell[],
  maxStarting = Number.POSITIVE_INFINITY,
  seatOf: (cell: AuctionCell, position: number) => Seat = seatOfCell,
): Pool {
  const usable = cells
    .filter((cell) => cell.unusable === undefined)
    .sort((a, b) => (a.cellId < b.cellId ? -1 : a.cellId > b.cellId ? 1 : 0));
  const size = usable.length;
  const zones = [...new Set(usable.map((cell) => cell.zone))].sort();
  const zoneIndex = new Map(zones.map((zone, index) => [zone, index]));
  const zoneSizes = new Int32Array(zones.length);
  const pool: Pool = {
    size,
    cellIds: usable.map((cell) => cell.cellId),
    cells: usable,
    seats: usable.map((cell, position) => {
      const seat = seatOf(cell, position);
      return cell.reserved === undefined ? seat : { ...seat, free: () => freeAt(pool, position) };
    }),
    maxStarting,
    moves: [],
    freeMemoryMb: Float64Array.from(usable, (cell) => freeOn(cell).memoryMb),
    overheadMemoryMb: Float64Array.from(usable, (cell) => cell.overheadMemoryMb ?? 0),
    freeDiskMb: Float64Array.from(usable, (cell) => cell.capacity.diskMb - cell.used.diskMb),
    freeContainers: Float64Array.from(usable, (cell) => cell.capacity.containers - cell.used.containers),
    fill: new Float64Array(size),
    capacities: usable.map((cell) => cell.capacity),
    units: usable.map((cell) => fillPerUnit(cell.capacity)),
    starting: Int32Array.from(usable, (cell) => cell.startingCount),
    tasks: Int32Array.from(usable, (cell) => cell.taskCount),
    zoneOf: Int32Array.from(usable, (cell) => zoneIndex.get(cell.zone) ?? 0),
    placeInZone: new Int32Array(size),
    zones,
  };
  usable.forEach((_, position) => {
    const zone = at(pool.zoneOf, position);
    pool.placeInZone[position] = at(zoneSizes, zone);
    zoneSizes[zone] = at(zoneSizes, zone) + 1;
    pool.fill[position] = fillOf(pool, position);
  });
  return pool;
}

/** Returns the resources available to one more container, after subtracting its overhead. */
export function freeOn({ capacity, used, overheadMemoryMb = 0 }: AuctionCell): Resources {
  const free = subtractResources(capacity, used);
  return overheadMemoryMb === 0 ? free : { ...free, memoryMb: free.memoryMb - overheadMemoryMb };
}

export function freeAt(pool: Pool, position: number): Resources {
  return {
    memoryMb: at(pool.freeMemoryMb, position),
    diskMb: at(pool.freeDiskMb, position),
    containers: at(pool.freeContainers, position),
  };
}

/** Returns a cell's state before this auction has placed anything on it. */
export function seatOfCell(cell: AuctionCell): Seat {
  return {
    cell,
    instancesOf: (guid) => (cell.instancesByProcess.get(guid) ?? 0) + (cell.leavingByProcess?.get(guid) ?? 0),
    isPortTaken: (port) => cell.fixedPorts.has(port),
    devicesTaken: (name) => cell.usedDevices?.get(name) ?? 0,
    repels: (guid) => cell.repels?.has(guid) ?? false,
    homeOfNew: () => undefined,
  };
}

/** Reads a column without a bounds check, because positions always come from the pool. */
export function at(column: Float64Array | Int32Array, position: number): number {
  return column[position] as number;
}

/**
 * How full a cell is, including the next container's overhead. Recomputed from integers, so that equally full cells get
 * identical scores.
 */
function fillOf(pool: Pool, position: number): number {
  const capacity = pool.capacities[position] as Resources;
  return added(pool, position, {
    memoryMb: capacity.memoryMb - at(pool.freeMemoryMb, position),
    diskMb: capacity.diskMb - at(pool.freeDiskMb, position),
    containers: capacity.containers - at(pool.freeContainers, position),
  });
}

/** Returns the score that these resources would add to a cell. */
export function added(pool: Pool, position: number, amount: Resources): number {
  return fill(amount, pool.units[position] as Resources);
}

export function fits(pool: Pool, position: number, need: Resources): boolean {
  return (
    at(pool.freeMemoryMb, position) >= need.memoryMb &&
    at(pool.freeDiskMb, position) >= need.diskMb &&
    at(pool.freeContainers, position) >= need.containers &&
    at(pool.starting, position) < pool.maxStarting
  );
}

/** Reserves the resources, the overhead and one of the cell's start slots. */
export function reserve(pool: Pool, position: number, need: Resources, kind: 'lrp' | 'task'): void {
  const overheadMb = at(pool.overheadMemoryMb, position);
  pool.freeMemoryMb[position] = at(pool.freeMemoryMb, position) - (need.memoryMb + overheadMb);
  pool.freeDiskMb[position] = at(pool.freeDiskMb, position) - need.diskMb;
  pool.freeContainers[position] = at(pool.freeContainers, position) - need.containers;
  pool.fill[position] = fillOf(pool, position);
  pool.starting[position] = at(pool.starting, position) + 1;
  pool.moves.push(position);
  if (kind === 'task') pool.tasks[position] = at(pool.tasks, position) + 1;
}
