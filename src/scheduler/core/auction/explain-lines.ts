/** The lines of the decision trace, one JSON object each. docs/reference/placement.md says how to read them. */

import { appendTo } from '../../../base/core/collections.ts';
import type { Refusal } from '../../../model/actual-lrp.ts';
import type { Placement, ScoredCell, Unplaced, Work } from '../../../model/auction.ts';
import { instanceName } from '../../../model/ids.ts';
import { moveText } from '../../../model/move-cause.ts';
import type { Decision } from '../decision.ts';

/** One line of the trace, discriminated by `kind`. */
export interface ExplainLine {
  readonly kind: 'placed' | 'refused' | 'decided' | 'pass';
  readonly [field: string]: unknown;
}

/** How many subjects a line names. `count` has the full number. */
const listedMax = 20;

/** Where work was placed, with the score of that cell and of the second best. */
export function placementLine({ work, cellId, why }: Placement): ExplainLine {
  return {
    kind: 'placed',
    subject: subjectOf(work),
    cell: cellId,
    ...(why === undefined ? {} : { chosen: scored(why.chosen) }),
    ...(why?.runnerUp === undefined ? {} : { runnerUp: scored(why.runnerUp) }),
  };
}

function scored({ cellId, terms, score, ...place }: ScoredCell): unknown {
  const rounded = Object.fromEntries(Object.entries(terms).map(([name, value]) => [name, round(value)]));
  return { cell: cellId, ...place, score: round(score), terms: rounded };
}

/** Rounds for display only. The auction compares at full precision. */
const round = (value: number): number => Number(value.toFixed(6));

/** Returns one line for each group of workloads with the same refusal. */
export function refusalLines(unplaced: readonly Unplaced[]): ExplainLine[] {
  const groups = new Map<Refusal, Work[]>();
  for (const { work, refusal } of unplaced) appendTo(groups, refusal, work);
  return [...groups].map(([{ message, ...rest }, works]) => ({
    kind: 'refused',
    subjects: works.slice(0, listedMax).map(subjectOf),
    count: works.length,
    reason: message,
    ...rest,
  }));
}

/** @param isWritten false if the write conflicted, in which case the brain decides again */
export function decisionLine(decision: Decision, isWritten: boolean): ExplainLine {
  const { kind, because, lostCell } = decision;
  return {
    kind: 'decided',
    rule: kind,
    ...aboutOf(decision),
    because: moveText(because),
    cause: because,
    ...(lostCell === undefined ? {} : { lostCell }),
    ...(isWritten ? {} : { conflict: true }),
  };
}

/** Returns the decision's subject and its current state. */
function aboutOf(decision: Decision): Readonly<Record<string, unknown>> {
  switch (decision.kind) {
    case 'create':
      return { subject: instanceName(decision.guid, decision.index) };
    case 'recover':
      return instanceOf(decision.suspect.value);
    case 'exchange':
      return instanceOf(decision.old.value);
    case 'delete':
    case 'retire':
    case 'replace':
    case 'suspect':
    case 'evacuate':
    case 'remind':
    case 'prepare':
    case 'turnAway':
    case 'welcomeBack':
    case 'bind':
    case 'unclaim':
    case 'complete':
    case 'restart':
      return instanceOf(decision.record.value);
    case 'forget':
      return { subject: decision.desired.value.guid };
    case 'failTask':
    case 'unassignTask':
    case 'deleteTask': {
      const { guid, state, cellId } = decision.task.value;
      return { subject: guid, state, cell: cellId };
    }
    case 'finishDrain':
    case 'undrain':
      return { cell: decision.spec.value.cellId };
    case 'stepRollout': {
      const { guid, id } = decision.rollout.value;
      return { subject: guid, rollout: id, turns: decision.next?.turns.map(({ index }) => index) ?? [] };
    }
    case 'assignCells':
      return { subject: decision.desired.value.guid, cells: decision.because.count };
    case 'progressRebalance':
      return { movesLeft: decision.moves.length };
  }
}

function instanceOf(record: {
  readonly guid: string;
  readonly index: number;
  readonly state: string;
  readonly cellId?: string | undefined;
}): Readonly<Record<string, unknown>> {
  const { guid, index, state, cellId } = record;
  return { subject: instanceName(guid, index), state, cell: cellId };
}

function subjectOf(work: Work): string {
  return work.kind === 'task' ? work.guid : instanceName(work.guid, work.index);
}
