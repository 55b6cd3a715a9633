/** Plan result types and their summary sentences. */

import { plural, someOf } from '../../../base/core/text.ts';
import type { Refusal } from '../../../model/actual-lrp.ts';
import { type DesiredLrp, wantedInstances } from '../../../model/desired-lrp.ts';
import { type CellId, instanceName, type ProcessGuid } from '../../../model/ids.ts';
import type { PlannedMove } from '../../../model/rebalance.ts';

export interface PlannedStop {
  readonly guid: ProcessGuid;
  readonly index: number;
  readonly from?: CellId | undefined;
}

/** An instance that could not be placed, and why. */
export interface PlannedRefusal {
  readonly guid: ProcessGuid;
  readonly index: number;
  readonly refusal: Refusal;
}

/** A volume whose home is drained. Its instances stay there until it has moved. */
export interface PlannedVolume {
  readonly volume: string;
  readonly from: CellId;
  /** Unset if no other cell could run its instances. */
  readonly to?: CellId;
  readonly bytes?: number;
  readonly instances: string[];
}

/** The result of a plan. The API calls it `Plan`. */
export interface PlanOutcome {
  readonly summary: string;
  readonly moves: PlannedMove[];
  /** Instances that would stop without a replacement, because they are scaled down or preempted. */
  readonly stops: PlannedStop[];
  readonly unplaced: PlannedRefusal[];
  readonly tasks: number;
  /** The volumes that must move. Set only for a drain. */
  readonly volumes?: PlannedVolume[];
  // The following fields are set only for an update.
  /** Instances that must stop before their replacements start. */
  readonly stopFirst?: StopFirst[];
  readonly warnings?: string[];
  readonly survives?: { readonly cell: boolean; readonly text: string } | undefined;
}

/** An instance that must stop first. `code` and `reason` explain why its replacement cannot run alongside it. */
export interface StopFirst {
  readonly guid: ProcessGuid;
  readonly index: number;
  readonly from: CellId;
  readonly code: string;
  readonly reason: string;
}

interface Played {
  readonly moves: readonly PlannedMove[];
  readonly unplaced: readonly PlannedRefusal[];
  readonly displaced: readonly PlannedStop[];
}

export function scaleSummary(
  before: DesiredLrp | undefined,
  next: DesiredLrp,
  played: Played,
  stops: number,
): string {
  const [from, to] = [before === undefined ? 0 : wantedInstances(before), wantedInstances(next)];
  const head =
    next.everyCell === true
      ? `${next.guid} would have one instance on each of ${plural(to, 'host')}`
      : `${next.guid} would go from ${from} to ${plural(to, 'instance')}`;
  return [
    head,
    played.moves.length > 0 ? `${startText(played.moves)}` : '',
    stops > 0 ? `${stops} would stop` : '',
    unplacedText(played),
  ]
    .filter((part) => part !== '')
    .join('; ');
}

export function drainSummary(cells: readonly CellId[], played: Played, tasks: number): string {
  const waits = tasks === 0 ? '' : `; it would wait for ${plural(tasks, 'task')}`;
  return `draining ${cellsText(cells)} ${moveText(played)}${waits}`;
}

export function loseSummary(loss: {
  readonly cells: readonly CellId[];
  /** The lost zone. Empty if the user listed individual cells. */
  readonly zone: string;
  readonly played: Played;
  readonly tasks: number;
  /** The storm guard would wait before it replaces anything. */
  readonly isHeld: boolean;
}): string {
  const { cells, zone, played, tasks, isHeld } = loss;
  const what = zone === '' ? cellsText(cells) : `zone ${zone} (${plural(cells.length, 'host')})`;
  const fails = tasks === 0 ? '' : `; ${plural(tasks, 'running task')} would fail`;
  const pauseNote = isHeld
    ? '; because so many hosts would fail at once, Skep would not replace their instances until you confirm that they are down (skep brain confirm-loss)'
    : '';
  return `losing ${what} ${moveText(played)}${fails}${pauseNote}`;
}

export function rebalanceSummary(moves: number, before: number, after: number): string {
  // The compatibility check compares this sentence with the released one.
  if (moves === 0) return `no move would make the cells more even (unevenness ${before.toFixed(3)})`;
  return `${plural(moves, 'move')} would reduce the imbalance score from ${before.toFixed(3)} to ${after.toFixed(3)}`;
}

interface PlayedUpdate extends Omit<Played, 'displaced'> {
  /** Number of instances with an outdated definition. */
  readonly outdated: number;
  readonly stopFirst: readonly StopFirst[];
}

export function updateSummary(
  {
    next,
    atOnce,
    canary,
  }: { readonly next: DesiredLrp; readonly atOnce: number; readonly canary?: number | undefined },
  { outdated, stopFirst, unplaced, moves }: PlayedUpdate,
): string {
  const [refused] = unplaced;
  const added = moves.length - outdated;
  if (refused !== undefined) {
    const name = instanceName(refused.guid, refused.index);
    return `${next.guid} would roll back, because ${name} could not be scheduled (${refused.refusal.message})`;
  }

  const more = added > 0 ? `; ${added} more would start` : '';
  if (outdated === 0) return `no instance of ${next.guid} would be replaced${more}`;
  const turns = outdated === 1 ? '' : `, ${Math.min(atOnce, outdated)} at a time`;
  const stops = stopFirst.length === 0 ? '' : `; ${stopFirst.length} would be stopped before being replaced`;
  const waits =
    canary === undefined ? '' : `; after replacing ${canary}, the update would wait for your approval`;
  return `${plural(outdated, 'instance')} of ${next.guid} would be replaced${turns}${stops}${more}${waits}`;
}

function moveText(played: Played): string {
  const { moves, unplaced } = played;
  if (moves.length === 0 && unplaced.length === 0) return 'would move nothing';
  const lost = unplacedText(played);
  if (moves.length === 0) return `would move nothing; ${lost}`;
  const text = `would move ${plural(moves.length, 'instance')} to ${plural(targets(moves), 'other host')}`;
  return lost === '' ? `${text}: everything fits` : `${text}; ${lost}`;
}

function startText(moves: readonly PlannedMove[]): string {
  return `${moves.length} would start on ${plural(targets(moves), 'host')}`;
}

const targets = (moves: readonly PlannedMove[]): number => new Set(moves.map(({ to }) => to)).size;

/** Describes what could not be placed or would be preempted. Empty if there is nothing. */
function unplacedText({ unplaced, displaced }: Played): string {
  const stops = displaced.length === 0 ? '' : `${displaced.length} with lower priority would be preempted`;
  if (unplaced.length === 0) return stops;
  const reasons = [...new Set(unplaced.map(({ refusal }) => refusal.message))].sort();
  const more = reasons.length > 2 ? `; and ${plural(reasons.length - 2, 'more reason')}` : '';
  const refused = `${unplaced.length} could not be scheduled (${reasons.slice(0, 2).join('; ')}${more})`;
  return stops === '' ? refused : `${refused}; ${stops}`;
}

const cellsText = (cells: readonly CellId[]): string => someOf(cells, cells.length <= 4 ? 4 : 3);
