/** Supplies CPU and memory usage for live tables, since the row watch reports only record changes. */

import type { ContainerMetrics, HostMetrics } from '../../api/cells/usage-shapes.ts';
import type { WatchQuery } from '../../api/endpoints.ts';
import type { ViewRow } from '../../api/views/view-shapes.ts';
import { windowRowsMax } from '../../api/views/view-shapes.ts';
import { pause } from '../../base/clock.ts';
import type { Cli } from '../session/cli.ts';

const againMs = 3_000;

/** The metrics shown in one table row. */
export type RowMetrics = ContainerMetrics | HostMetrics;

/**
 * Keeps `metrics` updated by row key until the signal aborts. While disconnected, the map is empty and the row watch
 * reports the error.
 */
export async function followMetrics(
  { client, io, signal }: Cli,
  { kind, guid }: WatchQuery,
  metrics: Map<string, RowMetrics>,
  onChange: () => void,
): Promise<void> {
  // Request only visible rows, because cells sample those more often.
  const count = Math.min(windowRowsMax, Math.max(1, io.stdout.rows ?? 24));
  const scope = guid === undefined ? {} : { guid };
  do {
    try {
      const feed = await client.view({ kind, scope, window: { start: 0, count } }, { signal });
      for await (const message of feed.messages) {
        if (message.type !== 'rows') continue;
        metrics.clear();
        for (const row of message.rows) if (typeof row !== 'string') metrics.set(row.key, metricsOf(row));
        onChange();
      }
    } catch {
      metrics.clear();
    }
  } while (await pause(io.clock, againMs, signal));
}

function metricsOf({ values }: ViewRow): RowMetrics {
  const figure = (id: string): number | null => {
    const value = values[id];
    return typeof value === 'number' ? value : null;
  };
  if ('hostCpuPercent' in values) {
    const [cpuPercent, memoryPercent] = [figure('hostCpuPercent'), figure('hostMemoryPercent')];
    return { cpuPercent, memoryPercent, diskPercent: figure('hostDiskPercent') };
  }
  const [cpuPercent, memoryMb] = [figure('cpu'), figure('memoryUsedMb')];
  return { cpuPercent, memoryMb, memoryLimitPercent: figure('memoryLimitPercent') };
}
