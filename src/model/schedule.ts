/** A schedule starts a task at each of its times, which are called slots. Its record also holds its last runs. */

import { z } from 'zod';
import { cellIdSchema, guidSchema, processGuidSchema, type TaskGuid, taskGuidSchema } from './ids.ts';
import { sidecarNameSchema } from './sidecar.ts';
import { taskSpecSchema } from './task.ts';
import { likeChangeSchema, type UnnamedTask } from './task-like.ts';
import { workloadShape } from './workload.ts';

const [minuteMs, weekMs] = [60_000, 7 * 24 * 3_600_000];

export const scheduleLimits = {
  schedules: 500,
  /** Maximum concurrent runs with `overlap`. */
  openRuns: 10,
  /** How many of the latest runs, and of the latest failed or missed runs, are retained. */
  runs: { newest: 20, bad: 5 },
  /** Fewer logs are retained, because each needs a stopped container. */
  logs: { newest: 5, bad: 3 },
} as const;

export const scheduleDefaults = { timeZone: 'UTC', startWithinMs: 60 * minuteMs } as const;

/** Limited to 100 characters, because task names add a suffix. */
export const scheduleNameSchema = guidSchema.max(100, 'must be at most 100 characters');

export const commandSchema = z.array(z.string().max(131_072)).min(1, 'must specify a command').max(1_024);

/** The job that each run executes. */
const jobSchema = z.discriminatedUnion('kind', [
  /** A new container with the service's configuration at the time of the run. */
  z.strictObject({
    kind: z.literal('like'),
    service: processGuidSchema,
    change: likeChangeSchema
      .omit({ interactive: true, completionCallbackUrl: true })
      .extend({ env: workloadShape.env }),
  }),
  /** A command inside one running instance of the service. */
  z.strictObject({
    kind: z.literal('in'),
    service: processGuidSchema,
    /** Defaults to the main container. */
    sidecar: sidecarNameSchema.optional(),
    args: commandSchema,
    user: z.string().min(1).max(128).optional(),
  }),
  /** A new container from an image. Unversioned secrets use the latest version at each run. */
  z.strictObject({
    kind: z.literal('image'),
    task: taskSpecSchema.omit({ guid: true, interactive: true, completionCallbackUrl: true }),
  }),
]);
export type Job = z.infer<typeof jobSchema>;

export const timingShape = {
  /**
   * A cron expression, or a phrase such as `hourly`, `daily 02:30`, `sunday 04:00` or `every 6h`. A `+` before the
   * last field requires both day fields to match, and is added where cron implies it.
   */
  cron: z.string().min(1, 'must not be empty').max(128),
  /** Time zone, such as `Europe/Berlin`. */
  timeZone: z.string().min(1).max(64).default(scheduleDefaults.timeZone),
  /** Maximum delay before a run is recorded as missed. */
  startWithinMs: z
    .number()
    .int()
    .min(10_000, 'must be at least 10 seconds')
    .max(weekMs, 'must be at most 7 days')
    .default(scheduleDefaults.startWithinMs),
  /** Time limit for each run. Unlimited by default. */
  timeLimitMs: z
    .number()
    .int()
    .min(1_000, 'must be at least 1 second')
    .max(weekMs, 'must be at most 7 days')
    .optional(),
  /** Allows a run to start while an earlier one is still active. */
  overlap: z.boolean().optional(),
};

export const scheduleSpecSchema = z.strictObject({ ...timingShape, job: jobSchema });
export type ScheduleSpec = z.infer<typeof scheduleSpecSchema>;

export const runSchema = z.object({
  /** Its scheduled time, or when it was requested, in ms since 1970. */
  at: z.number(),
  /** All slots from `at` to this one were missed. */
  until: z.number().optional(),
  /** Who requested it. Omitted for scheduled runs. */
  by: z.string().optional(),
  /** Omitted if no task was created. */
  task: taskGuidSchema.optional(),
  cellId: cellIdSchema.optional(),
  startedAt: z.number().optional(),
  endedAt: z.number().optional(),
  /** Omitted until the run ends. */
  result: z.enum(['succeeded', 'failed', 'missed', 'cancelled']).optional(),
  exitCode: z.number().int().optional(),
  /** Why the run did not succeed. */
  reason: z.string().optional(),
  /** For a missed run: the unfinished earlier run, or the service without a ready instance. */
  blockedBy: z.object({ task: taskGuidSchema.optional(), service: processGuidSchema.optional() }).optional(),
});
export type Run = Readonly<z.infer<typeof runSchema>>;

export const scheduleSchema = z.object({
  v: z.literal(1),
  name: scheduleNameSchema,
  ...scheduleSpecSchema.shape,
  /** The application whose Compose file defines it. */
  application: z.string().optional(),
  /** When its settings were last stored, and by whom. */
  changedAt: z.number(),
  changedBy: z.string(),
  paused: z.object({ at: z.number(), by: z.string() }).optional(),
  /** No slot up to this time will run again, even if the clock is set back. */
  doneUntil: z.number(),
  /** Recent runs, newest first. */
  runs: z.array(runSchema),
});
export type Schedule = Readonly<z.infer<typeof scheduleSchema>>;

export function specOfSchedule(schedule: ScheduleSpec): ScheduleSpec {
  const { cron, timeZone, startWithinMs, timeLimitMs, overlap, job } = schedule;
  return {
    cron,
    timeZone,
    startWithinMs,
    ...(timeLimitMs && { timeLimitMs }),
    ...(overlap && { overlap }),
    job,
  };
}

export const serviceOf = (job: Job) => (job.kind === 'image' ? undefined : job.service);

export const argsOf = (job: Job): readonly string[] =>
  job.kind === 'in' ? job.args : ((job.kind === 'like' ? job.change : job.task).action?.args ?? []);

/**
 * Detects a command line passed as one argument, which the engine treats as a program name unless the entrypoint is a
 * shell.
 */
export const isLineInOneWord = (args: readonly string[]): boolean =>
  args.length === 1 && /\s/.test(args.join());

/** Returns the job's own secrets, files and mounts, excluding those inherited from its service. */
export function ownUsesOf(job: Job): Pick<UnnamedTask, 'secrets' | 'files' | 'mounts'> {
  if (job.kind === 'in') return {};
  const { secrets, files, mounts } = job.kind === 'like' ? job.change : job.task;
  return { secrets: secrets ?? undefined, files: files ?? undefined, mounts: mounts ?? undefined };
}

export const isBad = ({ result }: Run): boolean => result === 'failed' || result === 'missed';

/** Returns the latest run if it failed or was missed. Unfinished and cancelled runs are skipped. */
export function lastBadRun({ runs }: Pick<Schedule, 'runs'>): Run | undefined {
  const last = runs.find((run) => run.result === 'succeeded' || isBad(run));
  return last && isBad(last) ? last : undefined;
}

/** Names a run after its UTC time, such as `dump-20271031-003000`. */
export function runName(name: string, at: number, isTaken: (guid: TaskGuid) => boolean): TaskGuid {
  const time = new Date(at).toISOString().slice(0, 19).replace(/[-:+]/g, '').replace('T', '-');
  for (let number = 1; ; number++) {
    const guid = `${name}-${time}${number === 1 ? '' : `-${number}`}` as TaskGuid;
    if (!isTaken(guid)) return guid;
  }
}
