/**
 * Computes the health and reason for an instance, LRP or task row. `why` contains no relative times: timestamps are
 * separate columns, which the client formats.
 */

import type { Severity } from '../../api/views/view-columns.ts';
import type { Scalar } from '../../api/views/view-shapes.ts';
import { pullingWords, roughSpan } from '../../base/core/words.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { CellId, Millis } from '../../model/ids.ts';
import { imagesToRun } from '../../model/image-name.ts';
import {
  type IndexRecords,
  type InstanceProblem,
  instanceProblemOf,
  isBound,
  isOnItsWay,
  isPast,
  isTurn,
} from '../../model/instance-problem.ts';
import { lastCrash } from '../../model/old-reason.ts';
import { nextStartOf } from '../../model/restart-policy.ts';
import { hasFailedLately, type Task } from '../../model/task.ts';
import { displacedReason } from '../descriptions/instance-status.ts';
import { asleepWords, isAsleep } from './autoscale-text.ts';
import { type LostWith, refusalShort, taskEndText } from './cause-text.ts';
import { crashText } from './crash-text.ts';
import { endedSidecarsText } from './sidecar-text.ts';

export interface RowHealth {
  readonly health: Severity;
  /** Starts with the cause. Empty if there is nothing to report. */
  readonly why: string;
  /** The time of the next retry, or null if none is scheduled. */
  readonly retryAt: Millis | null;
}

/**
 * Adds relative times to `why`: `exit 3: no such file; retry in 9m`, `no response for 2m; ran search`.
 * @param values the row's columns
 */
export function reasonWithTimes(values: Readonly<Record<string, Scalar>>, now: Millis): string {
  const { why, retryAt, since, state } = values;
  const text = typeof why === 'string' ? why : '';
  if (state === 'lost' && typeof since === 'number' && text.startsWith(noAnswer))
    return `no response for ${roughSpan(now - since)}${text.slice(noAnswer.length)}`;
  if (typeof retryAt !== 'number') return text;
  return `${text}; ${retryAt <= now ? 'retrying now' : `retry in ${roughSpan(retryAt - now)}`}`;
}

/** Context that is not in the row's records. */
export interface RowFacts {
  readonly now: Millis;
  readonly lostWith: LostWith;
  /** The cell's pull progress for the image, or undefined if it is not pulling it. */
  pullOn(cellId: CellId | undefined, image: string): string | undefined;
  /** Describes the current step of an instance or task attempt, if any. */
  stepOn(cellId: CellId | undefined, instanceGuid: string | undefined): string | undefined;
  /** Memory usage as a percentage of the limit. Null if unlimited or unknown. */
  memoryOf(lrp: ActualLrp): number | null;
}

/** Starts the reason of a lost cell. Released clients match on it, so only `reasonWithTimes` rewords it. */
export const noAnswer = 'no answer';

const severities: Readonly<Record<InstanceProblem, Severity>> = {
  crashed: 'bad',
  unplaced: 'bad',
  lost: 'bad',
  unready: 'warn',
  stuck: 'warn',
  moving: 'warn',
  starting: 'warn',
  recovered: 'warn',
};

const fine: RowHealth = { health: 'ok', why: '', retryAt: null };
const completed: RowHealth = { health: 'idle', why: 'completed', retryAt: null };

/** A percentage of the memory limit. */
export const memoryWarnPercent = 90;

const isFull = (percent: number | null | undefined): percent is number =>
  typeof percent === 'number' && percent >= memoryWarnPercent;

/**
 * Returns the health of one instance record.
 * @param records all records with the same index
 */
export function instanceHealth(
  lrp: ActualLrp,
  records: IndexRecords,
  desired: DesiredLrp | undefined,
  facts: RowFacts,
): RowHealth {
  const { presence, cellId, retire, since } = lrp;
  if (lrp.state === 'COMPLETED') return completed;
  if (presence === 'SUSPECT' && desired?.completes === 'must')
    return { health: 'bad', why: `${cellId} is down; ${notRepeated}`, retryAt: null };
  const displaced = displacedReason(lrp);
  if (displaced !== undefined)
    return { health: presence === 'SUSPECT' ? 'bad' : 'warn', why: displaced, retryAt: null };
  if (retire !== undefined && retire.overdueAt === undefined)
    return { health: 'idle', why: `stopping: ${retire.reason}`, retryAt: null };
  const problem = instanceProblemOf(records);
  if (problem === undefined || isPast(problem, since, facts.now)) {
    const row = full(facts.memoryOf(lrp), '');
    return row === fine && lrp.endedSidecars ? { ...fine, why: endedSidecarsText(lrp) } : row;
  }
  const old = (records.suspect ?? records.evacuating)?.cellId;
  const why =
    problem === 'moving' && lrp.state === 'CLAIMED' && old !== undefined
      ? `replacing the instance on ${old}${pullingText(lrp, desired, facts)}`
      : problemText(problem, records, desired, facts);
  const health = isOnItsWay(problem, since, facts.now) ? 'ok' : severities[problem];
  return { health, why, retryAt: retryOf(lrp) };
}

/** Placement has not failed. During a restart, the instance may just be waiting for its predecessor to stop. */
export const waitsToStart = 'waiting to start';

const notRepeated = 'not retried automatically';

/** The health of an otherwise healthy row, with a warning if it is near its memory limit. */
const full = (percent: number | null | undefined, who: string): RowHealth =>
  isFull(percent)
    ? { health: 'warn', why: `${who}at ${Math.round(percent)}% of its memory limit`, retryAt: null }
    : fine;

/** Returns when a crashed instance restarts, or null if no restart is pending. */
function retryOf(lrp: ActualLrp): Millis | null {
  return lrp.state === 'CRASHED' ? (nextStartOf(lrp) ?? null) : null;
}

function pullingText(
  { cellId, instanceGuid }: ActualLrp,
  desired: DesiredLrp | undefined,
  facts: RowFacts,
): string {
  const step = facts.stepOn(cellId, instanceGuid);
  if (step !== undefined) return `: ${step}`;
  const progress = desired && imagesToRun(desired).flatMap((image) => facts.pullOn(cellId, image) ?? [])[0];
  return progress === undefined ? '' : `: ${pullingWords(progress)}`;
}

function problemText(
  problem: InstanceProblem,
  { ordinary, suspect, evacuating }: IndexRecords,
  desired: DesiredLrp | undefined,
  facts: RowFacts,
): string {
  const old = suspect ?? evacuating;
  if (ordinary === undefined) {
    if (problem !== 'lost') return `leaving ${old?.cellId}`;
    if (desired?.completes === 'must') return `${old?.cellId} is down; ${notRepeated}`;
    const bound = suspect !== undefined && isBound(suspect) ? displacedReason(suspect) : undefined;
    return bound ?? `waiting for ${old?.cellId}, which is down`;
  }
  const { cellId, crashCount, checkOutput = '', placementError } = ordinary;
  const pulling = pullingText(ordinary, desired, facts);
  switch (problem) {
    case 'crashed': {
      if (ordinary.isFinal === true) return `${crashText(lastCrash(ordinary))}; ${notRepeated}`;
      const hasGivenUp = ordinary.state === 'CRASHED' && retryOf(ordinary) === null;
      return `${crashText(lastCrash(ordinary), crashCount)}${hasGivenUp ? '; not restarting' : ''}`;
    }
    case 'unplaced':
      return placementError === undefined ? '' : refusalShort(placementError, desired, facts.lostWith);
    case 'lost':
      return `${cellId} is down`;
    case 'unready':
      return checkOutput === '' ? 'not ready' : `not ready: ${checkOutput}`;
    case 'stuck':
      return `stuck stopping on ${cellId}`;
    case 'moving':
      if (cellId === undefined) return `leaving ${old?.cellId}`;
      return `${cellId === old?.cellId ? 'replacement starting on' : 'moving to'} ${cellId}${pulling}`;
    case 'starting':
      if (cellId !== undefined) return pulling === '' ? `starting on ${cellId}` : `${cellId}${pulling}`;
      return placementError === undefined
        ? waitsToStart
        : refusalShort(placementError, desired, facts.lostWith);
    case 'recovered': {
      const memory = facts.memoryOf(ordinary);
      const now = isFull(memory) ? `at ${Math.round(memory)}% again` : 'running again';
      return `${crashText(lastCrash(ordinary), crashCount)}; ${now}`;
    }
  }
}

/** The LRP state needed for its row. */
export interface LrpSituation {
  readonly desired: DesiredLrp;
  readonly wanted: number;
  /** The number of serving indexes. */
  readonly serving: number;
  /** The number of indexes that have completed. */
  readonly completed?: number;
  /** The number of instance records. */
  readonly records: number;
  /** The index with the most severe problem. `count` is how many have the same problem. */
  readonly worst:
    | {
        readonly trouble: InstanceProblem;
        readonly index: number;
        readonly count: number;
        readonly records: IndexRecords;
      }
    | undefined;
  /** The highest memory usage of any instance, as a percentage of its limit. */
  readonly memoryPercent?: number | null | undefined;
}

/** Reports the worst instance's reason, with its index if it is the only one affected. */
export function lrpHealth(lrp: LrpSituation, facts: RowFacts): RowHealth {
  const { desired, wanted, serving, worst, memoryPercent } = lrp;
  if (wanted === 0) return { health: 'idle', why: restText(lrp), retryAt: null };
  if (lrp.completed === wanted) return completed;
  const since = worst?.records.ordinary?.since ?? desired.updatedAt;
  // A missing record means that the brain has not processed the LRP yet.
  const problem = worst?.trouble ?? (serving < wanted ? 'starting' : undefined);
  if (problem === undefined || isPast(problem, since, facts.now))
    return full(memoryPercent, wanted === 1 ? '' : 'one ');
  const isOne = wanted > 1 && worst?.count === 1;
  const text = worst === undefined ? waitsToStart : problemText(problem, worst.records, desired, facts);
  return {
    health: isOnItsWay(problem, since, facts.now) ? 'ok' : serving === 0 ? 'bad' : 'warn',
    why: isOne ? `/${worst.index} ${text}` : text,
    retryAt: worst?.records.ordinary === undefined ? null : retryOf(worst.records.ordinary),
  };
}

function restText({ desired, records }: LrpSituation): string {
  if (desired.removedAt !== undefined) return 'being removed';
  if (desired.everyCell === true) return 'no eligible host';
  if (isAsleep(desired)) return asleepWords;
  return records === 0 ? 'stopped' : 'stopping';
}

export function taskHealth(task: Task, facts: RowFacts): RowHealth {
  const { state, failed, cellId, placementError, rejectionCount, createdAt } = task;
  if (state === 'RUNNING')
    return {
      ...fine,
      why: facts.stepOn(cellId, task.attempt) ?? pullingWords(facts.pullOn(cellId, task.image)),
    };
  if (state !== 'PENDING') {
    if (!failed) return { health: 'idle', why: 'done', retryAt: null };
    return {
      health: hasFailedLately(task, facts.now) ? 'bad' : 'idle',
      why: taskEndText(task),
      retryAt: null,
    };
  }
  if (placementError !== undefined && !isTurn(placementError))
    return { health: 'warn', why: refusalShort(placementError, task, facts.lostWith), retryAt: null };
  if (rejectionCount > 0) return { health: 'warn', why: crashText(lastCrash(task)), retryAt: null };
  const why = cellId === undefined ? 'waiting to be scheduled' : `starting on ${cellId}`;
  return { health: isOnItsWay('starting', createdAt, facts.now) ? 'ok' : 'warn', why, retryAt: null };
}
