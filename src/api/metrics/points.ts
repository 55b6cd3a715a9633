/** Aggregates points: minutes into steps, steps into a period, and one series across several cells. */
import { naturalKey } from '../../base/core/words.ts';
import type { Measure, Point, SeriesOrder } from './history-shapes.ts';

class Mean {
  #sum = 0;
  #weight = 0;

  add(value: number | undefined, weight: number): void {
    if (value === undefined) return;
    this.#sum += value * weight;
    this.#weight += weight;
  }

  get value(): number | undefined {
    return this.#weight > 0 ? this.#sum / this.#weight : undefined;
  }
}

type Known = number | undefined;
const higher = (a: Known, b: Known): Known => (a === undefined || (b !== undefined && b > a) ? b : a);
const plus = (a: Known, b: Known): Known => (a === undefined ? b : a + (b ?? 0));

export class PointSum {
  #minutes = 0;
  readonly #cpu = new Mean();
  readonly #rx = new Mean();
  readonly #tx = new Mean();
  readonly #io = new Mean();
  readonly #latency = new Mean();
  readonly #rest: { [M in Measure]?: Known } = {};

  add(point: Point): void {
    const rest = this.#rest;
    this.#minutes += point.minutes;
    this.#cpu.add(point.cpuPercent, point.minutes);
    this.#rx.add(point.rxBytesPerS, point.minutes);
    this.#tx.add(point.txBytesPerS, point.minutes);
    this.#io.add(point.ioBytesPerS, point.minutes);
    this.#latency.add(point.latencyMs, point.requests ?? 0);
    rest.cpuPeakPercent = higher(rest.cpuPeakPercent, point.cpuPeakPercent ?? point.cpuPercent);
    // An update may change the limit, so keep each reading with the limit that applied to it.
    if (point.memoryBytes !== undefined && point.memoryBytes >= (rest.memoryBytes ?? 0)) {
      rest.memoryBytes = point.memoryBytes;
      rest.memoryLimitBytes = point.memoryLimitBytes;
    }
    rest.restarts = plus(rest.restarts, point.restarts);
    rest.diskPercent = higher(rest.diskPercent, point.diskPercent);
    rest.sizeBytes = higher(rest.sizeBytes, point.sizeBytes);
    rest.requests = plus(rest.requests, point.requests);
    rest.errors = plus(rest.errors, point.errors);
  }

  /** Rounds byte counts to integers, and other values to one decimal place. */
  pointAt(at: number): Point {
    const all = {
      cpuPercent: this.#cpu.value,
      ...this.#rest,
      rxBytesPerS: this.#rx.value,
      txBytesPerS: this.#tx.value,
      ioBytesPerS: this.#io.value,
      latencyMs: this.#latency.value,
    };
    const known = Object.entries(all).flatMap(([name, value]): [string, number][] => {
      if (value === undefined) return [];
      return [[name, name.includes('Bytes') ? Math.round(value) : Math.round(10 * value) / 10]];
    });
    return { at, minutes: this.#minutes, ...Object.fromEntries(known) };
  }
}

export interface Period {
  readonly since: number;
  /** Exclusive end of the period. */
  readonly until: number;
  readonly stepMs: number;
}

/** Aggregates unordered points into one per step, dropping those outside the period. */
export class Steps {
  readonly #period: Period;
  readonly #sums = new Map<number, PointSum>();

  constructor(period: Period) {
    this.#period = period;
  }

  add(point: Point): void {
    const { since, until, stepMs } = this.#period;
    if (point.at < since || point.at >= until) return;
    const step = Math.floor((point.at - since) / stepMs);
    let sum = this.#sums.get(step);
    if (sum === undefined) {
      sum = new PointSum();
      this.#sums.set(step, sum);
    }
    sum.add(point);
  }

  points(): Point[] {
    const { since, stepMs } = this.#period;
    return [...this.#sums].sort(([a], [b]) => a - b).map(([step, sum]) => sum.pointAt(since + step * stepMs));
  }
}

export function totalOf(points: readonly Point[]): Point {
  const sum = new PointSum();
  for (const point of points) sum.add(point);
  return sum.pointAt(points[0]?.at ?? 0);
}

const weights: Readonly<Record<SeriesOrder, (total: Point) => number>> = {
  cpu: (total) => total.cpuPercent ?? total.requests ?? total.sizeBytes ?? 0,
  memory: (total) => total.memoryBytes ?? total.sizeBytes ?? 0,
  network: (total) => total.requests ?? (total.rxBytesPerS ?? 0) + (total.txBytesPerS ?? 0),
  disk: (total) => total.diskPercent ?? total.sizeBytes ?? 0,
  name: () => 0,
};

interface Weighed {
  readonly name: string;
  readonly total: Point;
}

/** Sorts by usage, highest first. Ties use natural order, so `web/2` precedes `web/10`. */
export const inOrder =
  (order: SeriesOrder) =>
  (a: Weighed, b: Weighed): number =>
    weights[order](b.total) - weights[order](a.total) || (naturalKey(a.name) < naturalKey(b.name) ? -1 : 1);
