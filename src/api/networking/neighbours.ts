/**
 * Who asks whom whether its host still answers, and whom servers believe. Each cell asks three others. So a cluster of
 * 100 hosts asks as little of each as one of four.
 */
import type { CellId } from '../../model/ids.ts';

const askedCount = 3;
/** One cell alone may have a broken cable. */
const enoughVoices = 2;

/** The next cells by name. After the last one comes the first. */
export function neighboursOf(self: CellId, cells: Iterable<CellId>): CellId[] {
  const others = [...cells].filter((cell) => cell !== self).sort();
  const start = Math.max(
    0,
    others.findIndex((cell) => cell > self),
  );
  return [...others.slice(start), ...others.slice(0, start)].slice(0, askedCount);
}

/**
 * The cells whose hosts do not answer: two neighbours say so, or all that can. When that would be more than half, the
 * fault is elsewhere, and no cell counts as silent.
 *
 * @param said for each cell that speaks: which neighbours do not answer it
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
      // The connection of a host that has just died looks alive, but such a cell can say nothing.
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
