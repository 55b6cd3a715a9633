/**
 * Responses of `getMetricHistory`: after an update, memory grows until the instance is killed. Later a host is down for
 * a while.
 */
import {
  type HistoryQuery,
  type MetricHistory,
  minuteMs,
  type Point,
} from '../../../src/api/metrics/history-shapes.ts';
import type { Data, Want } from '../../../src/tui/core/page.ts';
import { clusterNow } from './tui-cluster.ts';

export function metricData(want: Want, change: Partial<MetricHistory> = {}): readonly Data[] {
  if (want.kind !== 'poll' || want.route !== 'getMetricHistory') return [];
  const { kind, name = '', minutes, stepMinutes = 1 } = (want.input as { query: HistoryQuery }).query;
  const [steps, stepMs] = [minutes / stepMinutes, stepMinutes * minuteMs];
  const until = Math.ceil((clusterNow + 1) / stepMs) * stepMs;
  const since = until - steps * stepMs;
  const point = (step: number): Point => ({
    at: since + step * stepMs,
    minutes: stepMinutes,
    cpuPercent: step > 20 && step <= 30 ? 45 : 10,
    memoryBytes: (step > 20 && step <= 30 ? 128 + (step - 20) * 38 : 128) * 2 ** 20,
    memoryLimitBytes: 2 ** 29,
    rxBytesPerS: 2_048,
    txBytesPerS: 1_024 * (step % 8),
    diskPercent: 40,
    sizeBytes: (step + 1) * 2 ** 26,
    requests: 600 + 10 * step,
    errors: step === 30 ? 90 : 0,
    latencyMs: step > 20 && step <= 30 ? 240 : 12,
  });
  const points = Array.from({ length: steps }, (_, step) => step)
    .filter((step) => step < 44 || step > 47)
    .map(point);
  const names = kind === 'instance' && !name.includes('/') ? [`${name}/0`, `${name}/1`] : [name];
  const value: MetricHistory = {
    since,
    until,
    stepMs,
    series: names.map((one) => ({ name: one, cells: ['host-a'], total: point(0), points })),
    more: 0,
    missing: [
      {
        cell: 'host-e',
        code: 'older',
        text: 'host-e is running an older Skep version that does not store metrics. To upgrade: skep upgrade',
      },
    ],
    marks: [
      { at: point(20).at, kind: 'update', text: 'auth was updated to version 2' },
      { at: point(30).at, kind: 'crash', text: 'auth/0 crashed' },
      { at: point(44).at, kind: 'lost', text: 'host-a went down' },
    ],
    ...change,
  };
  return [{ kind: 'answer', value }];
}
