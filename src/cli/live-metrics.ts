/** CPU and memory for a table that is drawn again and again. The watch of its rows tells only changes of records. */

import type { ContainerMetrics, HostMetrics } from '../api/cells/usage-shapes.ts';
import type { WatchQuery } from '../api/endpoints.ts';
import type { ViewRow } from '../api/views/view-shapes.ts';
import { windowRowsMax } from '../api/views/view-shapes.ts';
import { pause } from '../base/clock.ts';
import type { Cli } from './cli.ts';

const againMs = 3_000;

/** What a row shows. */
export type RowMetrics = ContainerMetrics | HostMetrics;

/**
 * Fills the map, by the key of the row, until the signal aborts. While there is no connection the map is empty, and the
 * watch of the rows says why.
 */
export async function followMetrics(
  { client, io, signal }: Cli,
  { kind, guid }: WatchQuery,
  metrics: Map<string, RowMetrics>,
  onChange: () => void,
): Promise<void> {
  // Only what is on the screen, because cells measure it more often.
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
