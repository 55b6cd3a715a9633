/** Routes for schedules. Saving, resuming or running a job inside an instance requires the `console` right. */
import { z } from 'zod';
import { taskGuidSchema } from '../../model/ids.ts';
import { runSchema, scheduleNameSchema, scheduleSchema, scheduleSpecSchema } from '../../model/schedule.ts';
import { paths } from '../paths.ts';

const runViewSchema = runSchema.extend({
  /** `waiting`: its task has not started. */
  state: z.enum(['waiting', 'running', 'succeeded', 'failed', 'missed', 'cancelled']),
  /** True if the log of `task` is still available. */
  hasLog: z.boolean(),
});
export type RunView = z.infer<typeof runViewSchema>;

const scheduleViewSchema = scheduleSchema.omit({ v: true }).extend({
  /** The schedule's runs, newest first. */
  runs: z.array(runViewSchema),
  /** Upcoming run times. The first is in the past if that run is waiting to start. Empty while paused. */
  next: z.array(z.number()),
  /** Why its next run cannot start. */
  obstacle: z.string().optional(),
});
export type ScheduleView = z.infer<typeof scheduleViewSchema>;

const params = z.object({ name: scheduleNameSchema });
const written = z.object({ revision: z.number(), schedule: scheduleViewSchema });

export const scheduleRoutes = {
  /** Lists schedules by name, with their last and next runs. */
  listSchedules: {
    ...paths.listSchedules,
    response: z.object({ revision: z.number(), rows: z.array(scheduleViewSchema) }),
  },
  /** Returns a schedule with its last and next runs. */
  getSchedule: { ...paths.getSchedule, params, response: scheduleViewSchema },
  /** Creates or replaces a schedule, preserving its run history and paused state. */
  setSchedule: {
    ...paths.setSchedule,
    params,
    body: scheduleSpecSchema.extend({
      /** Replaces a schedule with the same name, instead of failing with `ResourceExists`. */
      replace: z.boolean().optional(),
      /** Fails with `ResourceConflict` unless the schedule has this `changedAt`. */
      ifChangedAt: z.number().optional(),
    }),
    response: written.extend({ notes: z.array(z.string()) }),
  },
  /** Pauses a schedule. Active runs continue. */
  pauseSchedule: { ...paths.pauseSchedule, params, response: written },
  /** Resumes a schedule from its next run. */
  resumeSchedule: { ...paths.resumeSchedule, params, response: written },
  /** Starts a run now, even if the schedule is paused. */
  runSchedule: {
    ...paths.runSchedule,
    params,
    response: z.object({ revision: z.number(), task: taskGuidSchema }),
  },
  /** Deletes a schedule, its history and its tasks. Tasks listed in `running` continue. */
  removeSchedule: {
    ...paths.removeSchedule,
    params,
    response: z.object({ revision: z.number(), running: z.array(taskGuidSchema) }),
  },
} as const;
