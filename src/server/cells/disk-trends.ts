/** Remembers how full the disks of each host were, and names those that will be full soon. */
import { type FoundProblem, problem } from '../../api/status/problem.ts';
import { spanOf } from '../../base/core/words.ts';
import type { CellId, Millis } from '../../model/ids.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { LiveMetrics } from '../live-metrics.ts';
import { diskSampleMs, diskSamplesMax, fullIn } from './core/disk-trend.ts';

interface Trend {
  readonly samples: number[];
  filling?: { readonly since: Millis; readonly inMs: Millis; readonly percent: number } | undefined;
}

const disks = ['containers', 'volumes'] as const;

export class DiskTrends {
  readonly #hosts = new Map<CellId, Record<(typeof disks)[number], Trend>>();

  /** Call it every `diskSampleMs`. */
  sample({ cells }: ClusterState, metrics: Pick<LiveMetrics, 'ofHost'>, now: Millis): void {
    for (const cellId of cells.keys())
      if (!this.#hosts.has(cellId))
        this.#hosts.set(cellId, { containers: { samples: [] }, volumes: { samples: [] } });
    for (const [cellId, { containers, volumes }] of this.#hosts) {
      const { freeMb = Number.NaN, totalMb = Number.NaN } = cells.get(cellId)?.value.volumeDisk ?? {};
      add(containers, metrics.ofHost(cellId)?.diskPercent ?? Number.NaN, now);
      add(volumes, 100 - (100 * freeMb) / totalMb, now);
      if (!cells.has(cellId) && containers.samples.every(Number.isNaN)) this.#hosts.delete(cellId);
    }
  }

  /** One for each host, because both may be the same disk. */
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
        text: `${cellId}: the disk that stores its ${disk} is ${Math.round(filling.percent)}% full, and at this rate will be full ${when}`,
        hint: 'check disk usage on that host: df -h; docker system df',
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
