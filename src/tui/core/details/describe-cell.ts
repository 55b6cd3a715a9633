/** The text of a host's describe and why pages. */

import type { CellView } from '../../../api/endpoints.ts';
import type { ViewRow } from '../../../api/views/view-shapes.ts';
import { formatMb } from '../../../base/core/text.ts';
import { hostState } from '../../../model/display-state.ts';
import { requiredTagsOf, rootlessText } from '../../../model/rootless.ts';
import type { Fact } from '../../../wording/descriptions/description.ts';
import {
  describeHost,
  obstacleFacts,
  reservationFacts,
  tagFacts,
} from '../../../wording/descriptions/host.ts';
import { gap, heading } from '../answer-lines.ts';
import { descriptionLines, factLine, timeFormatOf } from '../description-lines.ts';
import { hostProblemLines } from '../hosts/host-summary.ts';
import type { PageContext } from '../page.ts';
import type { TextLine } from '../text-line.ts';

/** The host's state, or `unknown` until its record arrives. */
export const cellState = (cell: CellView | undefined): string => (cell ? hostState(cell) : 'unknown');

export function cellLines(cell: CellView, disks: readonly Fact[], context: PageContext): readonly TextLine[] {
  const { cellId, outerAddress } = cell.presence;
  return [
    ...hostProblemLines(cellId, context),
    ...descriptionLines(describeHost(cell, timeFormatOf(context), { disks })),
    ...(outerAddress === undefined ? [] : [{ key: 'connections', text: `see ":paths ${cellId}"` }]),
  ];
}

/** @param largest the LRPs that need most memory, the largest first */
export function cannotLandLines(
  cell: CellView,
  largest: readonly ViewRow[],
  disks: readonly Fact[],
  context: PageContext,
): readonly TextLine[] {
  const obstacles = [
    ...hostProblemLines(cell.presence.cellId, context),
    ...obstacleFacts(cell, timeFormatOf(context)).map(factLine),
  ];
  const tags = requiredTagsOf(cell.presence);
  const { rootless } = cell.presence;
  const takes =
    rootless === undefined ? 'Accepts any workload that fits on this host.' : rootlessText(rootless);
  return [
    ...(obstacles.length === 0 ? [{ text: takes, role: 'ok' as const }] : obstacles),
    ...(tags.length === 0
      ? []
      : [{ text: `Reserved for workloads with the tags ${tags.join(' ')}.`, role: 'warn' as const }]),
    ...disks.map(factLine),
    gap,
    heading('Reservations'),
    ...[...reservationFacts(cell), ...tagFacts(cell.presence)].map(factLine),
    { key: 'zone', text: cell.presence.zone },
    { key: 'platform', text: `${cell.presence.os}/${cell.presence.arch}` },
    ...tooLargeLines(cell, largest),
  ];
}

/** The largest LRPs for which the cell has too little free memory. */
function tooLargeLines({ presence, used }: CellView, largest: readonly ViewRow[]): readonly TextLine[] {
  const free = presence.capacity.memoryMb - used.memoryMb - (presence.overheadMemoryMb ?? 0);
  const large = largest.filter(({ values }) => Number(values['memoryMb'] ?? 0) > free);
  if (large.length === 0) return [];
  return [
    gap,
    heading('Too large for the unreserved memory'),
    ...large.map(({ key, values }) => ({
      key,
      text: `${formatMb(Number(values['memoryMb'] ?? 0))} per instance`,
    })),
  ];
}
