/**
 * Evaluates a cell or zone loss from free capacity alone, which is enough in most cases. survive.ts simulates the rest
 * with an auction.
 */
import type { AuctionCell, Work } from '../../../model/auction.ts';
import { type ResourceName, type Resources, resourceNames, resourceWords } from '../../../model/resources.ts';

/** Totals for the workloads that would need rescheduling. */
export class DisplacedSum {
  count = 0;
  tasks = 0;
  /** Whether all of them are free of placement rules. */
  isPlain = true;
  /** For each resource, the largest and the smallest need among them. */
  largest: Resources = { memoryMb: 0, diskMb: 0, containers: 0 };
  smallest: Resources = { memoryMb: Infinity, diskMb: Infinity, containers: Infinity };

  add(work: readonly Work[]): void {
    for (const item of work) {
      this.count += 1;
      if (item.kind === 'task') this.tasks += 1;
      this.isPlain &&= isPlain(item);
      this.largest = eachOf(this.largest, item.resources, Math.max);
      this.smallest = eachOf(this.smallest, item.resources, Math.min);
    }
  }

  get areEqual(): boolean {
    return resourceNames.every((name) => this.largest[name] === this.smallest[name]);
  }
}

function eachOf(a: Resources, b: Resources, pick: (x: number, y: number) => number): Resources {
  return {
    memoryMb: pick(a.memoryMb, b.memoryMb),
    diskMb: pick(a.diskMb, b.diskMb),
    containers: pick(a.containers, b.containers),
  };
}

/**
 * Returns how many instances could not be placed and what they lack, or undefined if an auction is needed.
 *
 * Workloads without rules are only rejected when every cell is too full. So all fit if there is capacity for that many
 * of the largest, and none fit if the smallest does not. If all are equal, the count is exact.
 */
export function plainOutcome(
  cells: readonly AuctionCell[],
  displaced: DisplacedSum,
): { readonly unplaced: number; readonly reason: string } | undefined {
  const { count, tasks, largest, smallest } = displaced;
  if (count === 0) return { unplaced: 0, reason: '' };
  if (
    !displaced.isPlain ||
    cells.some(({ repels, rootless, reserved }) => (repels?.size ?? 0) > 0 || (rootless ?? reserved))
  )
    return undefined;

  const open = cells.filter((cell) => cell.unusable === undefined && cell.requiredTags.length === 0);
  const room = roomIn(open, largest);
  if (room >= count) return { unplaced: 0, reason: '' };
  if (displaced.areEqual && tasks === 0) return { unplaced: count - room, reason: lackIn(open, largest) };

  return roomIn(open, smallest) === 0
    ? { unplaced: count - tasks, reason: lackIn(open, smallest) }
    : undefined;
}

const roomIn = (cells: readonly AuctionCell[], need: Resources): number =>
  cells.reduce((sum, cell) => sum + roomOn(cell, need), 0);

/** Returns how many containers of this size fit on a cell. */
function roomOn(cell: AuctionCell, need: Resources): number {
  return Math.max(0, Math.min(...resourceNames.map((name) => roomFor(cell, need, name))));
}

function roomFor(cell: AuctionCell, need: Resources, name: ResourceName): number {
  const free = cell.capacity[name] - cell.used[name];
  const taken = need[name] + (name === 'memoryMb' ? (cell.overheadMemoryMb ?? 0) : 0);
  if (taken === 0) return free >= 0 ? Infinity : 0;
  return Math.floor(free / taken);
}

/** Describes the resource that every cell lacks once fully packed. */
function lackIn(cells: readonly AuctionCell[], need: Resources): string {
  if (cells.length === 0) return 'no schedulable hosts remain';
  const short = resourceNames.filter((name) =>
    cells.every((cell) => roomFor(cell, need, name) <= roomOn(cell, need)),
  );
  return short.length === 0 ? 'insufficient resources' : short.map((name) => resourceWords[name]).join(', ');
}

function isPlain(work: Work): boolean {
  const { rules } = work;
  if (work.kind === 'lrp' && (work.fixedPorts.length > 0 || work.home !== undefined)) return false;
  return (
    work.needs === undefined &&
    work.storage === undefined &&
    rules.os === undefined &&
    rules.arch === undefined &&
    rules.runtime === undefined &&
    rules.constraints === undefined &&
    rules.sameCellAs === undefined &&
    rules.maxPerCell === undefined &&
    !rules.sticky &&
    rules.tags.length === 0 &&
    rules.volumeDrivers.length === 0 &&
    rules.notWith.length === 0
  );
}
