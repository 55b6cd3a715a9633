/** Reads HAProxy's metrics, and detects requests that are waiting for an instance. */
import type { EdgeTraffic } from '../../../api/routes/edge-shapes.ts';
import { type Clock, pause } from '../../../base/clock.ts';
import { type RouteCount, RouteCounter } from '../core/haproxy-counts.ts';
import { readStats } from '../core/haproxy-stats.ts';
import type { Target } from '../core/haproxy-targets.ts';
import { type Reading, trafficOf } from '../core/haproxy-traffic.ts';
import type { HaproxyProcess } from './haproxy-process.ts';

/** Rates over a shorter interval would be too noisy. */
const leastSpanMs = 1_500;
const watchMs = 250;

export class TrafficMeter {
  readonly #haproxy: HaproxyProcess;
  readonly #clock: Clock;
  readonly #signal: AbortSignal;
  readonly #counter = new RouteCounter();
  #targets: readonly Target[] = [];
  /** The backends without instances. */
  #empty: readonly string[] = [];
  #readings: readonly Reading[] = [];
  #isWatching = false;
  onWaiting = (): void => undefined;
  onCounted: (counts: readonly RouteCount[]) => void = () => undefined;

  constructor(haproxy: HaproxyProcess, clock: Clock, signal: AbortSignal) {
    this.#haproxy = haproxy;
    this.#clock = clock;
    this.#signal = signal;
  }

  follow(targets: readonly Target[]): void {
    this.#targets = targets;
    this.#empty = targets
      .filter((one) => one.weight > 0 && one.instances.length === 0)
      .map((one) => one.backend);
    if (!this.#isWatching) void this.#watch();
  }

  /** Returns undefined if HAProxy is not running. */
  async read(): Promise<EdgeTraffic | undefined> {
    // Retry once, because the master drops connections when it reloads.
    const first = await this.#haproxy.allStats().catch(() => undefined);
    const workers = first !== undefined && first.size > 0 ? first : await this.#haproxy.allStats();
    if (workers.size === 0) return undefined;
    const now = { at: this.#clock.monotonic(), workers };
    this.onCounted(this.#counter.count(this.#targets, now));
    const from = this.#readings.findLastIndex(({ at }) => now.at - at >= leastSpanMs);
    const earlier = this.#readings.slice(Math.max(from, 0));
    this.#readings = [...earlier, now];
    return trafficOf(this.#targets, now, earlier[0]);
  }

  async #watch(): Promise<void> {
    this.#isWatching = true;
    let told = new Set<string>();
    while (this.#empty.length > 0 && (await pause(this.#clock, watchMs, this.#signal))) {
      const said = await this.#haproxy
        .tell(this.#empty.map((name) => `show stat ${name} 2 -1`))
        .catch(() => '');
      const waiting = [...readStats(said)].filter(([, rows]) => rows.some(({ open }) => open > 0));
      if (waiting.some(([name]) => !told.has(name))) this.onWaiting();
      told = new Set(waiting.map(([name]) => name));
    }
    this.#isWatching = false;
  }
}
