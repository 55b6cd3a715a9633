/** Pure helpers for a schedule's run history: results and retention. */

import { nextRun } from '../../api/schedules/calendar.ts';
import { clipped } from '../../base/core/text.ts';
import type { Millis, TaskGuid } from '../../model/ids.ts';
import { isBad, type Run, type Schedule, scheduleLimits } from '../../model/schedule.ts';
import { isOpenTask, neverBeganInside, type Task } from '../../model/task.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { taskFailureText } from '../../wording/workloads/crash-text.ts';

const reasonMaxChars = 400;

export const shortReason = (text: string): string => clipped(text, reasonMaxChars);

/** Returns undefined if the task was deleted or an unrelated task reused its name. */
export function taskOf({ tasks }: ClusterState, { name }: Schedule, run: Run): Task | undefined {
  const task = run.task && tasks.get(run.task)?.value;
  return task?.schedule === name ? task : undefined;
}

/**
 * True if the instance stopped before the command started, as in a reboot. The slot then waits for another instance,
 * within its window.
 */
export function waitsAgain(state: ClusterState, schedule: Schedule, run: Run, now: Millis): boolean {
  const { cron, timeZone, paused, startWithinMs } = schedule;
  const task = run.result === undefined && run.by === undefined ? taskOf(state, schedule, run) : undefined;
  if (task === undefined || !neverBeganInside(task) || paused !== undefined) return false;
  return now - run.at <= startWithinMs && now < (nextRun({ schedule: cron, timeZone }, run.at) ?? Infinity);
}

/** Returns the run with its task's result, or the same object if nothing changed. */
export function settled(state: ClusterState, schedule: Schedule, run: Run, now: Millis): Run {
  if (run.result !== undefined) return run;
  const task = taskOf(state, schedule, run);
  if (task === undefined)
    return {
      ...run,
      endedAt: now,
      result: 'failed',
      reason: 'its task was removed, so its result is unknown',
    };
  if (isOpenTask(task) || waitsAgain(state, schedule, run, now)) return run;
  const { cellId, startedAt, firstCompletedAt: endedAt = now, exitCode, cause } = task;
  const facts = { ...run, cellId, startedAt, endedAt, exitCode };
  if (!task.failed) return { ...facts, result: 'succeeded' };
  if (cause?.code === 'asked') return { ...facts, result: 'cancelled', reason: `requested by ${cause.by}` };
  return { ...facts, result: 'failed', reason: shortReason(failureOf(task)) };
}

function failureOf(task: Task): string {
  const { cause, placementError } = task;
  if (cause?.code === 'task-expired' && placementError !== undefined)
    return `it could not be scheduled: ${placementError.message}`;
  return taskFailureText(task);
}

/** Consecutive slots missed for the same reason share one entry. */
export function withRun(runs: readonly Run[], run: Run): Run[] {
  const [last, ...older] = runs;
  const isSame = last?.result === 'missed' && run.result === 'missed' && last.reason === run.reason;
  return isSame && last.at < run.at ? [{ ...last, until: run.until ?? run.at }, ...older] : [run, ...runs];
}

function newest(runs: readonly Run[], keep: { readonly newest: number; readonly bad: number }): Run[] {
  const bad = runs.filter(isBad).slice(0, keep.bad);
  return runs.filter((run, place) => place < keep.newest || run.result === undefined || bad.includes(run));
}

/** Returns the runs to keep, and the tasks to delete along with their logs. */
export function trimmed(state: ClusterState, schedule: Schedule): { runs: Run[]; surplus: TaskGuid[] } {
  const runs = newest(schedule.runs, scheduleLimits.runs);
  const hasTask = (run: Run): boolean => run.task !== undefined;
  const withLog = newest(runs.filter(hasTask), scheduleLimits.logs);
  const surplus = schedule.runs.flatMap((run) =>
    withLog.includes(run) ? [] : (taskOf(state, schedule, run)?.guid ?? []),
  );
  return { runs, surplus };
}
