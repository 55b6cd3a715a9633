/** Types for auction filters and their view of a cell. */
import type { AuctionCell, Work } from '../../../model/auction.ts';
import type { CellId, ProcessGuid } from '../../../model/ids.ts';
import type { RefusalCause } from '../../../model/refusal-cause.ts';
import { type Resources } from '../../../model/resources.ts';

/** A cell's current state in the auction, including the placements so far. */
export interface Seat {
  readonly cell: AuctionCell;
  /** Capacity still free in this auction. Only provided for cells with reserved capacity. */
  free?(): Resources;
  /** Counts the LRP's instances here. Returns 0 for LRPs that no workload or rule in the auction refers to. */
  instancesOf(guid: ProcessGuid): number;
  isPortTaken(port: number): boolean;
  devicesTaken(name: string): number;
  /** Whether an instance here excludes the LRP through `notWith`. */
  repels(guid: ProcessGuid): boolean;
  /** The home that this auction has chosen for the volume with this key. It may be another cell. */
  homeOfNew(key: string): CellId | undefined;
}

/** An unmet requirement and its fix. */
export interface Lack {
  readonly lacks: string;
  readonly change: string;
}

export interface Filter {
  /** The filter's key in a refusal's `counts`. */
  readonly name: string;
  /** How hard it is to make a cell pass, used to find the nearest one. Defaults to 1. */
  effort?(seat: Seat, work: Work): number;
  /** Whether the work has this rule. If not, every cell passes. */
  applies(work: Work): boolean;
  passes(seat: Seat, work: Work): boolean;
  /** Why no cell passes. `homeState`: why the home of a sticky instance cannot take it. */
  cause(work: Work, homeState: string): RefusalCause;
  /** Describes what a failing cell lacks. */
  lack(seat: Seat, work: Work): Lack;
}
