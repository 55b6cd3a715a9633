/** The interface for recording the metrics in metric-catalogue.ts. Recording must never affect behaviour. */
import type { metricCatalogue } from './metric-catalogue.ts';

type Catalogue = typeof metricCatalogue;
export type MetricName = keyof Catalogue;
type NamesOf<T extends string> = {
  [N in MetricName]: Catalogue[N]['type'] extends T ? N : never;
}[MetricName];
export type Labels<N extends MetricName> = Readonly<Record<Catalogue[N]['labels'][number], string>>;

export interface Sample<N extends MetricName = MetricName> {
  readonly labels: Labels<N>;
  readonly value: number;
}

/** The value at scrape time, or undefined if there is none. */
export type Reading<N extends MetricName> = number | readonly Sample<N>[] | undefined;

export interface Metrics {
  /** Increments a counter, by 1 by default. */
  count<N extends NamesOf<'counter'>>(name: N, labels: Labels<N>, by?: number): void;
  /** Adds a value to a histogram, in the unit of the metric. */
  observe<N extends NamesOf<'histogram'>>(name: N, labels: Labels<N>, value: number): void;
  /** Registers a callback that supplies the value at scrape time, replacing any previous one. */
  read<N extends NamesOf<'gauge' | 'counter'>>(name: N, read: () => Reading<N> | Promise<Reading<N>>): void;
}

/** A no-op implementation. */
export const noMetrics: Metrics = {
  count: () => undefined,
  observe: () => undefined,
  read: () => undefined,
};
