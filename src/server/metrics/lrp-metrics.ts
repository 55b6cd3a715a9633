/** Per-LRP Prometheus metrics. There are no instance labels, so cardinality does not grow with scaling. */
import type { ContainerMetrics } from '../../api/cells/usage-shapes.ts';
import type { Metrics } from '../../base/core/metrics.ts';
import { wantedInstances } from '../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import type { ApiContext } from '../context.ts';

/** LRPs are chosen in name order, so series are stable between scrapes. */
export const lrpsMax = 1_000;
/** Cache lifetime, so that all metrics in a scrape share one read of the state. */
const sharedMs = 500;

interface LrpNow {
  readonly lrp: string;
  readonly desired: number;
  readonly missing: number;
  readonly usage: ContainerMetrics | undefined;
}

export function readLrps(metrics: Metrics, context: Pick<ApiContext, 'replica' | 'figures' | 'clock'>): void {
  const { replica, figures, clock } = context;
  let last: { readonly at: number; readonly lrps: readonly LrpNow[]; readonly omitted: number } | undefined;
  const look = (): NonNullable<typeof last> => {
    if (last !== undefined && clock.monotonic() - last.at < sharedMs) return last;
    const { state } = replica;
    const wanted = new Map<ProcessGuid, number>();
    for (const [guid, { value }] of state.desired)
      if (value.removedAt === undefined) wanted.set(guid, wantedInstances(value));
    const lrps = [...wanted.keys()]
      .sort()
      .slice(0, lrpsMax)
      .map((lrp) => ({
        lrp,
        desired: wanted.get(lrp) ?? 0,
        missing: state.lrpWatch.missing(lrp),
        usage: figures.ofLrp(state, lrp),
      }));
    last = { at: clock.monotonic(), lrps, omitted: wanted.size - lrps.length };
    return last;
  };
  const each =
    (of: (one: LrpNow) => number | null | undefined, factor: (value: number) => number = Number) =>
    () =>
      look().lrps.flatMap((one) => {
        const value = of(one);
        return typeof value === 'number' ? [{ labels: { lrp: one.lrp }, value: factor(value) }] : [];
      });
  const share = (percent: number): number => Math.round(10 * percent) / 1_000;
  const bytes = (mb: number): number => Math.round(mb * 2 ** 20);
  metrics.read(
    'skep_lrp_instances_desired',
    each(({ desired }) => desired),
  );
  metrics.read(
    'skep_lrp_instances_missing',
    each(({ missing }) => missing),
  );
  metrics.read(
    'skep_lrp_cpu_cores',
    each(({ usage }) => usage?.cpuPercent, share),
  );
  metrics.read(
    'skep_lrp_memory_bytes',
    each(({ usage }) => usage?.memoryMb, bytes),
  );
  metrics.read(
    'skep_lrp_memory_limit_ratio',
    each(({ usage }) => usage?.memoryLimitPercent, share),
  );
  metrics.read('skep_lrps_omitted', () => look().omitted);
}
