/** Converts metric history into charts with one value per step. */
import { type MetricHistory, minuteMs, type Point } from '../../../api/metrics/history-shapes.ts';
import { totalOf } from '../../../api/metrics/points.ts';
import { formatBytes } from '../../../base/core/text.ts';
import type { MetricSubject } from '../actions/subject.ts';
import { formatPercent } from '../chart.ts';
import type { Role } from '../screen/theme.ts';

export interface MetricChart {
  readonly title: string;
  /** Oldest first. Undefined for steps with no data. */
  readonly values: readonly (number | undefined)[];
  /** The top of the scale. */
  readonly top: number;
  readonly role: Role;
  readonly format: (value: number) => string;
  /** Extra detail for a step, such as the limit. */
  more?(step: number): string;
}

export const stepsOf = ({ since, until, stepMs }: MetricHistory): number =>
  Math.ceil((until - since) / stepMs);

/** The points of all series, by step. A task may have the name of an LRP, but has no index. */
function pointsByStep(history: MetricHistory, { kind, name }: MetricSubject): Point[][] {
  const steps = Array.from({ length: stepsOf(history) }, (): Point[] => []);
  for (const one of history.series) {
    const isOther = kind === 'task' ? one.name !== name : kind === 'instance' && !one.name.includes('/');
    if (isOther) continue;
    for (const point of one.points) steps[(point.at - history.since) / history.stepMs]?.push(point);
  }
  return steps;
}

type Rate = 'cpuPercent' | 'rxBytesPerS' | 'txBytesPerS';

/** Sums a rate over all instances, weighting each by how much of the step it ran for. */
function together(points: readonly Point[], rate: Rate): number | undefined {
  const known = points.filter((point) => point[rate] !== undefined);
  if (known.length === 0) return undefined;
  const sum = known.reduce((all, point) => all + (point[rate] ?? 0) * point.minutes, 0);
  return sum / Math.max(...known.map(({ minutes }) => minutes));
}

const count = (value: number): string =>
  value >= 1e6
    ? `${(value / 1e6).toFixed(1)}M`
    : value >= 1e4
      ? `${Math.round(value / 1e3)}k`
      : String(Math.round(value));
const duration = (ms: number): string => (ms < 1_000 ? `${Math.round(ms)}ms` : `${(ms / 1_000).toFixed(1)}s`);

/** @param least the lowest allowed y-axis maximum, which keeps noise from looking like load */
function chart(
  title: string,
  role: Role,
  format: MetricChart['format'],
  values: MetricChart['values'],
  least = 1,
): MetricChart {
  return { title, role, format, values, top: Math.max(least, ...values.map((value) => value ?? 0)) };
}

/** Empty when nothing was measured. */
export function chartsOfHistory(history: MetricHistory, subject: MetricSubject): MetricChart[] {
  const steps = pointsByStep(history, subject);
  if (steps.every((points) => points.length === 0)) return [];
  const totals = steps.map(totalOf);
  const each = (measure: keyof Point): MetricChart['values'] => totals.map((total) => total[measure]);
  if (subject.kind === 'volume') return [chart('size', 'chart2', formatBytes, each('sizeBytes'))];
  if (subject.kind === 'route') {
    return [
      chart('requests', 'chart1', count, each('requests')),
      chart('errors', 'chart4', count, each('errors')),
      chart('latency', 'chart2', duration, each('latencyMs'), 10),
    ];
  }
  const isHost = subject.kind === 'host';
  const isMany = steps.some((points) => points.length > 1);
  const rate = (of: Rate): MetricChart['values'] => steps.map((points) => together(points, of));
  const [limits, received, sent] = [each('memoryLimitBytes'), rate('rxBytesPerS'), rate('txBytesPerS')];
  const traffic = received.map((bytes, step) =>
    bytes === undefined ? undefined : bytes + (sent[step] ?? 0),
  );
  const highestLimit = Math.max(1, ...limits.map((limit) => limit ?? 0));
  const peaks = isMany || history.stepMs === minuteMs ? [] : each('cpuPeakPercent');
  const cpu = rate('cpuPercent');
  return [
    {
      ...chart(isMany ? 'CPU, all instances' : 'CPU', 'chart1', formatPercent, cpu, isHost ? 100 : 10),
      more: (step) =>
        peaks[step] === undefined ? '' : `(${formatPercent(peaks[step])} in its busiest minute)`,
    },
    {
      ...chart(
        isMany ? 'memory, largest instance' : 'memory',
        'chart2',
        formatBytes,
        each('memoryBytes'),
        highestLimit,
      ),
      more: (step) => (limits[step] === undefined ? '' : `of ${formatBytes(limits[step])}`),
    },
    {
      ...chart('network per second', 'chart3', formatBytes, traffic, 1_024),
      more: (step) => `(${formatBytes(received[step] ?? 0)} in, ${formatBytes(sent[step] ?? 0)} out)`,
    },
    ...(isHost ? [chart('disk', 'chart4', formatPercent, each('diskPercent'), 100)] : []),
  ];
}
