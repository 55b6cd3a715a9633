/**
 * Decides which cells probe each other, and which reports servers trust. Each cell probes three others, so the load per
 * host is the same with 100 hosts as with four.
 */
import type { CellId } from '../../model/ids.ts';

const askedCount = 3;
/** A single report may be caused by the reporter's own network. */
const enoughVoices = 2;

/** The next cells in name order, wrapping around. */
export function neighboursOf(self: CellId, cells: Iterable<CellId>): CellId[] {
  const others = [...cells].filter((cell) => cell !== self).sort();
  const start = Math.max(
    0,
    others.findIndex((cell) => cell > self),
  );
  return [...others.slice(start), ...others.slice(0, start)].slice(0, askedCount);
}

/**
 * Returns the cells reported as unresponsive by two neighbours, or by all that can report. If that is more than half
 * the cells, the fault is elsewhere and none is returned.
 * @param said the unresponsive neighbours of each reporting cell
 */
export function silentCells(
  cells: readonly CellId[],
  said: ReadonlyMap<CellId, ReadonlySet<CellId>>,
): ReadonlySet<CellId> {
  const accused = new Set([...said.values()].flatMap((some) => [...some]));
  if (accused.size === 0) return accused;
  const sorted = [...cells].sort();
  const places = new Map(sorted.map((cell, place) => [cell, place]));
  let silent: ReadonlySet<CellId> = new Set();
  for (;;) {
    const isSilent = (cell: CellId): boolean => {
      const place = places.get(cell);
      if (place === undefined) return false;
      // A host that has just died still looks connected, but cannot report.
      const able = askersOf(sorted, place).filter((one) => said.has(one) && !silent.has(one));
      const voices = able.filter((one) => said.get(one)?.has(cell) === true).length;
      return voices > 0 && voices >= Math.min(enoughVoices, able.length);
    };
    const more = [...accused].filter((cell) => silent.has(cell) || isSilent(cell));
    if (more.length === silent.size) break;
    silent = new Set(more);
  }
  return silent.size > cells.length / 2 ? new Set() : silent;
}

/** The cells that have this one among their neighbours. */
function askersOf(sorted: readonly CellId[], place: number): CellId[] {
  const count = Math.min(askedCount, sorted.length - 1);
  return Array.from({ length: count }, (_, step) => sorted.at(place - step - 1)).flatMap((one) => one ?? []);
}
