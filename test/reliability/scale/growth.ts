/** Decides whether a gauge kept growing during a soak test. */

export type Sample = Readonly<Record<string, number>>;

export interface Growth {
  readonly before: number;
  readonly after: number;
  /** The highest value of `after` that still counts as flat. */
  readonly limit: number;
}

const median = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? 0;

/** The first half is warm-up. Compares the medians of the last two quarters, which ignores spikes. */
export function growthOf(samples: readonly Sample[], gauge: string): Growth {
  const values = samples.map((sample) => sample[gauge] ?? 0);
  // Rounds alternate between two kinds of failover, so each quarter needs an even number of them.
  const quarter = 2 * Math.max(1, Math.floor(values.length / 8));
  const before = median(values.slice(-2 * quarter, -quarter));

  const noise = /(KiB|bytes)$/.test(gauge) ? 256 : 3;
  return { before, after: median(values.slice(-quarter)), limit: Math.ceil(before * 1.05) + noise };
}
