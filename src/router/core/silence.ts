/**
 * Counts unanswered probes per neighbour. Counting rather than timing means that a pause in this process cannot mark a
 * host as down.
 */
import type { ListedCell } from '../../api/networking/service-list.ts';
import type { CellId } from '../../model/ids.ts';

/** A host is considered down after this many consecutive unanswered probes. */
const enough = 4;

interface Count {
  unanswered: number;
  /** True once the host has responded. Without Skep's rules, a healthy host's firewall may drop every probe. */
  hasAnswered: boolean;
}

export class Silence {
  readonly #counts = new Map<CellId, Count>();

  /** Replaces the set of monitored neighbours. */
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

  /** Discounts a probe that this host failed to send. */
  notAsked(cell: CellId): void {
    const count = this.#counts.get(cell);
    if (count !== undefined) count.unanswered = Math.max(0, count.unanswered - 1);
  }

  /** Returns unresponsive neighbours that either responded before or whose agent is lost. */
  unanswered(cells: ReadonlyMap<CellId, ListedCell>): CellId[] {
    return [...this.#counts].flatMap(([cell, { unanswered, hasAnswered }]) =>
      unanswered >= enough && (hasAnswered || cells.get(cell)?.lost === true) ? [cell] : [],
    );
  }

  /**
   * Returns the neighbours to treat as down. Empty if most are unresponsive, since this host may be the one cut off.
   */
  believed(unanswered: readonly CellId[]): readonly CellId[] {
    return unanswered.length > (this.#counts.size + 1) / 2 ? [] : unanswered;
  }
}
