/** Measures how unevenly cells are loaded, as defined in rebalance.ts. Evaluating a move takes constant time. */
import type { AuctionCell, LrpWork } from '../../model/auction.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';

/** The effect of a move. Negative is better, except for `gap`. */
export interface Gain {
  readonly unevenness: number;
  /** Change in pairs of instances of the LRP that share a cell or a zone. */
  readonly pairs: number;
  /** How much emptier the target is now than the source would be, as a fraction of capacity. */
  readonly gap: number;
}

export interface Balance {
  unevenness(): number;
  gain(work: LrpWork, from: CellId, to: CellId): Gain;
  move(work: LrpWork, from: CellId, to: CellId): void;
  /** Usable cells, the fullest first. */
  fullest(): CellId[];
  /** LRPs whose instances share cells or zones more than necessary. */
  stacked(): ProcessGuid[];
  /** Usable cells with the LRP. Those in its fullest zone come first, then those with most instances. */
  deepest(guid: ProcessGuid): CellId[];
}

interface Load {
  readonly zone: string;
  readonly capacityMb: number;
  /** Memory overhead of each container. */
  readonly overheadMb: number;
  usedMb: number;
}

/** The instance counts of one LRP, per cell and per zone. */
interface Layers {
  readonly onCell: Map<CellId, number>;
  readonly inZone: Map<string, number>;
  count: number;
}

export function createBalance(cells: readonly AuctionCell[]): Balance {
  return new Measure(cells.filter((cell) => cell.unusable === undefined));
}

const pairsOf = (count: number): number => (count * (count - 1)) / 2;

/** The pairs that remain even when `count` instances are spread evenly over `places`. */
function leastPairs(count: number, places: number): number {
  const each = Math.floor(count / places);
  const rest = count % places;
  return rest * pairsOf(each + 1) + (places - rest) * pairsOf(each);
}

class Measure implements Balance {
  readonly #loads = new Map<CellId, Load>();
  readonly #layers = new Map<ProcessGuid, Layers>();
  readonly #zones = new Set<string>();
  #instances = 0;
  /** Sums over the used fractions of all cells. */
  #sum = 0;
  #squares = 0;
  /** The number of co-located instance pairs beyond what an even spread would have. */
  #excess = 0;

  constructor(cells: readonly AuctionCell[]) {
    for (const { cellId, zone, capacity, used, instancesByProcess, overheadMemoryMb = 0 } of cells) {
      const capacityMb = Math.max(1, capacity.memoryMb);
      const load = { zone, capacityMb, overheadMb: overheadMemoryMb, usedMb: used.memoryMb };
      this.#loads.set(cellId, load);
      this.#zones.add(zone);
      this.#sum += fraction(load);
      this.#squares += fraction(load) ** 2;
      for (const [guid, count] of instancesByProcess) this.#lay(guid, cellId, zone, count);
    }
    for (const layers of this.#layers.values()) this.#excess += this.#excessOf(layers);
  }

  #lay(guid: ProcessGuid, cellId: CellId, zone: string, count: number): void {
    const layers = this.#layers.get(guid) ?? { onCell: new Map(), inZone: new Map(), count: 0 };
    this.#layers.set(guid, layers);
    layers.onCell.set(cellId, count);
    layers.inZone.set(zone, (layers.inZone.get(zone) ?? 0) + count);
    layers.count += count;
    this.#instances += count;
  }

  #excessOf({ onCell, inZone, count }: Layers): number {
    let pairs = 0;
    for (const here of onCell.values()) pairs += pairsOf(here);
    for (const here of inZone.values()) pairs += pairsOf(here);
    return pairs - leastPairs(count, this.#loads.size) - leastPairs(count, this.#zones.size);
  }

  unevenness(): number {
    return this.#unevenness(this.#sum, this.#squares, this.#excess);
  }

  #unevenness(sum: number, squares: number, excess: number): number {
    const size = Math.max(1, this.#loads.size);
    const mean = sum / size;
    const deviation = Math.sqrt(Math.max(0, squares / size - mean * mean));
    const memory = mean === 0 ? 0 : deviation / mean;
    return memory + excess / Math.max(1, this.#instances);
  }

  gain(work: LrpWork, from: CellId, to: CellId): Gain {
    const source = this.#load(from);
    const target = this.#load(to);
    const memoryMb = work.resources.memoryMb;
    const sourceAfter = fraction(source, -(memoryMb + source.overheadMb));
    const targetAfter = fraction(target, memoryMb + target.overheadMb);
    const sum = this.#sum - fraction(source) - fraction(target) + sourceAfter + targetAfter;
    const squares =
      this.#squares - fraction(source) ** 2 - fraction(target) ** 2 + sourceAfter ** 2 + targetAfter ** 2;
    const pairs = this.#pairsGained(work.guid, from, to);
    const unevenness = this.#unevenness(sum, squares, this.#excess + pairs) - this.unevenness();
    return { unevenness, pairs, gap: sourceAfter - fraction(target) };
  }

  #pairsGained(guid: ProcessGuid, from: CellId, to: CellId): number {
    const { onCell, inZone } = this.#layers.get(guid) as Layers;
    const onCells = (onCell.get(to) ?? 0) - ((onCell.get(from) ?? 0) - 1);
    const [fromZone, toZone] = [this.#load(from).zone, this.#load(to).zone];
    if (fromZone === toZone) return onCells;
    const inZones = (inZone.get(toZone) ?? 0) - ((inZone.get(fromZone) ?? 0) - 1);
    // A better spread over cells never justifies a worse spread over zones.
    return inZones > 0 ? Infinity : onCells + inZones;
  }

  move(work: LrpWork, from: CellId, to: CellId): void {
    this.#excess += this.#pairsGained(work.guid, from, to);
    const { onCell, inZone } = this.#layers.get(work.guid) as Layers;
    for (const [cellId, step] of [
      [from, -1],
      [to, 1],
    ] as const) {
      const load = this.#load(cellId);
      this.#sum -= fraction(load);
      this.#squares -= fraction(load) ** 2;
      load.usedMb += step * (work.resources.memoryMb + load.overheadMb);
      this.#sum += fraction(load);
      this.#squares += fraction(load) ** 2;
      onCell.set(cellId, (onCell.get(cellId) ?? 0) + step);
      inZone.set(load.zone, (inZone.get(load.zone) ?? 0) + step);
    }
  }

  fullest(): CellId[] {
    return [...this.#loads]
      .sort(([idA, a], [idB, b]) => fraction(b) - fraction(a) || (idA < idB ? -1 : 1))
      .map(([cellId]) => cellId);
  }

  stacked(): ProcessGuid[] {
    const guids = [...this.#layers].filter(([, layers]) => this.#excessOf(layers) > 0);
    return guids.map(([guid]) => guid).sort();
  }

  deepest(guid: ProcessGuid): CellId[] {
    const { onCell, inZone } = this.#layers.get(guid) as Layers;
    const zoneOf = (cellId: CellId): number => inZone.get(this.#load(cellId).zone) ?? 0;
    return [...onCell]
      .filter(([, count]) => count > 0)
      .sort(([a, countA], [b, countB]) => zoneOf(b) - zoneOf(a) || countB - countA || (a < b ? -1 : 1))
      .map(([cellId]) => cellId);
  }

  #load(cellId: CellId): Load {
    return this.#loads.get(cellId) as Load;
  }
}

function fraction({ usedMb, capacityMb }: Load, addedMb = 0): number {
  return (usedMb + addedMb) / capacityMb;
}
