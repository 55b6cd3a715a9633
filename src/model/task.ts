/** The record and state transitions of a task, which runs an image at most once. */

import { z } from 'zod';
import { type Refusal, refusalSchema } from './actual-lrp.ts';
import { type CrashCause, crashCauseSchema, recordedCause } from './crash-cause.ts';
import { defaultDomain, defaults } from './defaults.ts';
import {
  type CellId,
  cellIdSchema,
  domainNameSchema,
  instanceGuidSchema,
  type Millis,
  type TaskGuid,
  taskGuidSchema,
} from './ids.ts';
import { imageReferenceSchema } from './image-reference.ts';
import { containerPathSchema } from './mount.ts';
import { type MoveCause, moveCauseSchema } from './move-cause.ts';
import { placementSchema } from './placement.ts';
import { serviceSettingsSchema } from './service.ts';
import { awaitsCallback } from './task-callback.ts';
import { clipReason, workloadShape } from './workload.ts';

export const taskStates = ['PENDING', 'RUNNING', 'COMPLETED', 'RESOLVING'] as const;

const specShape = {
  ...workloadShape,
  /** Task name, with up to 128 letters, digits, `_` and `-`. */
  guid: taskGuidSchema,
  /** The application whose volumes and services it uses. */
  domain: domainNameSchema.default(defaultDomain),
  placement: placementSchema,
  /** Container file to return as the result, up to 51,200 bytes. */
  resultFile: z.string().startsWith('/', 'must be an absolute path').optional(),
  /** Time limit in ms, after which the task fails. */
  timeLimitMs: z.number().int().min(1).optional(),
  /** URL that receives a POST when the task finishes, after which it is deleted. See docs/reference/jobs.md. */
  completionCallbackUrl: z
    .string()
    .max(8_192)
    .regex(
      /^(https?:\/\/[^\s/]|\$\{[\w.-]+\})\S*$/,
      'must begin with http:// or https://, or with a reference to a secret, and contain no spaces',
    )
    .optional(),
  /** Outbound access rules, as in a service's `service` field. */
  service: serviceSettingsSchema.pick({ mayReach: true, egress: true }).optional(),
  /**
   * Starts when a client attaches and stops when it disconnects. Output is streamed instead of logged. Requires the
   * `console` role.
   */
  interactive: z.boolean().optional(),
  /** Container paths that get a new anonymous volume, populated from the image. */
  anonymousVolumes: z.array(containerPathSchema).max(64).optional(),
};

export const taskSpecSchema = z.strictObject({ ...specShape, image: imageReferenceSchema });
export type TaskSpec = z.infer<typeof taskSpecSchema>;
export type TaskInput = z.input<typeof taskSpecSchema>;

export const taskSchema = z.object({
  ...specShape,
  v: z.literal(1),
  /** `PENDING` (waiting or starting), `RUNNING`, `COMPLETED` or `RESOLVING` (sending its callback). */
  state: z.enum(taskStates),
  /** The schedule that started it, which reports failures and controls log retention. */
  schedule: z.string().optional(),
  /** The instance that the command runs in, instead of a new container. `result` contains the end of its output. */
  inside: z
    .object({ instance: z.string(), instanceGuid: instanceGuidSchema, sidecar: z.string().optional() })
    .optional(),
  /** Creation time in Unix milliseconds. */
  createdAt: z.number(),
  /** When this record was last written, in ms since 1970. */
  updatedAt: z.number(),
  /** The assigned host. Once set, a `PENDING` task can start at any moment. */
  cellId: cellIdSchema.optional(),
  // The agent may restart before it creates the container. It then does not know the attempt and must not create it.
  /** Random ID for the host's single attempt to start the task. */
  attempt: z.string().optional(),
  /** Container ID. */
  containerId: z.string().optional(),
  /** When it started, in ms since 1970. */
  startedAt: z.number().optional(),
  /** When it ended, in ms since 1970. */
  firstCompletedAt: z.number().optional(),
  /** Whether it failed. */
  failed: z.boolean().default(false),
  /** Why it failed. */
  failureReason: z.string().optional(),
  /** Machine-readable crash cause. Omitted in records from older releases. */
  crashCause: crashCauseSchema.optional(),
  /** What stopped it, if it did not exit on its own. Omitted in records from older releases. */
  cause: moveCauseSchema.optional(),
  /** When the failed task's log was read, which clears it from the status. */
  seenAt: z.number().optional(),
  /** The last callback error. */
  callbackError: z.string().optional(),
  /** When Skep stopped trying its callback, in ms since 1970. */
  callbackGaveUpAt: z.number().optional(),
  /** Exit status of its command. */
  exitCode: z.number().int().optional(),
  /** Content of `resultFile`. */
  result: z.string().optional(),
  /** Number of failed start attempts. The task fails after four. */
  rejectionCount: z.number().int().min(0),
  /** Why its last start failed. */
  rejectionReason: z.string().optional(),
  /** Why it could not be scheduled. */
  placementError: refusalSchema.optional(),
});
export type Task = Readonly<z.infer<typeof taskSchema>>;

export type TaskRefusal = 'InvalidStateTransition' | 'RunningOnDifferentCell';
export type TaskMove =
  | { readonly ok: true; readonly changed: boolean; readonly next: Task }
  | { readonly ok: false; readonly refusal: TaskRefusal; readonly message: string };

/** A fresh PENDING task. */
export function desireTask(spec: TaskSpec, now: Millis): Task {
  return {
    ...spec,
    v: 1,
    state: 'PENDING',
    createdAt: now,
    updatedAt: now,
    failed: false,
    rejectionCount: 0,
  };
}

function moved(task: Task, change: Partial<Task>, now: Millis): TaskMove {
  return { ok: true, changed: true, next: { ...task, ...change, updatedAt: now } };
}

function illegal(task: Task, to: string): TaskMove {
  return {
    ok: false,
    refusal: 'InvalidStateTransition',
    message: `Cannot transition from ${task.state} to ${to}`,
  };
}

/** The brain chooses a cell for a PENDING task. The task stays PENDING until the cell starts it. */
export function assignTask(task: Task, cellId: CellId, now: Millis): TaskMove {
  if (task.state !== 'PENDING' || task.cellId !== undefined) return illegal(task, 'PENDING');
  const { placementError: _old, ...rest } = task;
  return moved(rest, { cellId }, now);
}

/**
 * PENDING → RUNNING. The cell may only create the container once this is stored. The same attempt can retry, and any
 * other is rejected.
 */
export function startTask(task: Task, cellId: CellId, attempt: string, now: Millis): TaskMove {
  if (task.state === 'RUNNING' && task.cellId === cellId && task.attempt === attempt) {
    return { ok: true, changed: false, next: task };
  }
  if (task.state !== 'PENDING') return illegal(task, 'RUNNING');
  if (task.cellId !== cellId) return otherCell(task, cellId);
  return moved(task, { state: 'RUNNING', attempt, startedAt: now }, now);
}

function otherCell(task: Task, cellId: CellId): TaskMove {
  const message = `Running on cell ${task.cellId ?? '(none)'} not ${cellId}`;
  return { ok: false, refusal: 'RunningOnDifferentCell', message };
}

export interface TaskOutcome {
  readonly failed: boolean;
  readonly failureReason?: string | undefined;
  readonly exitCode?: number | undefined;
  readonly result?: string | undefined;
  readonly crashCause?: CrashCause | undefined;
  readonly cause?: MoveCause | undefined;
}

/** RUNNING → COMPLETED, by the cell that runs it. Completing it again changes nothing. */
export function completeTask(task: Task, cellId: CellId, outcome: TaskOutcome, now: Millis): TaskMove {
  if ((task.state === 'COMPLETED' || awaitsCallback(task)) && task.cellId === cellId)
    return { ok: true, changed: false, next: task };
  if (task.state !== 'RUNNING') return illegal(task, 'COMPLETED');
  if (task.cellId !== cellId) return otherCell(task, cellId);
  return completed(task, outcome, now);
}

function completed(task: Task, outcome: TaskOutcome, now: Millis): TaskMove {
  const reason = outcome.failureReason;
  const change: Partial<Task> = {
    state: 'COMPLETED',
    failed: outcome.failed,
    firstCompletedAt: task.firstCompletedAt ?? now,
    ...(reason === undefined ? {} : { failureReason: clipReason(reason) }),
    ...(outcome.exitCode === undefined ? {} : { exitCode: outcome.exitCode }),
    ...(outcome.result === undefined ? {} : { result: outcome.result }),
    ...recordedCause(outcome.crashCause),
    ...(outcome.cause === undefined ? {} : { cause: outcome.cause }),
  };
  const { crashCause: _old, ...rest } = task;
  return moved(rest, change, now);
}

/** PENDING or RUNNING → COMPLETED as failed: it was cancelled, waited too long, or its cell is lost. */
export function failTask(task: Task, reason: string, now: Millis, cause?: MoveCause): TaskMove {
  if (task.state !== 'PENDING' && task.state !== 'RUNNING') return illegal(task, 'COMPLETED');
  return completed(task, { failed: true, failureReason: reason, cause }, now);
}

/** Whether the task or its callback failed permanently. Such tasks are retained for inspection. */
export const isKeptFailure = (task: Task): boolean =>
  task.state === 'COMPLETED' &&
  task.schedule === undefined &&
  (task.completionCallbackUrl === undefined ? task.failed : task.callbackGaveUpAt !== undefined);

/** Whether the task failed long enough ago for a new task to reuse its name. */
export const givesUpName = (task: Task, now: Millis): boolean =>
  isKeptFailure(task) && now - (task.firstCompletedAt ?? 0) >= defaults.taskKeptMs;

/** Whether the task has ended and its cell should retain the log. */
export const keepsLog = (task: Task): boolean =>
  awaitsCallback(task) || isKeptFailure(task) || (task.state === 'COMPLETED' && task.schedule !== undefined);

export const isOpenTask = ({ state }: Task): boolean => state === 'PENDING' || state === 'RUNNING';

const nameMaxChars = 128;

/** The new name for a failed task whose name is reused, such as `backup-1224-0301`, based on its end time in UTC. */
export function secondName(
  { guid, firstCompletedAt = 0 }: Task,
  isTaken: (guid: TaskGuid) => boolean,
): TaskGuid {
  const [, month, day, hour, minute] =
    /-(\d\d)-(\d\d)T(\d\d):(\d\d)/.exec(new Date(firstCompletedAt).toISOString()) ?? [];
  const time = `-${month}${day}-${hour}${minute}`;
  for (let number = 1; ; number++) {
    const end = number === 1 ? time : `${time}-${number}`;
    const name = (guid.slice(0, nameMaxChars - end.length) + end) as TaskGuid;
    if (!isTaken(name)) return name;
  }
}

/** Whether the task needs attention: it failed in the last day, and was neither cancelled nor interactive. */
export function hasFailedLately(task: Task, now: Millis): boolean {
  const { failed, interactive, firstCompletedAt = 0, cause } = task;
  return (
    failed && !interactive && cause?.code !== 'asked' && now - firstCompletedAt < defaults.taskFailureNewsMs
  );
}

export const cancelReason = 'task was cancelled';

/**
 * Requeues a task that could not be placed or failed before its process started, until its retries run out. Only the
 * cell that holds the attempt may reject a RUNNING task.
 */
export function rejectTask(task: Task, reason: string, now: Millis, cause?: CrashCause): TaskMove {
  if (task.state !== 'PENDING' && task.state !== 'RUNNING') return illegal(task, 'PENDING');
  if (task.rejectionCount >= defaults.taskMaxRejections) {
    return completed(task, { failed: true, failureReason: reason, crashCause: cause }, now);
  }
  const { cellId: _cell, attempt: _attempt, startedAt: _started, crashCause: _old, ...rest } = task;
  const rejection = { rejectionCount: task.rejectionCount + 1, rejectionReason: clipReason(reason) };
  return moved(rest, { state: 'PENDING', ...rejection, ...recordedCause(cause) }, now);
}

/** Records why a PENDING task cannot be placed, without using up a retry. Repeating the same reason is a no-op. */
export function noteTaskRefusal(task: Task, refusal: Refusal, now: Millis): TaskMove {
  if (task.state !== 'PENDING') return illegal(task, 'PENDING');
  if (JSON.stringify(task.placementError) === JSON.stringify(refusal))
    return { ok: true, changed: false, next: task };
  return moved(task, { placementError: refusal }, now);
}

/** The chosen cell will not start the PENDING task, so it waits for another cell. */
export function unassignTask(task: Task, now: Millis): TaskMove {
  if (task.state !== 'PENDING') return illegal(task, 'PENDING');
  if (task.cellId === undefined) return { ok: true, changed: false, next: task };
  const { cellId: _lost, ...rest } = task;
  return moved(rest, {}, now);
}

/** COMPLETED → RESOLVING, the step before the record is deleted. */
export function resolveTask(task: Task, now: Millis): TaskMove {
  return task.state === 'COMPLETED' ? moved(task, { state: 'RESOLVING' }, now) : illegal(task, 'RESOLVING');
}

// Stored text from other releases is compared with this, so do not reword it.
export const instanceGoneReason = ({ inside }: Task): string =>
  `${inside?.instance} stopped before the command began`;

/** Whether the target instance disappeared before the command started, so that another task may replace this one. */
export const neverBeganInside = (task: Task): boolean =>
  task.inside !== undefined &&
  task.failed &&
  (task.cause?.code === 'task-cell-lost' || task.failureReason === instanceGoneReason(task));
