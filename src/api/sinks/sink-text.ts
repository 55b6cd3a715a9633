/** What `skep sink` and the problems say about sinks. */
import { plural, someOf } from '../../base/core/text.ts';
import type { SinkCell } from './sink-routes.ts';

export const cellsText = (cells: readonly Pick<SinkCell, 'cellId'>[]): string =>
  `${cells.length === 1 ? 'cell' : 'cells'} ${someOf(
    cells.map(({ cellId }) => cellId),
    5,
  )}`;

export const linesText = (applications: readonly string[]): string =>
  applications.length === 0 ? 'all lines' : `lines of ${applications.join(', ')}`;

export const olderText = (cells: readonly Pick<SinkCell, 'cellId'>[]): string =>
  `${cellsText(cells)} ${cells.length === 1 ? 'runs an older release, and sends' : 'run an older release, and send'} no lines`;

/** What will never arrive from these cells. `at`: when it happened last. */
export function lossesOf(cells: readonly SinkCell[]): { readonly text: string; readonly at: number }[] {
  return (['refused', 'deleted'] as const).flatMap((field) => {
    const hit = cells.filter((cell) => cell[field] !== undefined);
    const last = hit.toSorted((a, b) => (b[field]?.at ?? 0) - (a[field]?.at ?? 0))[0];
    if (last === undefined) return [];
    const count = hit.reduce((sum, cell) => sum + (cell[field]?.count ?? 0), 0);
    const text =
      field === 'refused'
        ? `Loki has refused ${plural(count, 'line')} of ${cellsText(hit)}: ${last.refused?.reason}`
        : `${cellsText(hit)} deleted old lines of ${plural(count, 'container')} before they were sent`;
    return { text, at: last[field]?.at ?? 0 };
  });
}
