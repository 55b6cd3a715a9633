/** Benchmark results, plus the derived ratios of medians and a description of the machine. */
import { cpus, totalmem } from 'node:os';

export type Measurements = Readonly<Record<string, number>>;

export interface Measured {
  readonly ours: Measurements;
  readonly peers: Readonly<Record<string, Measurements>>;
  readonly samples: number;
}

export interface BenchReport extends Measured {
  readonly bench: string;
  /** A value above 1 means that Skep is better. */
  readonly ratio: Readonly<Record<string, number>>;
  readonly machine: string;
}

export interface BenchOptions {
  readonly quick: boolean;
  /** A checkout of another release to compare with, if the benchmark supports that. */
  readonly beside?: string | undefined;
  /** Run only this one of the benchmark's `cases`. */
  readonly only?: string | undefined;
  say(line: string): void;
}

/** The figure to compare with the baselines, and which direction is better. */
export interface RatioOf {
  readonly figure: string;
  readonly better: 'more' | 'less';
}

export interface BenchModule {
  readonly ratioOf: RatioOf;
  /** Whether the benchmark supports `beside`. */
  readonly takesCheckout?: true;
  /** The parts that `--case` can choose. */
  readonly cases?: readonly string[];
  measure(options: BenchOptions): Promise<Measured>;
}

export function ratiosOf(measured: Measured, by: RatioOf): Record<string, number> {
  const ours = measured.ours[by.figure];
  const ratios: Record<string, number> = {};
  for (const [peer, figures] of Object.entries(measured.peers)) {
    const theirs = figures[by.figure];
    if (ours === undefined || theirs === undefined) continue;
    ratios[peer] = by.better === 'more' ? ours / theirs : theirs / ours;
  }
  return ratios;
}

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = Math.floor(sorted.length / 2);
  const [low, high] = [sorted[middle - 1] ?? 0, sorted[middle] ?? 0];
  return sorted.length % 2 === 1 ? high : (low + high) / 2;
}

export function machine(): string {
  const [first] = cpus();
  return `${cpus().length} × ${first?.model.trim() ?? 'unknown'}, ${Math.round(totalmem() / 2 ** 30)} GiB, node ${process.version}`;
}
