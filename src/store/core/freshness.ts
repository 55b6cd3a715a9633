/**
 * Bounds a replica's staleness. A quorum read reflects every change committed before it began, and so does a replica
 * that has reached its revision. A watch alone proves nothing, because it can stay open while its member receives no
 * changes.
 */

/** A copy that may be older than this is stale. */
export const freshMs = 1_000;

export interface QuorumRead {
  readonly begunAtMs: number;
  readonly revision: number;
}

export class Freshness {
  #currentAtMs = Number.NEGATIVE_INFINITY;
  /** Reads with a newer revision than the copy, oldest first. */
  #ahead: readonly QuorumRead[] = [];

  /** Whether the copy was complete at some moment of the last second. */
  isCurrent(nowMs: number): boolean {
    return nowMs - this.#currentAtMs <= freshMs;
  }

  /** Whether the store has changes that the copy does not show yet. */
  get isBehind(): boolean {
    return this.#ahead.length > 0;
  }

  /** Returns true when the copy is known to be newer than before. */
  answered(read: QuorumRead, copyRevision: number): boolean {
    // Drop old reads, which prove nothing and would pile up if the replica stalled for days.
    const useful = this.#ahead.filter(({ begunAtMs }) => read.begunAtMs - begunAtMs <= freshMs);
    this.#ahead = [...useful, read];
    return this.reached(copyRevision);
  }

  /** Call this when the copy has reached a revision. Returns true when it is known to be newer than before. */
  reached(copyRevision: number): boolean {
    if (this.#ahead.length === 0) return false;
    const before = this.#currentAtMs;
    for (const { begunAtMs, revision } of this.#ahead) {
      if (revision <= copyRevision) this.#currentAtMs = Math.max(this.#currentAtMs, begunAtMs);
    }
    this.#ahead = this.#ahead.filter(({ revision }) => revision > copyRevision);
    return this.#currentAtMs > before;
  }
}
