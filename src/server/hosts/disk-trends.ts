/** Tracks each host's disk usage, and reports disks that will be full soon. */
import { type FoundProblem, problem } from '../../api/status/problem.ts';
import { advice } from '../../base/core/advice.ts';
import { spanOf } from '../../base/core/words.ts';
import type { CellId, Millis } from '../../model/ids.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { LiveMetrics } from '../live-metrics.ts';
import { diskSampleMs, diskSamplesMax, fullIn } from './core/disk-trend.ts';
import { diskName, showDiskUsage } from './core/host-problems.ts';

interface Trend {
  readonly samples: number[];
  mountPoint?: string | undefined;
  filling?: { readonly since: Millis; readonly inMs: Millis; readonly percent: number } | undefined;
}

const disks = ['fullest', 'volumes'] as const;

export class DiskTrends {
  readonly #hosts = new Map<CellId, Record<(typeof disks)[number], Trend>>();

  /** Samples each host's disk usage. Call it every `diskSampleMs`. */
  sample({ cells }: ClusterState, metrics: Pick<LiveMetrics, 'ofHost'>, now: Millis): void {
    for (const cellId of cells.keys())
      if (!this.#hosts.has(cellId))
        this.#hosts.set(cellId, { fullest: { samples: [] }, volumes: { samples: [] } });
    for (const [cellId, { fullest, volumes }] of this.#hosts) {
      const { freeMb = Number.NaN, totalMb = Number.NaN } = cells.get(cellId)?.value.volumeDisk ?? {};
      const host = metrics.ofHost(cellId);
      if (host) fullest.mountPoint = host.fullestDisk?.mountPoint;
      add(fullest, host?.diskPercent ?? Number.NaN, now);
      add(volumes, 100 - (100 * freeMb) / totalMb, now);
      if (!cells.has(cellId) && fullest.samples.every(Number.isNaN)) this.#hosts.delete(cellId);
    }
  }

  /** At most one problem per host, because both trends may be for the same disk. */
  problems({ cells }: ClusterState): FoundProblem[] {
    return [...this.#hosts].flatMap(([cellId, trends]) => {
      const disk = disks.find((one) => trends[one].filling !== undefined);
      const filling = disk && trends[disk].filling;
      if (filling === undefined || !cells.has(cellId)) return [];
      const when = `in about ${spanOf(Math.max(filling.inMs, diskSampleMs))}`;
      return problem('disk.filling', {
        subject: cellId,
        since: filling.since,
        short: `${cellId} disk full ${when}`,
        text: `${cellId}: ${disk === 'volumes' ? 'the disk that stores its volumes' : diskName(trends.fullest.mountPoint)} is ${Math.round(filling.percent)}% full, and at this rate will be full ${when}`,
        ...advice(showDiskUsage(cellId)),
      });
    });
  }
}

function add(trend: Trend, percent: number, now: Millis): void {
  if (trend.samples.push(percent) > diskSamplesMax) trend.samples.shift();
  // A host that does not report keeps its last verdict.
  if (Number.isNaN(percent)) return;
  const inMs = fullIn(trend.samples, trend.filling !== undefined);
  trend.filling = inMs === undefined ? undefined : { since: trend.filling?.since ?? now, inMs, percent };
}
