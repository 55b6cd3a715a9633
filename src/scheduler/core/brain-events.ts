/** Events for the brain's actions. Instances of one LRP with the same reason share one event. */

import { someOf } from '../../base/core/text.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import type { Placement, Unplaced } from '../../model/auction.ts';
import type { ClusterEvent, EventType } from '../../model/event.ts';
import type { EventFacts } from '../../model/event-facts.ts';
import { type CellId, instanceName, type Millis } from '../../model/ids.ts';
import { isBound } from '../../model/instance-problem.ts';
import { moveText } from '../../model/move-cause.ts';
import { closestMatch } from '../../model/refusal-text.ts';
import type { Rollout } from '../../model/rollout.ts';
import type { Versioned } from '../../store/core/versioned.ts';
import type { CellDecision, Decision, DecisionOf, TaskDecision } from './decision.ts';

/** What happened to one instance or task, before similar entries are merged. */
interface Line {
  readonly type: EventType;
  readonly guid: string;
  /** Undefined for a task. */
  readonly index: number | undefined;
  readonly text: string;
  readonly cellId: string | undefined;
  readonly cause?: ClusterEvent['cause'];
  readonly facts?: EventFacts;
}

/** Maximum ranges or cells listed in a message. The rest are only counted. */
const listedMax = 8;
/** How many indexes the cause of an event lists. */
const indexesMax = 100;

/** Returns the events for committed decisions. */
export function decisionEvents(decisions: readonly Decision[], now: Millis): ClusterEvent[] {
  return together(decisions.flatMap(decisionLine), now);
}

function decisionLine(decision: Decision): Line[] {
  return linesOf(decision).map((line) => ({ ...line, cause: { ...decision.because, ...line.facts } }));
}

const renewals: ReadonlySet<string> = new Set(['restarted', 'updated', 'returned']);
const whatFollows = ({ because: { volume } }: Decision): string =>
  volume === undefined
    ? 'a replacement will start on another host'
    : `its replacement is waiting for volume ${volume}`;

function linesOf(decision: Decision): Line[] {
  const { kind } = decision;
  const because = moveText(decision.because);
  switch (kind) {
    case 'replace':
      return [actualLine('instance.suspect', decision.record, `${because}; ${whatFollows(decision)}`)];
    case 'suspect':
      return [
        actualLine(
          'instance.suspect',
          decision.record,
          `${because}; ${isBound(decision.record.value) ? 'waiting for the host to reconnect' : decision.record.value.presence === 'EVACUATING' ? 'the instance is kept until its replacement is ready' : 'not replaced yet, because the host may reconnect'}`,
        ),
      ];
    case 'evacuate': {
      const what = renewals.has(decision.because.code)
        ? 'a replacement instance is started first'
        : whatFollows(decision);
      return [actualLine('instance.evacuating', decision.record, `${because}; ${what}`)];
    }
    case 'remind':
      return [actualLine('instance.stuck', decision.record, `has not stopped: ${because}`)];
    case 'finishDrain':
    case 'undrain':
      return [drainLine(decision, because)];
    case 'progressRebalance': {
      if (decision.moves.length > 0) return [];
      const text = `the rebalance requested by ${decision.rebalance.value.by} has finished`;
      return [{ type: 'brain.rebalance', guid: 'brain', index: undefined, text, cellId: undefined }];
    }
    case 'stepRollout':
      return rolloutLine(decision);
    case 'assignCells':
      return [cellsLine(decision)];
    case 'retire':
      return [actualLine('instance.retired', decision.record, `stopping: ${because}`)];
    case 'delete':
      return [
        actualLine(
          'instance.retired',
          decision.record,
          `${['RUNNING', 'CLAIMED'].includes(decision.record.value.state) ? 'abandoned' : 'removed'}: ${because}`,
        ),
      ];
    case 'recover':
      return [actualLine('instance.recovered', decision.suspect, because)];
    case 'exchange':
      return [actualLine('instance.recovered', decision.old, because)];
    case 'unclaim':
      return [actualLine('instance.unplaced', decision.record, `rescheduling: ${because}`)];
    case 'failTask':
      return [taskLine('task.completed', decision, `failed: ${because}`)];
    case 'unassignTask':
      return [taskLine('task.rejected', decision, `rescheduling: ${because}`)];
    // These are already explained by another event: a new LRP, a crash, a removal or a completion.
    case 'create':
    case 'prepare':
    case 'turnAway':
    case 'welcomeBack':
    case 'bind':
    case 'restart':
    case 'complete':
    case 'forget':
    case 'deleteTask':
      return [];
  }
}

/** The API logs the start of a rollout and any operator actions on it. */
function rolloutLine({ rollout: { value }, next }: DecisionOf<'stepRollout'>): Line[] {
  const text = value.ended === undefined ? rolloutNews(value, next) : undefined;
  if (text === undefined) return [];
  const returnsTo = value.change?.back === undefined && next?.change?.back ? next.change.from : undefined;
  const isDone =
    next?.ended !== undefined && next.ended.problem === undefined && next.change?.back === undefined;
  const facts = isDone ? { isDone } : returnsTo === undefined ? {} : { returnsTo };
  return [{ type: 'lrp.changed', guid: value.guid, index: undefined, text, cellId: undefined, facts }];
}

/** Returns undefined for ordinary progress. */
function rolloutNews(before: Rollout, next: Rollout | undefined): string | undefined {
  const { kind, by, change } = before;
  if (next === undefined || next.ended !== undefined) return rolloutEnd(before, next);
  if (change === undefined || next.change === undefined) return undefined;

  const what = `the ${kind} to version ${change.to} requested by ${by}`;
  const { pause, back } = next.change;
  if (pause?.problem !== undefined && change.pause === undefined) {
    return pause.problem.code === 'canary'
      ? `${what} is waiting for approval: ${pause.problem.text}`
      : `${what} is paused: ${pause.problem.text}`;
  }
  if (back === undefined || change.back !== undefined) return undefined;
  return `${what} failed: ${back.problem.text}; rolling back to version ${change.from}`;
}

function rolloutEnd({ kind, by, change }: Rollout, next: Rollout | undefined): string {
  const target = change === undefined ? '' : ` to version ${change.to}`;
  const what = `the ${kind}${target} requested by ${by}`;
  if (next?.ended === undefined) return `${what} was cancelled because the service was removed`;

  const { done, of, problem } = next.ended;
  const count = `${done} of ${of} instances replaced`;
  if (next.change?.back !== undefined) {
    return `rolled back to version ${next.change.from}: ${done} of ${of} instances are running it`;
  }

  return problem === undefined
    ? `${what} finished: ${count}`
    : `${what} stopped: ${problem.text}; ${count}, the rest are unchanged`;
}

/** Describes the cells added to and removed from an `everyCell` LRP. */
function cellsLine({ desired, cells, because }: DecisionOf<'assignCells'>): Line {
  const { guid, cells: before = [] } = desired.value;
  const beyond = (some: readonly (string | null)[], others: readonly (string | null)[]): string[] => {
    const known = new Set(others);
    return some.filter((cellId) => cellId !== null && !known.has(cellId)) as string[];
  };
  const [come, gone] = [beyond(cells, before), beyond(before, cells)];
  const news = [
    ...(come.length === 0 ? [] : [`adding an instance on ${clipped(come)}`]),
    ...(gone.length === 0 ? [] : [`removing its instance from ${clipped(gone)}`]),
  ];
  const text = [moveText(because), ...news].join('; ');
  return { type: 'lrp.changed', guid, index: undefined, text, cellId: undefined };
}

function actualLine(type: EventType, { value }: Versioned<ActualLrp>, text: string): Line {
  const facts = value.presence === 'ORDINARY' ? {} : { isOld: true };
  return { type, guid: value.guid, index: value.index, text, cellId: value.cellId, facts };
}

function taskLine(type: EventType, { task }: TaskDecision, text: string): Line {
  return { type, guid: task.value.guid, index: undefined, text, cellId: task.value.cellId };
}

interface PlacedGroup {
  readonly indexes: number[];
  readonly cells: Map<string, number>;
}

/**
 * Returns one event per LRP for committed placements. Tasks are logged when they start.
 *
 * @param unheard cells that are not responding to the leader, and so are used last
 *
 * @param max how many LRPs get an event. The rest are only counted
 */
export function placedEvents(
  placements: readonly Placement[],
  now: Millis,
  unheard: ReadonlySet<CellId> = new Set(),
  max = Number.POSITIVE_INFINITY,
): { readonly events: ClusterEvent[]; readonly more: number } {
  const byGuid = new Map<string, PlacedGroup>();
  const others = new Set<string>();
  for (const { work, cellId } of placements) {
    if (work.kind !== 'lrp') continue;
    let group = byGuid.get(work.guid);
    if (group === undefined) {
      if (byGuid.size >= max) {
        others.add(work.guid);
        continue;
      }
      group = { indexes: [], cells: new Map() };
      byGuid.set(work.guid, group);
    }
    group.indexes.push(work.index);
    group.cells.set(cellId, (group.cells.get(cellId) ?? 0) + 1);
  }
  const events = [...byGuid].map(([guid, group]) => placedEvent(guid, group, now, unheard));
  return { events, more: others.size };
}

function placedEvent(
  guid: string,
  { indexes, cells }: PlacedGroup,
  now: Millis,
  unheard: ReadonlySet<CellId>,
): ClusterEvent {
  const subject = subjectOf(guid, indexes);
  const [onlyCell] = cells.keys();
  const cellId = cells.size === 1 ? onlyCell : undefined;
  const where = cells.size === 1 ? `on ${onlyCell}` : spreadText(cells);
  const what =
    indexes.length === 1 ? 'placed' : `${indexes.length} instances (${rangesText(indexes)}) placed`;
  const text = `${what} ${where}${unheardText(cells, unheard)}`;
  return { ...event('instance.placed', now, subject, text, cellId), ...countOf(indexes) };
}

const countOf = ({ length }: readonly number[]): Pick<ClusterEvent, 'count'> =>
  length > 1 ? { count: length } : {};

/** Describes the unresponsive cells, and whether any had to be used. */
function unheardText(cells: ReadonlyMap<string, number>, unheard: ReadonlySet<CellId>): string {
  if (unheard.size === 0) return '';
  const all = [...unheard].sort();
  const taken = all.filter((cellId) => cells.has(cellId));
  if (taken.length === 0) return `; skipped ${clipped(all)} (not responding to the leader)`;
  return `; ${clipped(taken)} did not respond to the leader, but no other host was available`;
}

/** Returns one event per LRP and message for new placement failures. */
export function unplacedEvents(unplaced: readonly Unplaced[], now: Millis): ClusterEvent[] {
  const lines = unplaced.flatMap(({ work, refusal }): Line[] => {
    if (work.kind !== 'lrp') return [];
    const nearest = closestMatch(refusal);

    // Only an operator can end the wait for a volume's host, so the event explains how.
    const ways = refusal.cause?.code === 'volume-home' && nearest === '' ? `; ${refusal.change}` : '';
    const text = `cannot be scheduled: ${refusal.message}${nearest}${ways}`;
    const { guid, index } = work;
    return [{ type: 'instance.unplaced', guid, index, text, cellId: undefined, cause: refusal.cause }];
  });
  return together(lines, now);
}

/** Returns events for tasks that used up an attempt. */
export function rejectedEvents(unplaced: readonly Unplaced[], now: Millis): ClusterEvent[] {
  const lines = unplaced.flatMap(({ work, refusal }): Line[] => {
    if (work.kind !== 'task') return [];
    const text = `cannot be scheduled: ${refusal.message}`;
    const { guid } = work;
    return [{ type: 'task.rejected', guid, index: undefined, text, cellId: undefined, cause: refusal.cause }];
  });
  return together(lines, now);
}

/** Merges identical entries for the same LRP into one event. */
function together(lines: readonly Line[], now: Millis): ClusterEvent[] {
  const groups = Map.groupBy(lines, (line) =>
    [line.type, line.guid, line.cellId ?? '', line.text, line.facts?.isOld].join('\n'),
  );
  return [...groups.values()].map((group) => {
    const { type, guid, text, cellId, cause } = group[0] as Line;
    const indexes = group.flatMap(({ index }) => (index === undefined ? [] : [index]));
    const several = indexes.length > 1 ? `${indexes.length} instances (${rangesText(indexes)}): ` : '';
    const base = event(type, now, subjectOf(guid, indexes), several + text, cellId);
    const which = indexes.length > 1 && indexes.length <= indexesMax ? { indexes } : {};

    return {
      ...base,
      ...countOf(indexes),
      ...(cause === undefined ? {} : { cause: { ...cause, ...which } }),
    };
  });
}

export function event(
  type: EventType,
  at: Millis,
  subject: string,
  message: string,
  cellId?: string,
): ClusterEvent {
  return { v: 1, type, at, subject, message, ...(cellId === undefined ? {} : { cellId }) };
}

function subjectOf(guid: string, indexes: readonly number[]): string {
  const [index] = indexes;
  return indexes.length === 1 && index !== undefined ? instanceName(guid, index) : guid;
}

function spreadText(cells: ReadonlyMap<string, number>): string {
  const all = [...cells]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([cellId, count]) => `${count} on ${cellId}`);
  return clipped(all);
}

/** Formats indexes as ranges, such as `0-5, 9`. */
function rangesText(indexes: readonly number[]): string {
  const sorted = [...indexes].sort((a, b) => a - b);
  const ranges: string[] = [];
  for (let start = 0; start < sorted.length; ) {
    let end = start;
    while (sorted[end + 1] === (sorted[end] as number) + 1) end++;
    ranges.push(end === start ? `${sorted[start]}` : `${sorted[start]}-${sorted[end]}`);
    start = end + 1;
  }
  return clipped(ranges);
}

const clipped = (parts: readonly string[]): string => someOf(parts, listedMax);

function drainLine({ kind, spec }: CellDecision, because: string): Line {
  const { cellId } = spec.value;
  const [type, what] =
    kind === 'undrain'
      ? (['cell.undrained', 'is no longer drained'] as const)
      : (['cell.drained', 'is drained'] as const);
  return { type, guid: cellId, index: undefined, text: `${what}: ${because}`, cellId };
}
