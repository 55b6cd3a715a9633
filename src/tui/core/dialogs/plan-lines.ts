/** The sections of a plan, and lines shared by several kinds of change. */

import type { Plan, Survives } from '../../../api/status/plan-shapes.ts';
import type { Status } from '../../../api/status/status-shapes.ts';
import { someOf } from '../../../base/core/text.ts';
import { instanceName } from '../../../model/instance-name.ts';
import { refusalText } from '../../../model/refusal-text.ts';
import type { Role } from '../screen/theme.ts';

export interface Line {
  readonly text: string;
  readonly role: Role;
}

/** The sections in display order. Empty sections are omitted. */
export interface PlanParts {
  /** The plan's main changes. */
  readonly changes: readonly Line[];
  /** Which instances stop and start again, and where. */
  readonly replaces?: readonly Line[];
  /** The things that the change leaves untouched. */
  readonly keeps?: readonly Line[];
  /** Which failures the cluster tolerates after the change. */
  readonly survives?: readonly Line[];
  /** How to undo the change. */
  readonly undo?: readonly Line[];
}

export const partNames = ['changes', 'replaces', 'keeps', 'survives', 'undo'] as const;

/** Converts strings to plain text lines, skipping empty ones. */
export const say = (...texts: readonly string[]): readonly Line[] =>
  texts.filter((text) => text !== '').map((text) => ({ text, role: 'text' }));

/** Above this many instances on a cell, show a count instead of names. */
const namesMax = 6;
const refusedMax = 20;

/** Lists unschedulable instances first, then those that stop, then where new ones start. */
export function planLines(plan: Plan): readonly Line[] {
  return [
    ...refusedLines(plan),
    ...(plan.warnings ?? []).map((text): Line => ({ text, role: 'warn' })),
    ...groupLines('stops on', plan.stops, (stop) => stop.from ?? 'no host'),
    ...groupLines('starts on', plan.moves, (move) => move.to),
    ...(plan.tasks === 0 ? [] : [{ text: `tasks on these hosts: ${plan.tasks}`, role: 'warn' as const }]),
  ];
}

function refusedLines({ unplaced }: Plan): readonly Line[] {
  const lines = unplaced.slice(0, refusedMax).flatMap(({ guid, index, refusal }): Line[] => {
    const line: Line = {
      text: `cannot schedule ${instanceName(guid, index)}: ${refusalText(refusal)}`,
      role: 'bad',
    };
    return refusal.change === undefined
      ? [line]
      : [line, { text: `  possible fix: ${refusal.change}`, role: 'hint' }];
  });
  const more = unplaced.length - refusedMax;
  return more > 0 ? [...lines, { text: `and ${more} more cannot be scheduled`, role: 'bad' }] : lines;
}

interface Named {
  readonly guid: string;
  readonly index: number;
}

function groupLines<T extends Named>(
  what: string,
  rows: readonly T[],
  cellOf: (row: T) => string,
): readonly Line[] {
  return [...Map.groupBy(rows, (row) => cellOf(row))]
    .sort(([a, first], [b, second]) => second.length - first.length || (a < b ? -1 : 1))
    .map(([cell, group]) => ({ text: `${what} ${cell}: ${namesOf(group)}`, role: 'text' as const }));
}

function namesOf(rows: readonly Named[]): string {
  if (rows.length > namesMax) return `${rows.length} instances`;
  return rows.map(({ guid, index }) => instanceName(guid, index)).join(', ');
}

/**
 * Describes the cluster's fault tolerance. For a change that needs more capacity, the outcome has not been computed, so
 * only the current tolerance is shown.
 */
export function survivesLines(status: Status | undefined, needsRoom = false): readonly Line[] {
  if (status?.survives === undefined) return [];
  const loss = lossText(status.survives);
  return say(needsRoom ? `currently ${loss}` : `${loss} (unchanged)`);
}

const lossesMax = 3;

/** Describes which failures are tolerated, such as `the loss of any host except host-e`. */
function lossText({ cell, cellCount, worstCells, zone, worstZones, unchecked }: Survives): string {
  if (cell && unchecked !== undefined) return `unknown: ${unchecked}`;
  const [worstZone] = worstZones;
  const zones = zone ? ' or zone' : worstZone === undefined ? '' : `, but not of zone ${worstZone.name}`;
  if (cell) return `the loss of any one host${zones}`;
  if (worstCells.length === 0 || worstCells.length >= cellCount) return 'no host failure';
  const names = worstCells.map(({ name }) => name);
  return `the loss of any host except ${someOf(names, lossesMax)}`;
}
