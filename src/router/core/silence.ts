/**
 * Counts which neighbours leave questions unanswered. It counts and does not measure time, so a pause of this process
 * accuses nobody.
 */
import type { ListedCell } from '../../api/networking/service-list.ts';
import type { CellId } from '../../model/ids.ts';

/** So many questions since the last answer mean that the host has no power. */
const enough = 4;

interface Count {
  unanswered: number;
  /** It answered once. A host whose rules are off may have a firewall that drops every question. */
  hasAnswered: boolean;
}

export class Silence {
  readonly #counts = new Map<CellId, Count>();

  /** These are the neighbours from now on. */
  watch(neighbours: readonly CellId[]): void {
    for (const cell of this.#counts.keys()) if (!neighbours.includes(cell)) this.#counts.delete(cell);
    for (const cell of neighbours) {
      if (!this.#counts.has(cell)) this.#counts.set(cell, { unanswered: 0, hasAnswered: false });
    }
  }

  asked(cell: CellId): void {
    const count = this.#counts.get(cell);
    if (count !== undefined) count.unanswered += 1;
  }

  answered(cell: CellId): void {
    const count = this.#counts.get(cell);
    if (count !== undefined) Object.assign(count, { unanswered: 0, hasAnswered: true });
  }

  /** This host could not ask, which says nothing about the neighbour. */
  notAsked(cell: CellId): void {
    const count = this.#counts.get(cell);
    if (count !== undefined) count.unanswered = Math.max(0, count.unanswered - 1);
  }

  /** Neighbours that do not answer. One whose agent is lost needs not have answered before. */
  unanswered(cells: ReadonlyMap<CellId, ListedCell>): CellId[] {
    return [...this.#counts].flatMap(([cell, { unanswered, hasAnswered }]) =>
      unanswered >= enough && (hasAnswered || cells.get(cell)?.lost === true) ? [cell] : [],
    );
  }

  /** Those of them that this host believes to be gone. When most do not answer, it may be cut off itself. */
  believed(unanswered: readonly CellId[]): readonly CellId[] {
    return unanswered.length > (this.#counts.size + 1) / 2 ? [] : unanswered;
  }
}
