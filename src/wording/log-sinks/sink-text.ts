/** Log sink text for `skep sink` and the problem list. */

import type { SinkCell } from '../../api/log-sinks/sink-routes.ts';
import { plural, someOf } from '../../base/core/text.ts';

export const cellsText = (cells: readonly Pick<SinkCell, 'cellId'>[]): string =>
  `${cells.length === 1 ? 'host' : 'hosts'} ${someOf(
    cells.map(({ cellId }) => cellId),
    5,
  )}`;

export const linesText = (applications: readonly string[]): string =>
  applications.length === 0 ? 'all logs' : `logs from ${applications.join(', ')}`;

/** Describes permanently lost logs from these cells. `at` is the time of the latest loss. */
export function lossesOf(cells: readonly SinkCell[]): { readonly text: string; readonly at: number }[] {
  return (['refused', 'deleted'] as const).flatMap((field) => {
    const hit = cells.filter((cell) => cell[field] !== undefined);
    const last = hit.toSorted((a, b) => (b[field]?.at ?? 0) - (a[field]?.at ?? 0))[0];
    if (last === undefined) return [];
    const count = hit.reduce((sum, cell) => sum + (cell[field]?.count ?? 0), 0);
    const text =
      field === 'refused'
        ? `Loki rejected ${plural(count, 'line')} from ${cellsText(hit)}: ${last.refused?.reason}`
        : `${cellsText(hit)} deleted old logs from ${plural(count, 'container')} before they could be sent`;
    return { text, at: last[field]?.at ?? 0 };
  });
}
