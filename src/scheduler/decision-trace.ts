/**
 * The decision trace of `skep agent --explain`: one JSON line for each decision of the brain, and one for each pass
 * that decided something. It costs nothing while it is off.
 */
import type { Placement, Unplaced } from '../model/auction.ts';
import { decisionLine, type ExplainLine, placementLine, refusalLines } from './core/auction/explain-lines.ts';
import type { Decision } from './core/decision.ts';
import type { BrainObserver, PassSummary } from './ports.ts';

/** The trace's destination. It never blocks, but drops excess lines and reports how many. */
export interface ExplainSink {
  readonly isOn: boolean;
  /** Writes one line, given without its line break. */
  write(line: string): void;
}

/** How many lines one pass may write. More would slow the brain down. The last line says how many are missing. */
export const linesMax = 5_000;

export class DecisionTrace implements BrainObserver {
  readonly #sink: ExplainSink;
  #lines: ExplainLine[] = [];
  #omitted = 0;
  #refused = 0;

  constructor(sink: ExplainSink) {
    this.#sink = sink;
  }

  get explainMax(): number {
    return this.#sink.isOn ? linesMax - this.#lines.length : 0;
  }

  decided(decided: readonly Decision[], committed: readonly Decision[]): void {
    if (!this.#sink.isOn) return;
    const written = new Set(committed);
    this.#add(decided, (decision) => decisionLine(decision, written.has(decision)));
  }

  placed(placements: readonly Placement[]): void {
    if (this.#sink.isOn) this.#add(placements, placementLine);
  }

  refused(unplaced: readonly Unplaced[]): void {
    if (!this.#sink.isOn) return;
    this.#refused += unplaced.length;
    this.#add(refusalLines(unplaced), (line) => line);
  }

  /** A pass that did nothing writes nothing, so an idle cluster has an empty trace. */
  passed(summary: PassSummary): void {
    const isQuiet = this.#lines.length === 0 && summary.conflicts === 0 && summary.outcome === 'done';
    if (this.#sink.isOn && !isQuiet) {
      const { at, raftTerm, number } = summary;
      const stamp = { at: new Date(at).toISOString(), term: raftTerm, pass: number };
      for (const line of this.#lines) this.#write(stamp, line);
      const { outcome, sweep, full, looked, durationMs, decisions, conflicts, placed, waiting, cells } =
        summary;
      const size = { full, looked, cells, decisions, conflicts, placed, refused: this.#refused, waiting };
      const omitted = this.#omitted === 0 ? {} : { omitted: this.#omitted };
      this.#write(stamp, { kind: 'pass', outcome, sweep, durationMs, ...size, ...omitted });
    }

    this.#lines = [];
    this.#omitted = 0;
    this.#refused = 0;
  }

  #add<T>(items: readonly T[], lineOf: (item: T) => ExplainLine): void {
    const room = linesMax - this.#lines.length;
    for (const item of items.slice(0, room)) this.#lines.push(lineOf(item));
    this.#omitted += Math.max(0, items.length - room);
  }

  #write(stamp: Readonly<Record<string, unknown>>, line: ExplainLine): void {
    this.#sink.write(JSON.stringify({ ...stamp, ...line }));
  }
}
