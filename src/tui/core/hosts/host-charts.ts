/** Charts of a host's last 15 minutes. They start with the stored history, and live samples continue it. */

import type { HostSample } from '../../../api/cells/stats-shapes.ts';
import type { Point } from '../../../api/metrics/history-shapes.ts';
import { minuteMs } from '../../../api/metrics/history-shapes.ts';
import { formatBytes, plural } from '../../../base/core/text.ts';
import { answerOf } from '../answer-lines.ts';
import { fillArea, formatPercent, formatRate } from '../chart.ts';
import type { Facts } from '../facts.ts';
import { samplesOf } from '../facts.ts';
import type { Want } from '../page.ts';
import { poll } from '../page.ts';
import type { Canvas } from '../screen/frame.ts';
import type { Role, Theme } from '../screen/theme.ts';

const spanMinutes = 15;
const gap = 3;

export const historyWant = (name: string): Want =>
  poll(
    'history',
    'getMetricHistory',
    { query: { kind: 'host', name, minutes: spanMinutes + 1, stepMinutes: 1 } },
    30_000,
  );

interface HostChart {
  readonly title: string;
  readonly role: Role;
  live(host: HostSample): number;
  stored(point: Point): number | undefined;
  /** The lowest allowed maximum of the y-axis. */
  top(host: HostSample): number;
  text(host: HostSample): string;
  format(value: number): string;
}

const traffic = ({ rxBytesPerS = 0, txBytesPerS = 0 }: Point | HostSample): number =>
  rxBytesPerS + txBytesPerS;

const charts: readonly HostChart[] = [
  {
    title: 'CPU',
    role: 'chart1',
    live: (host) => host.cpuPercent,
    stored: (point) => point.cpuPercent,
    top: () => 100,
    format: formatPercent,
    text: (host) => `${formatPercent(host.cpuPercent)} of ${plural(host.cores, 'core')}`,
  },
  {
    title: 'memory',
    role: 'chart2',
    live: (host) => host.memoryUsedBytes,
    stored: (point) => point.memoryBytes,
    top: (host) => host.memoryBytes,
    format: formatBytes,
    text: (host) => `${formatBytes(host.memoryUsedBytes)} used of ${formatBytes(host.memoryBytes)}`,
  },
  {
    title: 'net',
    role: 'chart3',
    live: traffic,
    stored: traffic,
    top: () => 2 ** 14,
    format: formatRate,
    text: (host) => `${formatRate(host.rxBytesPerS)} in, ${formatRate(host.txBytesPerS)} out`,
  },
  {
    title: 'I/O',
    role: 'chart4',
    live: (host) => host.diskReadBytesPerS + host.diskWriteBytesPerS,
    stored: (point) => point.ioBytesPerS,
    top: () => 2 ** 20,
    format: formatRate,
    text: (host) =>
      `${formatRate(host.diskReadBytesPerS)} read, ${formatRate(host.diskWriteBytesPerS)} write`,
  },
];

/** One value per column: the mean of its live samples, or else the stored minute. */
function columnValues(chart: HostChart, facts: Facts, columns: number): number[] {
  const samples = samplesOf(facts, 'stats');
  const points = answerOf(facts, 'history', 'getMetricHistory')?.series[0]?.points ?? [];
  const stepMs = (spanMinutes * minuteMs) / columns;
  const last = Math.floor((samples.at(-1)?.at ?? 0) / stepMs);
  const byStep = Map.groupBy(samples, ({ at }) => Math.floor(at / stepMs));

  return Array.from({ length: columns }, (_, column) => {
    const step = last - columns + 1 + column;
    const live = byStep.get(step)?.flatMap(({ host }) => (host ? chart.live(host) : [])) ?? [];
    if (live.length > 0) return live.reduce((sum, value) => sum + value) / live.length;

    // The current minute is not stored yet, so the one before stands in for it.
    const point = points.findLast(({ at }) => at <= step * stepMs && step * stepMs - at < 2 * minuteMs);
    return (point && chart.stored(point)) ?? 0;
  });
}

/** Draws four charts side by side, or in two rows on a narrow screen. */
export function drawHostCharts(canvas: Canvas, facts: Facts, theme: Theme): void {
  const host = samplesOf(facts, 'stats').at(-1)?.host;
  const across = canvas.columns >= 130 ? 4 : 2;
  const columns = Math.floor((canvas.columns + gap) / across) - gap;
  const rows = Math.floor((canvas.rows * across) / charts.length);
  if (host === undefined || columns < 1 || rows < 1) return;

  for (const [at, chart] of charts.entries()) {
    const area = canvas.within({
      x: (at % across) * (columns + gap),
      y: Math.floor(at / across) * rows,
      columns,
      rows,
    });
    area.text(
      area.text(0, 0, `${chart.title} `, theme.attr('strong')),
      0,
      chart.text(host),
      theme.attr(chart.role),
    );

    const hasAxis = rows >= 5;
    const plot = area.within({ x: 0, y: 1, columns, rows: rows - (hasAxis ? 2 : 1) });
    const values = columnValues(chart, facts, columns);
    plot.fill({ x: 0, y: plot.rows - 1, columns, rows: 1 }, '_', theme.attr('border'));
    fillArea(plot, values, Math.max(chart.top(host), ...values), chart.role, theme);
    if (!hasAxis) continue;

    const peak = `peak ${chart.format(Math.max(...values))}`;
    area.text(0, rows - 1, `last ${spanMinutes} min`.padEnd(columns - peak.length) + peak, theme.attr('dim'));
  }
}
