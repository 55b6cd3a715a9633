/** Turns two readings of HAProxy's counters into metrics for each route and target. */
import type { EdgeTraffic } from '../../../api/routes/edge-shapes.ts';
import { routeName } from '../../../model/route.ts';
import type { StatRow, Stats } from './haproxy-stats.ts';
import { hasSlots, type Target } from './haproxy-targets.ts';

export interface Reading {
  readonly at: number;
  /** By pid. After a reload, the old process has its open requests, and the new one counts from zero. */
  readonly workers: ReadonlyMap<number, Stats>;
}

type Metrics = Pick<EdgeTraffic[number], 'rate' | 'errorRate' | 'latencyMs' | 'open'>;

export function trafficOf(
  targets: readonly Target[],
  now: Reading,
  before: Reading | undefined,
): EdgeTraffic {
  const seconds = Math.max(now.at - (before?.at ?? 0), 1_000) / 1_000;
  const metricsOf = (backend: string, isMeant: (row: StatRow) => boolean): Metrics =>
    sum(
      [...now.workers].flatMap(([pid, stats]) => {
        const row = stats.get(backend)?.find(isMeant);
        if (row === undefined) return [];
        if (before === undefined) return [{ ...row, errorRate: 0 }];
        const old = before.workers
          .get(pid)
          ?.get(backend)
          ?.find(({ server }) => server === row.server);
        const pace = (of: 'total' | 'errors'): number => Math.max(0, row[of] - (old?.[of] ?? 0)) / seconds;
        return [{ ...row, rate: pace('total'), errorRate: pace('errors') }];
      }),
    );
  return targets.flatMap(({ backend, route, guid, instances }) => {
    const whole = metricsOf(backend, ({ server }) => server === 'BACKEND');
    if (whole.rate + whole.errorRate + whole.open === 0) return [];
    const row = { route: routeName(route), guid, ...whole };
    if (!hasSlots(route)) return [row];
    const each = instances.map(({ index, at }) => ({ index, ...metricsOf(backend, (one) => one.at === at) }));
    return [{ ...row, instances: each }];
  });
}

function sum(parts: readonly Metrics[]): Metrics {
  const total = (of: (part: Metrics) => number): number => parts.reduce((all, part) => all + of(part), 0);
  const rate = total((part) => part.rate);
  return {
    rate,
    errorRate: total((part) => part.errorRate),
    latencyMs: rate === 0 ? 0 : total((part) => part.latencyMs * part.rate) / rate,
    open: total((part) => part.open),
  };
}
