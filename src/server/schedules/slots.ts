/** Pure logic that decides whether a schedule's due slots are run or missed. */

import { type Calendar, lastRun, nextRun } from '../../api/schedules/calendar.ts';
import type { Millis } from '../../model/ids.ts';
import type { Run, Schedule, ScheduleSpec } from '../../model/schedule.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { obstacleOf } from './obstacles.ts';

export const calendarOf = ({ cron, timeZone }: ScheduleSpec): Calendar => ({ schedule: cron, timeZone });

/** Cached, because the loop and live views call this constantly. */
const known = new WeakMap<Schedule, readonly Millis[]>();

/** The next three slots that were neither run nor missed. */
export function nextSlots(schedule: Schedule): readonly Millis[] {
  if (schedule.paused !== undefined) return [];
  const slots = [...(known.get(schedule) ?? [])];
  while (slots.length < 3) {
    const at = nextRun(calendarOf(schedule), slots.at(-1) ?? schedule.doneUntil);
    if (at === undefined) break;
    slots.push(at);
  }
  known.set(schedule, slots);
  return slots;
}

export interface Due {
  /** The missed runs, oldest first. */
  readonly missed: readonly Run[];
  /** The slot to run now. */
  readonly slot?: Millis;
}

const restoredReason = 'the cluster was restored, and this run may already have taken place';
const lateReason = 'the cluster had no leader at the time, or the clock jumped';

/** Only the latest slot may run, so a long outage causes no burst of runs. If blocked, it waits within its window. */
export function dueSlots(state: ClusterState, schedule: Schedule, now: Millis): Due {
  const [first] = nextSlots(schedule);
  if (first === undefined || first > now) return { missed: [] };
  const calendar = calendarOf(schedule);
  const missed: Run[] = [];
  let done = schedule.doneUntil;
  const missUntil = (end: Millis, reason: string, blockedBy?: Run['blockedBy']): void => {
    const last = end > done ? lastRun(calendar, done, end) : undefined;
    if (last === undefined) return;
    const at = Math.min(nextRun(calendar, done) ?? last, last);
    missed.push({
      at,
      ...(last > at && { until: last }),
      result: 'missed',
      reason,
      ...(blockedBy && { blockedBy }),
    });
    done = last;
  };
  missUntil(Math.min(state.restored?.value.at ?? 0, now), restoredReason);
  const newest = lastRun(calendar, done, now);
  if (newest === undefined) return { missed };
  const obstacle = obstacleOf(state, schedule, now);
  const isLate = now - newest > schedule.startWithinMs;
  const end = isLate ? newest : newest - 1;
  // Do not blame the current obstacle for slots that expired before this leader took over.
  const ledSince = Math.min(state.leader?.value.since ?? 0, now);
  if (ledSince > done) {
    const replaced = (lastRun(calendar, done, ledSince) ?? done) - 1;
    missUntil(Math.min(end, Math.max(replaced, ledSince - schedule.startWithinMs)), lateReason);
  }
  missUntil(end, obstacle?.reason ?? lateReason, obstacle?.blockedBy);
  return isLate || obstacle !== undefined ? { missed } : { missed, slot: newest };
}
