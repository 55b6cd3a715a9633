/** Describes a cell: its properties, its reservations and what cannot run there. */

import type { CellView } from '../../../api/endpoints.ts';
import type { ViewRow } from '../../../api/views/view-shapes.ts';
import { offerFacts } from '../../../api/workloads/option-facts.ts';
import { formatMb, grouped } from '../../../base/core/text.ts';
import { roughSpan } from '../../../base/core/words.ts';
import { outerOf } from '../../../model/address.ts';
import { cellLabels } from '../../../model/cell-labels.ts';
import { hostState } from '../../../model/display-state.ts';
import { requiredTagsOf, rootlessText } from '../../../model/rootless.ts';
import { hostProblemLines } from '../hosts/host-summary.ts';
import type { PageContext } from '../page.ts';
import type { TextLine } from '../text-line.ts';
import { gap, heading, timeText } from './lines.ts';

/** The host's state, or `unknown` until its record arrives. */
export const cellState = (cell: CellView | undefined): string => (cell ? hostState(cell) : 'unknown');

export function cellLines(
  cell: CellView,
  disks: readonly TextLine[],
  context: PageContext,
): readonly TextLine[] {
  const { presence } = cell;
  const labels = Object.entries(cellLabels(presence, cell.spec)).map(([name, value]) => `${name}=${value}`);
  const optional = (key: string, text: string): readonly TextLine[] => (text === '' ? [] : [{ key, text }]);
  return [
    ...hostProblemLines(presence.cellId, context),
    { key: 'state', text: cellState(cell), role: 'strong' },
    ...obstacleLines(cell, context),
    ...disks,
    { key: 'running', text: `${grouped(cell.instances)} instances, ${grouped(cell.tasks)} tasks` },
    ...roomLines(cell),
    { key: 'zone', text: presence.zone },
    ...optional('labels', labels.join(' ')),
    ...tagLines(cell),
    ...optional('volume drivers', presence.volumeDrivers.join(' ')),
    { key: 'platform', text: `${presence.os}/${presence.arch}, ${presence.engine.name}` },
    ...optional('runtimes', presence.runtimes.join(' ')),
    { key: 'address', text: outerOf(presence) },
    ...optional('mesh', presence.outerAddress ? `${presence.address}; see ":paths ${presence.cellId}"` : ''),
    {
      key: 'agent',
      text: `version ${presence.version}, connected ${timeText(presence.registeredAt, context)}`,
    },
  ];
}

/** @param largest the LRPs that need most memory, the largest first */
export function cannotLandLines(
  cell: CellView,
  largest: readonly ViewRow[],
  disks: readonly TextLine[],
  context: PageContext,
): readonly TextLine[] {
  const obstacles = [...hostProblemLines(cell.presence.cellId, context), ...obstacleLines(cell, context)];
  const tags = requiredTagsOf(cell.presence);
  const { rootless } = cell.presence;
  const takes =
    rootless === undefined ? 'Accepts any workload that fits on this host.' : rootlessText(rootless);
  return [
    ...(obstacles.length === 0 ? [{ text: takes, role: 'ok' as const }] : obstacles),
    ...(tags.length === 0
      ? []
      : [{ text: `Reserved for workloads with the tags ${tags.join(' ')}.`, role: 'warn' as const }]),
    ...disks,
    gap,
    heading('Reservations'),
    ...roomLines(cell),
    ...tagLines(cell),
    { key: 'zone', text: cell.presence.zone },
    { key: 'platform', text: `${cell.presence.os}/${cell.presence.arch}` },
    ...tooLargeLines(cell, largest),
  ];
}

/** Explains why the cell is unschedulable. Empty if it accepts new instances. */
function obstacleLines({ presence, spec }: CellView, context: PageContext): readonly TextLine[] {
  const lines: TextLine[] = [];
  const { engine } = presence;
  if (!engine.ok)
    lines.push({
      text: `Unschedulable: the container engine is not responding: ${engine.reason ?? 'unknown reason'}`,
      role: 'bad',
    });
  const drained = spec?.drain?.doneAt === undefined ? 'being drained' : 'drained';
  for (const [what, order] of [
    ['cordoned', spec?.cordon],
    [drained, spec?.drain],
  ] as const) {
    if (order === undefined) continue;
    const reason = order.reason === '' ? '' : `: ${order.reason}`;
    const when = `requested ${timeText(order.at, context)} by ${order.by}`;
    lines.push({ text: `Unschedulable: ${what}, ${when}${reason}`, role: 'warn' });
  }
  const deadlineAt = spec?.drain?.doneAt === undefined ? spec?.drain?.deadlineAt : undefined;
  if (deadlineAt !== undefined)
    lines.push({
      text: `Remaining workloads will be stopped in ${roughSpan(deadlineAt - context.now)}.`,
      role: 'warn',
    });
  return lines;
}

function roomLines(cell: CellView): readonly TextLine[] {
  const { presence, used } = cell;
  const { capacity, overheadMemoryMb = 0 } = presence;
  const room = (key: string, has: number, taken: number, say: (amount: number) => string): TextLine => ({
    key,
    text: `${say(Math.max(0, has - taken))} of ${say(has)} unreserved${taken > has ? `, overcommitted by ${say(taken - has)}` : ''}`,
    role: taken >= has ? 'bad' : 'text',
  });
  return [
    room('memory', capacity.memoryMb, used.memoryMb, formatMb),
    room('disk', capacity.diskMb, used.diskMb, formatMb),
    room('containers', capacity.containers, used.containers, grouped),
    ...(overheadMemoryMb === 0
      ? []
      : [{ key: 'overhead', text: `${formatMb(overheadMemoryMb)} of memory per container` }]),
    ...offerFacts(cell),
  ];
}

function tagLines({ presence }: CellView): readonly TextLine[] {
  const [requiredTags, optionalTags] = [requiredTagsOf(presence), presence.optionalTags];
  return [
    ...(requiredTags.length === 0 ? [] : [{ key: 'required tags', text: requiredTags.join(' ') }]),
    ...(optionalTags.length === 0 ? [] : [{ key: 'optional tags', text: optionalTags.join(' ') }]),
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
