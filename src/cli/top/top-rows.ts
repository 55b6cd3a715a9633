/** The rows of `skep top` and their order. */
import type { ContainerSample, HostSample, StatsSample } from '../../api/cells/stats-shapes.ts';
import { formatBytes, formatMb } from '../../base/core/text.ts';
import type { Column } from '../core/table.ts';

export interface HostRow extends HostSample {
  readonly cellId: string;
  readonly containers: number;
}

export interface ContainerRow extends ContainerSample {
  readonly cellId: string;
}

export const topOrders = ['cpu', 'memory', 'network', 'disk', 'name'] as const;
export type TopOrder = (typeof topOrders)[number];

const bytesPerMb = 1_048_576;

/** One row for each cell with host metrics. */
export function hostRows(samples: readonly StatsSample[], order: TopOrder): HostRow[] {
  const rows = samples.flatMap(({ cellId, host, containers }) =>
    host === undefined ? [] : [{ ...host, cellId, containers: containers.length }],
  );
  return rows.sort(
    (a, b) =>
      weight(b, b.memoryUsedBytes, order) - weight(a, a.memoryUsedBytes, order) ||
      compare(a.cellId, b.cellId),
  );
}

/** One row for each matching container. */
export function containerRows(
  samples: readonly StatsSample[],
  isMeant: (name: string) => boolean,
  order: TopOrder,
): ContainerRow[] {
  const rows = samples.flatMap(({ cellId, containers }) =>
    containers.filter(({ name }) => isMeant(name)).map((container) => ({ ...container, cellId })),
  );
  return rows.sort(
    (a, b) => weight(b, b.memoryBytes, order) - weight(a, a.memoryBytes, order) || compare(a.name, b.name),
  );
}

type Rates = Pick<
  HostSample,
  'cpuPercent' | 'rxBytesPerS' | 'txBytesPerS' | 'diskReadBytesPerS' | 'diskWriteBytesPerS'
>;

function weight(row: Rates, memoryBytes: number, order: TopOrder): number {
  switch (order) {
    case 'cpu':
      return row.cpuPercent;
    case 'memory':
      return memoryBytes;
    case 'network':
      return row.rxBytesPerS + row.txBytesPerS;
    case 'disk':
      return row.diskReadBytesPerS + row.diskWriteBytesPerS;
    case 'name':
      return 0;
  }
}

/** Compares names in natural order, so that `web/2` sorts before `web/10`. */
const compare = (a: string, b: string): number => a.localeCompare(b, 'en', { numeric: true });

const right = 'right' as const;
const rates: readonly Column<Rates>[] = [
  { title: 'NET IN/S', align: right, cell: (row) => rateText(row.rxBytesPerS) },
  { title: 'NET OUT/S', align: right, cell: (row) => rateText(row.txBytesPerS) },
  { title: 'DISK READ/S', align: right, cell: (row) => rateText(row.diskReadBytesPerS) },
  { title: 'DISK WRITE/S', align: right, cell: (row) => rateText(row.diskWriteBytesPerS) },
];

export const hostColumns: readonly Column<HostRow>[] = [
  { title: 'CELL', cell: (row) => row.cellId },
  { title: 'CPU%', align: right, cell: (row) => row.cpuPercent.toFixed(1) },
  { title: 'CORES', align: right, cell: (row) => String(row.cores) },
  { title: 'LOAD', align: right, cell: (row) => row.load[0].toFixed(2) },
  { title: 'MEM', align: right, cell: (row) => share(row.memoryUsedBytes, row.memoryBytes) },
  { title: 'MEM%', align: right, cell: (row) => percent(row.memoryUsedBytes, row.memoryBytes) },
  { title: 'DISK', align: right, cell: (row) => share(row.diskUsedBytes, row.diskBytes) },
  { title: 'DISK%', align: right, cell: (row) => percent(row.diskUsedBytes, row.diskBytes) },
  ...rates,
  { title: 'CONTAINERS', align: right, cell: (row) => String(row.containers) },
];

export const containerColumns: readonly Column<ContainerRow>[] = [
  { title: 'INSTANCE', cell: (row) => row.name },
  { title: 'CELL', cell: (row) => row.cellId },
  { title: 'CPU%', align: right, cell: (row) => row.cpuPercent.toFixed(1) },
  { title: 'MEM', align: right, cell: (row) => share(row.memoryBytes, row.memoryLimitBytes) },
  { title: 'MEM%', align: right, cell: (row) => percent(row.memoryBytes, row.memoryLimitBytes) },
  ...rates,
  { title: 'PIDS', align: right, cell: (row) => String(row.pids) },
];

/** Formats usage as a percentage of the limit, or '' if there is no limit. */
const percent = (used: number, of = 0): string => (of <= 0 ? '' : String(Math.round((100 * used) / of)));

/** Formats usage and its limit, such as `512M/2G`. */
function share(used: number, of: number | undefined): string {
  const whole = of === undefined ? '' : `/${formatMb(Math.round(of / bytesPerMb))}`;
  return `${formatMb(Math.round(used / bytesPerMb))}${whole}`;
}

export const rateText = (bytesPerS: number): string => (bytesPerS < 1 ? '0' : formatBytes(bytesPerS));
