/**
 * Why an instance crashed or a task failed, for programs. The cell writes it beside the sentence that people read. Code
 * that decides by it reads this cause and never the sentence.
 */
import { z } from 'zod';
import { clipReason } from './workload.ts';

/** Each code, with the fields that come with it. */
export const crashCodes = [
  /** The main process ended by itself. `status`, `signal`; `said`: its last lines. */
  'exited',
  /** The kernel ended it, because it used more memory than its limit. Fields as for `exited`. */
  'out-of-memory',
  /** Somebody removed the container without Skep. */
  'vanished',
  /** It did not pass its checks within `afterMs` of its start. `said`: their last output. */
  'start-timeout',
  /** A check passed before and fails now. `said`: its output. */
  'check-failed',
  /** A step of `setup` or `main` failed. `said`: which one, and why. `status`: that of its process. */
  'step-failed',
  /** A task ended well, but the cell cannot read its result file. `said`: why. */
  'no-result',
  /** This and all that follow: the process never started. `said`: what the engine answered. */
  'image-not-found',
  /** The registry wants a login. Some registries say the same when there is no such image. */
  'image-login',
  /** The registry does not answer, or limits how much may be pulled. */
  'image-unreachable',
  /** No image can have this name. */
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
  /** One of `crashCodes`, or a code of a later release: treat that as any other crash. */
  code: z.string(),
  /** The sidecar that it happened to. Absent: the main container. */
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
  /** Text of the process, of its checks or of the engine. */
  said: z.string().optional(),
  /** `true`: it ended while the cell did not watch its engine. */
  isUnseen: z.boolean().optional(),
  /** The one line of its output that says why it ended. Absent: there is none, or the cell is older. */
  line: z.string().max(400).optional(),
});

/** A cell also says when the container ended, because its report may come much later. Only the event keeps that. */
export const reportedCauseSchema = crashCauseSchema.extend({
  endedAt: z.number().optional(),
  /** No container has run, because an earlier one has done its work. */
  isEarlier: z.boolean().optional(),
});
export type CrashCause = Readonly<z.infer<typeof reportedCauseSchema>>;

/** A cause that this release can write. */
export type KnownCause = CrashCause & { readonly code: CrashCode };

const neverRanCodes: ReadonlySet<string> = new Set(crashCodes.slice(crashCodes.indexOf('image-not-found')));

/** Its process never started, so it has no output. */
export const neverRan = (cause: CrashCause | undefined): boolean =>
  cause !== undefined && neverRanCodes.has(cause.code);

/** Whether `said` is what the process wrote. Otherwise it is the answer of a check, a step or the engine. */
export const saysOutput = ({ code }: CrashCause): boolean => code === 'exited' || code === 'out-of-memory';

/** The program ended without an error. Such a program should be a task and not an LRP. */
export const endedByItself = (cause: CrashCause | undefined): boolean =>
  cause?.code === 'exited' && cause.status === 0;

/** After SIGKILL or SIGTERM, and what an engine reports after a power cut. */
const shutdownStatuses: readonly number[] = [137, 143, 255, -1];

/** With any other status, the container crashed while the agent was down. */
export const wentDownWithHost = ({
  status,
  isUnseen,
}: Pick<CrashCause, 'status' | 'isUnseen'> = {}): boolean =>
  isUnseen === true && (status === undefined || shutdownStatuses.includes(status));

/** The field for a record, cut to the length that a reason may have. Older cells send no cause. */
export function recordedCause(cause: CrashCause | undefined): { readonly crashCause?: CrashCause } {
  if (cause === undefined) return {};
  const { endedAt: _, isEarlier: _earlier, ...kept } = cause;
  return { crashCause: kept.said === undefined ? kept : { ...kept, said: clipReason(kept.said) } };
}
