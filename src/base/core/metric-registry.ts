/**
 * Counts metrics, and prints them for Prometheus (exposition format 0.0.4). It does no I/O, so an agent without
 * Prometheus pays almost nothing.
 */
import { type MetricDefinition, type MetricPart, metricCatalogue } from './metric-catalogue.ts';
import type { MetricName, Metrics, Reading } from './metrics.ts';

export const metricsContentType = 'text/plain; version=0.0.4; charset=utf-8';

/** The maximum number of series per metric. The rest are merged under `other`, so that a bug cannot exhaust memory. */
const seriesMax = 1_000;

type LabelValues = Readonly<Record<string, string>>;

interface Series {
  readonly labels: LabelValues;
  /** The count of a counter, or the sum of a histogram. */
  value: number;
  /** For a histogram: how many values are in each bucket, and above the last one. */
  readonly buckets: number[];
}

type Read = () => Reading<MetricName> | Promise<Reading<MetricName>>;

export interface MetricRegistry extends Metrics {
  /**
   * Renders all metrics. Unlabelled counters are included from the start.
   * @param told called for each reading that throws. The other metrics are still rendered
   */
  text(told: (name: string, error: unknown) => void): Promise<string>;
}

/** @param parts the components that this agent runs; other components' metrics are omitted */
export function metricRegistry(parts: ReadonlySet<MetricPart>): MetricRegistry {
  return new Registry(parts);
}

class Registry implements MetricRegistry {
  readonly #parts: ReadonlySet<MetricPart>;
  readonly #series = new Map<MetricName, Map<string, Series>>();
  readonly #reads = new Map<MetricName, Read>();

  constructor(parts: ReadonlySet<MetricPart>) {
    this.#parts = parts;
  }

  count(name: MetricName, labels: LabelValues, by = 1): void {
    this.#of(name, labels).value += by;
  }

  observe(name: MetricName, labels: LabelValues, value: number): void {
    const { buckets = [] } = definitionOf(name);
    const series = this.#of(name, labels);
    const found = buckets.findIndex((bound) => value <= bound);
    const bucket = found === -1 ? buckets.length : found;
    series.buckets[bucket] = (series.buckets[bucket] ?? 0) + 1;
    series.value += value;
  }

  read(name: MetricName, read: Read): void {
    this.#reads.set(name, read);
  }

  async text(told: (name: string, error: unknown) => void): Promise<string> {
    const blocks: string[] = [];
    for (const name of Object.keys(metricCatalogue) as MetricName[]) {
      const definition = definitionOf(name);
      if (!this.#parts.has(definition.part)) continue;
      const lines = await this.#linesOf(name, definition).catch((error: unknown) => {
        told(name, error);
        return [];
      });
      if (lines.length === 0) continue;
      blocks.push(
        `# HELP ${name} ${escapeHelp(definition.help)}`,
        `# TYPE ${name} ${definition.type}`,
        ...lines,
      );
    }
    return `${blocks.join('\n')}\n`;
  }

  #of(name: MetricName, labels: LabelValues): Series {
    const all = this.#series.get(name) ?? new Map<string, Series>();
    this.#series.set(name, all);
    const key = Object.values(labels).join('\n');
    const known = all.get(key);
    if (known !== undefined) return known;
    if (all.size >= seriesMax) {
      const others = Object.fromEntries(Object.keys(labels).map((label) => [label, 'other']));
      const rest = all.get('other') ?? { labels: others, value: 0, buckets: [] };
      all.set('other', rest);
      return rest;
    }
    const series: Series = { labels, value: 0, buckets: [] };
    all.set(key, series);
    return series;
  }

  async #linesOf(name: MetricName, definition: MetricDefinition): Promise<string[]> {
    const read = this.#reads.get(name);
    if (read !== undefined) return readingLines(name, await read());
    const series = [...(this.#series.get(name)?.values() ?? [])];
    if (definition.type === 'histogram') {
      return series.flatMap((one) => histogramLines(name, definition.buckets ?? [], one));
    }
    if (series.length === 0 && definition.type === 'counter' && definition.labels.length === 0)
      return [`${name} 0`];
    return series.map(({ labels, value }) => `${name}${labelText(labels)} ${value}`);
  }
}

const definitionOf = (name: MetricName): MetricDefinition => metricCatalogue[name];

function readingLines(name: string, reading: Reading<MetricName>): string[] {
  if (reading === undefined) return [];
  if (typeof reading === 'number') return [`${name} ${reading}`];
  return reading.map(({ labels, value }) => `${name}${labelText(labels)} ${value}`);
}

function histogramLines(
  name: string,
  bounds: readonly number[],
  { labels, value, buckets }: Series,
): string[] {
  let below = 0;
  const lines = [...bounds.map(String), '+Inf'].map((le, bucket) => {
    below += buckets[bucket] ?? 0;
    return `${name}_bucket${labelText({ ...labels, le })} ${below}`;
  });
  return [...lines, `${name}_sum${labelText(labels)} ${value}`, `${name}_count${labelText(labels)} ${below}`];
}

function labelText(labels: LabelValues): string {
  const pairs = Object.entries(labels).map(([label, value]) => `${label}="${escapeValue(value)}"`);
  return pairs.length === 0 ? '' : `{${pairs.join(',')}}`;
}

const escapeValue = (text: string): string =>
  text.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n');
const escapeHelp = (text: string): string => text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');
