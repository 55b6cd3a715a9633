/** Builds the message that reports a cell's current usage to the servers. */

import type { NamedMetrics } from '../../api/cells/metrics-message.ts';
import type { HostMetrics } from '../../api/cells/usage-shapes.ts';
import { instanceOfKey } from './container.ts';
import { type HostReading, hostSample } from './stats-rates.ts';
import type { ContainerNow } from './usage-history.ts';

/**
 * Builds the metrics report. An instance includes its sidecars, and reports the highest memory percentage among its
 * containers.
 * @param isAll whether `containers` covers the whole cell
 */
export function metricsMessage(
  containers: readonly ContainerNow[],
  host: HostMetrics | undefined,
  isAll: boolean,
): NamedMetrics {
  const byInstance = Map.groupBy(containers, ({ instanceGuid }) => instanceOfKey(instanceGuid));
  const all = [...byInstance.values()];
  const shareOf = ({ memoryBytes, memoryLimitBytes }: ContainerNow): number =>
    memoryLimitBytes === undefined ? -1 : tenths(memoryBytes, memoryLimitBytes / 100);
  return {
    type: 'figures',
    isAll,
    ...(host === undefined ? {} : { host }),
    of: [...byInstance.keys()],
    cpu: all.map((own) => tenths(sumOf(own, 'cpuPercent'))),
    memoryMb: all.map((own) => tenths(sumOf(own, 'memoryBytes'), 2 ** 20)),
    memoryPercent: all.map((own) => Math.max(...own.map(shareOf))),
  };
}

/** Sums a metric over the containers. Returns NaN if any of them was not measured. */
const sumOf = (containers: readonly ContainerNow[], name: 'cpuPercent' | 'memoryBytes'): number =>
  containers.reduce((sum, one) => sum + (one[name] ?? Number.NaN), 0);

function tenths(value: number | undefined, unit = 1): number {
  const count = value === undefined ? -1 : Math.round((10 * value) / unit);
  return Number.isFinite(count) ? count : -1;
}

/** @param before the previous reading. Without it, CPU usage is unknown */
export function hostMetrics(before: HostReading | undefined, now: HostReading): HostMetrics {
  const share = (used: number, of: number): number | null =>
    of <= 0 ? null : Math.round((1_000 * used) / of) / 10;
  return {
    cpuPercent: before === undefined ? null : share(hostSample(before, now).cpuPercent, 100),
    memoryPercent: share(now.memoryUsedBytes, now.memoryBytes),
    diskPercent: now.fullestDiskPercent ?? share(now.diskUsedBytes, now.diskBytes),
    ...(now.fullestDisk && { fullestDisk: now.fullestDisk }),
  };
}
