/**
 * The machine-readable cause of an instance crash or task failure. The cell reports it alongside the human-readable
 * reason, which code must never parse.
 */
import { z } from 'zod';
import { clipReason } from './workload.ts';

/** Each code, with the fields that come with it. */
export const crashCodes = [
  /** The main process exited. Sets `status`, `signal` and `said` (its last output lines). */
  'exited',
  /** Killed by the kernel for exceeding its memory limit. Same fields as `exited`. */
  'out-of-memory',
  /** The container was removed outside Skep. */
  'vanished',
  /** The instance did not pass its checks within `afterMs` of starting. `said` has their last output. */
  'start-timeout',
  /** A previously passing check failed. `said`: its output. */
  'check-failed',
  /** A `setup` or `main` step failed. `said`: which step, and why. `status`: its exit status. */
  'step-failed',
  /** A task succeeded, but the cell cannot read its result file. `said`: the error. */
  'no-result',
  /** For this and all following codes, the process never started. `said`: the engine's error. */
  'image-not-found',
  /** The registry requires credentials. Some registries also report this for a missing image. */
  'image-login',
  /** The registry is unreachable or is rate limiting pulls. */
  'image-unreachable',
  /** The image name is invalid. */
  'image-name',
  /** The image is made for another CPU architecture. */
  'image-platform',
  'port-taken',
  /** The image has no such command, or it is for another CPU architecture. */
  'command',
  /** The image has no such user or group. */
  'user',
  'disk-full',
  /** The engine or the cell refused for another reason. */
  'refused',
] as const;
export type CrashCode = (typeof crashCodes)[number];

/** Whether the process of an instance with this cause ever ran. */
export const hasStarted = (code: string | undefined): boolean =>
  (crashCodes as readonly (string | undefined)[]).indexOf(code) < crashCodes.indexOf('image-not-found');

export const crashCauseSchema = z.object({
  /** One of `crashCodes`. Treat unknown codes from later releases as a generic crash. */
  code: z.string(),
  /** The sidecar that crashed. Omitted for the main container. */
  sidecar: z.string().max(63).optional(),
  /** The step that ran out of memory, such as `set-up step 2 (run pip)`. */
  step: z.string().max(200).optional(),
  /** The exit status of the main process. */
  status: z.number().int().optional(),
  /** The signal that ended it, such as `SIGSEGV`. */
  signal: z.string().optional(),
  /** The host port that was in use. */
  port: z.number().int().optional(),
  afterMs: z.number().optional(),
  /** Output from the process, its checks or the engine. */
  said: z.string().optional(),
  /** Whether it exited while the agent was not watching the engine. */
  isUnseen: z.boolean().optional(),
  /** The output line that explains the exit, if any. */
  line: z.string().max(400).optional(),
});

/**
 * Cells also report when the container exited, because the report may arrive much later. Only the event stores that
 * time.
 */
export const reportedCauseSchema = crashCauseSchema.extend({
  endedAt: z.number().optional(),
  /** No container ran, because an earlier one had already completed the work. */
  isEarlier: z.boolean().optional(),
});
export type CrashCause = Readonly<z.infer<typeof reportedCauseSchema>>;

/** A cause that this release can write. */
export type KnownCause = CrashCause & { readonly code: CrashCode };

const neverRanCodes: ReadonlySet<string> = new Set(crashCodes.slice(crashCodes.indexOf('image-not-found')));

/** True if the process never started, and so has no output. */
export const neverRan = (cause: CrashCause | undefined): boolean =>
  cause !== undefined && neverRanCodes.has(cause.code);

/** Whether `said` is the process's own output, as opposed to that of a check, a step or the engine. */
export const saysOutput = ({ code }: CrashCause): boolean => code === 'exited' || code === 'out-of-memory';

/** True if the program exited successfully, which suggests that it should be a task instead of an LRP. */
export const endedByItself = (cause: CrashCause | undefined): boolean =>
  cause?.code === 'exited' && cause.status === 0;

/** Exit statuses after SIGKILL and SIGTERM, and those that engines report after a power cut. */
const shutdownStatuses: readonly number[] = [137, 143, 255, -1];

/**
 * Whether a host shutdown stopped the container. Any other exit status means that it crashed while the agent was down.
 */
export const wentDownWithHost = ({
  status,
  isUnseen,
}: Pick<CrashCause, 'status' | 'isUnseen'> = {}): boolean =>
  isUnseen === true && (status === undefined || shutdownStatuses.includes(status));

/** Returns the `crashCause` field to store, truncated to the reason limit. */
export function recordedCause(cause: CrashCause | undefined): { readonly crashCause?: CrashCause } {
  if (cause === undefined) return {};
  const { endedAt: _, isEarlier: _earlier, ...kept } = cause;
  return { crashCause: kept.said === undefined ? kept : { ...kept, said: clipReason(kept.said) } };
}
