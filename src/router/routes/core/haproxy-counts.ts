/** Counts the requests of each route, across reloads of HAProxy. */
import { routeName } from '../../../model/route.ts';
import type { Target } from './haproxy-targets.ts';
import type { Reading } from './haproxy-traffic.ts';

/** A route's traffic since the previous reading. */
export interface RouteCount {
  readonly route: string;
  readonly requests: number;
  readonly errors: number;
  /** HAProxy's mean of the last 1,024 requests of each target. */
  readonly latencyMs: number;
}

/** How long a worker's counters are remembered, so that missing one reading does not reset them to zero. */
const rememberedMs = 600_000;

interface Worker {
  at: number;
  readonly backends: Map<string, { readonly total: number; readonly errors: number }>;
}

export class RouteCounter {
  /** The last counters of each HAProxy worker, by PID. */
  readonly #workers = new Map<number, Worker>();

  /** One row for each route. HAProxy outlives the agent, so the first reading counts nothing. */
  count(targets: readonly Target[], { at, workers }: Reading): RouteCount[] {
    const isFirst = this.#workers.size === 0;
    const sums = new Map<string, { requests: number; errors: number; waitedMs: number }>();
    for (const [pid, stats] of workers) {
      const worker: Worker = this.#workers.get(pid) ?? { at, backends: new Map() };
      this.#workers.set(pid, worker);
      worker.at = at;
      for (const { backend, route } of targets) {
        const row = stats.get(backend)?.find(({ server }) => server === 'BACKEND');
        if (row === undefined) continue;
        const old = isFirst ? row : worker.backends.get(backend);
        worker.backends.set(backend, { total: row.total, errors: row.errors });
        // A counter that decreased was reset to zero.
        const from =
          old !== undefined && old.errors <= row.errors && old.total <= row.total ? old : undefined;
        const requests = row.total - (from?.total ?? 0);
        const name = routeName(route);
        const sum = sums.get(name) ?? { requests: 0, errors: 0, waitedMs: 0 };
        sums.set(name, sum);
        sum.requests += requests;
        sum.errors += row.errors - (from?.errors ?? 0);
        sum.waitedMs += requests * row.latencyMs;
      }
    }
    for (const [pid, worker] of this.#workers) if (at - worker.at > rememberedMs) this.#workers.delete(pid);
    return Array.from(sums, ([route, { requests, errors, waitedMs }]) => ({
      route,
      requests,
      errors,
      latencyMs: requests === 0 ? 0 : waitedMs / requests,
    }));
  }
}
