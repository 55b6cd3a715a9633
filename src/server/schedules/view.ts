/** Builds the API view of a schedule. */
import type { RunView, ScheduleView } from '../../api/schedules/schedule-routes.ts';
import type { Millis } from '../../model/ids.ts';
import type { Run, Schedule } from '../../model/schedule.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { timeIn } from '../../wording/schedules/schedule-text.ts';
import { isAheadOfClock, obstacleOf, serviceFault } from './obstacles.ts';
import { settled, taskOf } from './runs.ts';
import { nextSlots } from './slots.ts';

export const clockText = ({ timeZone, doneUntil }: Schedule): string =>
  `the clock moved backwards; runs up to ${timeIn(timeZone, doneUntil)} ${timeZone} will not be repeated`;

export function scheduleView(state: ClusterState, schedule: Schedule, now: Millis): ScheduleView {
  const { v: _v, ...rest } = schedule;
  const next = [...nextSlots(schedule)];
  const isDue = (next[0] ?? Infinity) <= now;
  return {
    ...rest,
    runs: schedule.runs.map((run) => runView(state, schedule, settled(state, schedule, run, now))),
    next,
    obstacle:
      serviceFault(state, schedule.job) ??
      (isAheadOfClock(schedule, now) ? clockText(schedule) : undefined) ??
      (isDue ? obstacleOf(state, schedule, now)?.reason : undefined),
  };
}

function runView(state: ClusterState, schedule: Schedule, run: Run): RunView {
  const task = taskOf(state, schedule, run);
  const hasLog = task?.attempt !== undefined;
  if (run.result !== undefined) return { ...run, state: run.result, hasLog };
  const { cellId, startedAt, placementError, rejectionReason } = task ?? {};
  if (task?.state === 'RUNNING') return { ...run, cellId, startedAt, state: 'running', hasLog };
  return { ...run, cellId, state: 'waiting', reason: placementError?.message ?? rejectionReason, hasLog };
}
