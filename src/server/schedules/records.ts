/** Reads schedules and stores their runs and settings. */

import { calendarToStore, nextRun } from '../../api/schedules/calendar.ts';
import { refuseUnclearZone } from '../../api/schedules/time-zone.ts';
import { SkepError } from '../../base/core/errors.ts';
import { didYouMean } from '../../base/core/words.ts';
import type { TaskGuid } from '../../model/ids.ts';
import {
  type Run,
  type Schedule,
  type ScheduleSpec,
  scheduleLimits,
  specOfSchedule,
} from '../../model/schedule.ts';
import { isOpenTask, type Task } from '../../model/task.ts';
import { clipReason } from '../../model/workload.ts';
import { keyOf, taskKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { runText, scheduleText } from '../../wording/schedules/schedule-text.ts';
import type { ApiContext, Call } from '../context.ts';
import { catchUp, decodeRecord, put, putEvent, readBeforeWrite, type Written, write } from '../write.ts';
import { taskOf, trimmed } from './runs.ts';
import { calendarOf } from './slots.ts';

export const scheduleKey = (name: string): string => keyOf('schedule', { name });

export const noSuchSchedule = ({ schedules }: ClusterState, name: string): SkepError =>
  new SkepError('ResourceNotFound', `schedule "${name}" not found`, {
    hint: didYouMean(name, schedules.keys()) ?? 'to list schedules: skep schedule ls',
  });

export const maxTries = 5;

export const changedMeanwhile = (name: string): SkepError =>
  new SkepError('ResourceConflict', `schedule ${name} was modified concurrently`, { hint: 'try again' });

/** Reads the schedule from a quorum, and waits until the replica has its runs' tasks. */
export async function latestSchedule(context: ApiContext, name: string, signal: AbortSignal) {
  const record = await readBeforeWrite(context, scheduleKey(name), signal);
  const value = decodeRecord('schedule', record);
  if (record === undefined || value === undefined) throw noSuchSchedule(context.replica.state, name);
  await catchUp(context, record.revision, signal);
  return { value, revision: record.revision };
}

interface RunsChange {
  /** The revision of the record that `next` is based on. */
  readonly revision: number;
  readonly next: Schedule;
  /** Runs to record in the event log. */
  readonly news: readonly Run[];
  readonly task?: Task | undefined;
  /** An earlier task for the same slot that never started. */
  readonly replaces?: TaskGuid | undefined;
}

/**
 * Stores the runs and the newest run's task in one transaction, so a slot gets at most one task. Returns false without
 * writing if the record changed concurrently.
 */
export function storeRuns(context: ApiContext, change: RunsChange, call: Call): Promise<Written<boolean>> {
  const { revision, next, news, task, replaces } = change;
  const key = scheduleKey(next.name);
  return write(context, call, [key, ...(task ? [taskKey(task.guid)] : [])], ([record, taken]) => {
    if (record?.revision !== revision || taken !== undefined) return { result: false };
    const { runs, surplus } = trimmed(context.replica.state, next);
    const lines = news.map((run) =>
      // A scheduled start has no actor, so it is left out of the audit log and a full event log may drop it.
      putEvent(context, run.result === undefined && run.by === undefined ? {} : call, {
        type: run.result === undefined ? 'schedule.started' : 'schedule.failed',
        subject: next.name,
        message: runText(next.timeZone, run) + (run.result === undefined ? ` as task ${run.task}` : ''),
      }),
    );
    return {
      puts: [put(key, { ...next, runs }), ...(task ? [put(taskKey(task.guid), task)] : []), ...lines],
      deletes: [...surplus, ...(replaces ? [replaces] : [])].map(taskKey),
      result: true,
    };
  });
}

export function specToStore(given: ScheduleSpec, stored: Schedule | undefined): ScheduleSpec {
  const { schedule: cron, timeZone } = calendarToStore(calendarOf(given), stored && calendarOf(stored));
  return { ...given, cron, timeZone };
}

export function refuseTooMany({ schedules }: ClusterState, added: number): void {
  const count = schedules.size + added;
  if (added === 0 || count <= scheduleLimits.schedules) return;
  const message = `the cluster would have ${count} schedules (the limit is ${scheduleLimits.schedules})`;
  throw new SkepError('TooLarge', message, { hint: 'remove unused schedules first: skep schedule rm NAME' });
}

/** Throws if the cluster could never run the schedule. */
export function refuseUnusable(state: ClusterState, name: string, spec: ScheduleSpec, now: number): void {
  refuseUnclearZone(spec.timeZone, state.schedules.get(name)?.value.timeZone);
  if (nextRun(calendarOf(spec), now) !== undefined) return;
  throw new SkepError('InvalidRequest', `invalid schedule ${JSON.stringify(spec.cron)}: it would never run`, {
    field: 'cron',
    hint: 'set a valid time. To stop the job from running: skep schedule pause NAME',
  });
}

interface Setting {
  readonly name: string;
  readonly spec: ScheduleSpec;
  /** If omitted, the current value is kept. */
  readonly application?: string;
  /** Applies only if the schedule is new. */
  readonly startsPaused?: boolean | undefined;
  /** Throws when the stored schedule must not be replaced. */
  readonly check: (before: Schedule | undefined) => void;
}

/** Changed times apply from now on, so they never trigger a run for a past slot. */
export function storeSchedule(context: ApiContext, setting: Setting, call: Call): Promise<Written<Schedule>> {
  const { name, spec, check } = setting;
  return write(context, call, [scheduleKey(name)], ([record]) => {
    const before = decodeRecord('schedule', record);
    check(before);
    if (before === undefined) refuseTooMany(context.replica.state, 1);
    const now = context.clock.now();
    const { paused, runs = [], doneUntil = now } = before ?? {};
    const hasSameTimes = before?.cron === spec.cron && before.timeZone === spec.timeZone;
    const schedule: Schedule = {
      v: 1,
      name,
      ...specOfSchedule(spec),
      application: setting.application ?? before?.application,
      changedAt: now,
      changedBy: call.actor,
      paused: before === undefined && setting.startsPaused ? { at: now, by: call.actor } : paused,
      runs,
      doneUntil: hasSameTimes ? doneUntil : Math.max(doneUntil, now),
    };
    const message = clipReason(`${before === undefined ? 'added' : 'changed'}: ${scheduleText(spec)}`);
    const line = putEvent(context, call, { type: 'schedule.changed', subject: name, message });
    return { puts: [put(scheduleKey(name), schedule), line], result: schedule };
  });
}

/** Returns the unfinished runs, which continue as ordinary tasks. */
export async function deleteSchedule(
  context: ApiContext,
  name: string,
  call: Call,
): Promise<Written<TaskGuid[]>> {
  for (let tries = 0; tries < maxTries; tries++) {
    const { value: schedule, revision } = await latestSchedule(context, name, call.signal);
    const guids = schedule.runs.flatMap((run) => taskOf(context.replica.state, schedule, run)?.guid ?? []);
    const keys = [scheduleKey(name), ...guids.map(taskKey)];
    const written = await write(context, call, keys, ([record, ...others]) => {
      if (record?.revision !== revision) return { result: undefined };
      const tasks = others.flatMap((other) => decodeRecord('task', other) ?? []);
      const open = tasks.filter(isOpenTask);
      return {
        puts: [
          ...open.map(({ schedule: _schedule, ...task }) => put(taskKey(task.guid), task)),
          putEvent(context, call, { type: 'schedule.changed', subject: name, message: 'removed' }),
        ],
        deletes: [
          scheduleKey(name),
          ...tasks.flatMap((task) => (isOpenTask(task) ? [] : taskKey(task.guid))),
        ],
        result: open.map(({ guid }) => guid),
      };
    });
    if (written.result !== undefined) return { ...written, result: written.result };
  }
  throw changedMeanwhile(name);
}
