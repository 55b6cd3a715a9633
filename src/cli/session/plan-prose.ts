/** Formats a plan: a summary, then tables of instances that cannot be scheduled, would stop, or would move. */

import { obstacleLines } from '../../api/failover/verdict.ts';
import type { Plan } from '../../api/status/plan-shapes.ts';
import { instanceName } from '../../model/instance-name.ts';
import { sizeText } from '../../wording/volumes/volume-text.ts';
import { escapeLines } from '../core/escape.ts';
import type { Paint } from '../core/format.ts';
import { type Column, renderTable } from '../core/table.ts';

/** The number of rows to show per table without `-o wide`. */
const rowsMax = 40;

type Move = Plan['moves'][number];
type Refused = Plan['unplaced'][number];
type Stop = Plan['stops'][number];

const nameOf = (row: { readonly guid: string; readonly index: number }): string =>
  instanceName(row.guid, row.index);

const moveColumns: readonly Column<Move>[] = [
  { title: 'INSTANCE', cell: nameOf },
  { title: 'FROM', cell: ({ from }) => from ?? '' },
  { title: 'TO', cell: ({ to }) => to },
];

const refusedColumns: readonly Column<Refused>[] = [
  { title: 'NO PLACE FOR', cell: nameOf },
  { title: 'NEAREST', cell: ({ refusal }) => refusal.nearest?.cellId ?? '' },
  { title: 'LACKS', cell: ({ refusal }) => refusal.nearest?.lacks ?? '' },
  { title: 'WHY', cell: ({ refusal }) => refusal.message },
];

const stopColumns: readonly Column<Stop>[] = [
  { title: 'WOULD STOP', cell: nameOf },
  { title: 'ON', cell: ({ from }) => from ?? '' },
];

export type PlannedVolume = NonNullable<Plan['volumes']>[number];

export const volumeColumns: readonly Column<PlannedVolume>[] = [
  { title: 'VOLUME TO MOVE', cell: ({ volume }) => volume },
  { title: 'SIZE', align: 'right', cell: ({ bytes }) => sizeText(bytes) },
  { title: 'FROM', cell: ({ from }) => from },
  { title: 'TO', cell: ({ to }) => to ?? 'no suitable host' },
  { title: 'MOUNTED BY', cell: ({ instances }) => instances.join(', ') },
];

export interface PlanTextOptions {
  readonly paint: Paint;
  readonly headers: boolean;
  /** Show every row. */
  readonly wide: boolean;
}

/** Unschedulable instances come first, because they matter most. */
export function planLines(plan: Plan, options: PlanTextOptions): string[] {
  const colour = plan.unplaced.length === 0 ? 'green' : 'red';
  return [
    options.paint(colour, escapeLines(plan.summary)),
    ...(plan.applications ?? []).flatMap((one) =>
      [one.summary, ...obstacleLines(one)].map((line) => escapeLines(line)),
    ),
    ...volumeRemedy(plan),
    ...section(refusedColumns, plan.unplaced, options),
    ...section(volumeColumns, plan.volumes ?? [], options),
    ...section(stopColumns, plan.stops, options),
    ...section(moveColumns, plan.moves, options),
  ];
}

/** The instances that could not be scheduled even if the drain moved their volumes. */
export function unplacedAfterMoves({ unplaced, volumes = [] }: Plan): Plan['unplaced'] {
  const helped = new Set(volumes.flatMap(({ to, instances }) => (to === undefined ? [] : instances)));
  return unplaced.filter(({ guid, index }) => !helped.has(instanceName(guid, index)));
}

/** The plan assumes that volumes stay in place, so mention when --move-volumes would help. */
function volumeRemedy(plan: Plan): string[] {
  const count = plan.unplaced.length - unplacedAfterMoves(plan).length;
  const what =
    count === 1 ? '1 of these instances with its volume' : `${count} of these instances with their volumes`;
  return count === 0 ? [] : [`However, draining with --move-volumes would move ${what}.`];
}

function section<T>(
  columns: readonly Column<T>[],
  rows: readonly T[],
  { headers, wide }: PlanTextOptions,
): string[] {
  if (rows.length === 0) return [];
  const shown = wide ? rows : rows.slice(0, rowsMax);
  const lines = ['', ...renderTable(columns, shown, { headers, wide })];
  const left = rows.length - shown.length;
  return left === 0 ? lines : [...lines, `… and ${left} more (use -o wide to show all)`];
}
