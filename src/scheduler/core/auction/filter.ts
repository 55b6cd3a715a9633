/** What a filter of the auction is, and what it sees of a cell. */
import type { AuctionCell, Work } from '../../../model/auction.ts';
import type { CellId, ProcessGuid } from '../../../model/ids.ts';
import type { RefusalCause } from '../../../model/refusal-cause.ts';
import { type Resources } from '../../../model/resources.ts';

/** A cell as it is now in the auction, with what was placed there. */
export interface Seat {
  readonly cell: AuctionCell;
  /** What this auction has left. Only for a cell with reserved capacity. */
  free?(): Resources;
  /** How many instances of the LRP are here. 0 for LRPs that neither the work nor its rules name. */
  instancesOf(guid: ProcessGuid): number;
  isPortTaken(port: number): boolean;
  devicesTaken(name: string): number;
  /** Whether something here must not share a cell with the LRP. */
  repels(guid: ProcessGuid): boolean;
  /** The home that this auction has chosen for the volume with this key. It may be another cell. */
  homeOfNew(key: string): CellId | undefined;
}

/** What a cell lacks, and what to do about it. */
export interface Lack {
  readonly lacks: string;
  readonly change: string;
}

export interface Filter {
  /** The name under which refusals count it. */
  readonly name: string;
  /** How hard it is to make a cell pass, to find the nearest one. Absent: 1. */
  effort?(seat: Seat, work: Work): number;
  /** Whether the work has this rule. If not, every cell passes. */
  applies(work: Work): boolean;
  passes(seat: Seat, work: Work): boolean;
  /** Why no cell passes. `homeState`: why the home of a sticky instance cannot take it. */
  cause(work: Work, homeState: string): RefusalCause;
  /** For a cell that does not pass. */
  lack(seat: Seat, work: Work): Lack;
}
