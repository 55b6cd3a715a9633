/**
 * A cell's current activity for an instance, as data and as text. Servers request it for `skep why`. The text may come
 * from a workload, so escape it before display.
 */
import { z } from 'zod';
import { times } from '../../base/core/words.ts';
import type { Millis } from '../../model/ids.ts';
import { atText, sinceText } from '../moments.ts';

/** The length limit is above anything that hosts send. */
const textSchema = z.string().max(2_048);
/** How many checks a cell reports at most. */
export const activityChecksMax = 8;

export const instanceActivitySchema = z.object({
  cellId: z.string().max(256),
  /** Time of the report. All times here are in ms by the host's clock. */
  at: z.number(),
  phase: z.enum([
    /** Not started yet. `reason` describes what it is waiting for. */
    'waiting',
    /** The host is checking whether it has the image. */
    'looking',
    'pulling',
    /** The host is creating other containers first. */
    'queued',
    'creating',
    'starting',
    /** Running, but has not passed `checks` yet. */
    'checking',
    /** `checks` lists any failing readiness checks. */
    'running',
    'stopping',
    'crashed',
  ]),
  /** The sidecar that the phase applies to. Omitted for the main container. */
  sidecar: textSchema.optional(),
  /** When this phase began. */
  since: z.number().optional(),
  /** Why it is waiting or stopping, or why it crashed. */
  reason: textSchema.optional(),
  image: textSchema.optional(),
  /** Pull progress, if the engine reports it. */
  progress: textSchema.optional(),
  checks: z
    .array(
      z.object({
        /** The check, in the syntax of `skep run --check`. */
        check: textSchema,
        purpose: z.enum(['liveness', 'readiness']),
        /** Number of failures, if the check has never passed. */
        failures: z.number().int().optional(),
        /** Whether the check has failed for so long that Docker would mark the container unhealthy. */
        isUnhealthy: z.boolean().optional(),
        /** The check's last output. Absent until it first fails. */
        output: textSchema.optional(),
      }),
    )
    .max(activityChecksMax)
    .optional(),
  /** Time of the next automatic action: the start times out, the container is killed, or the host restarts it. */
  nextAt: z.number().optional(),
  /** Consecutive step failures, and the time of the next retry. */
  trouble: z.object({ reason: textSchema, times: z.number().int(), againAt: z.number() }).optional(),
  /** Why the container engine is not responding. Omitted while it is healthy. */
  engineAway: textSchema.optional(),
  /** Whether the host has the log of the previous crash. */
  hasPrevious: z.boolean().optional(),
});
export type InstanceActivity = Readonly<z.infer<typeof instanceActivitySchema>>;

/** A cell's response, or the reason why there is none. */
export interface ActivityAnswer {
  readonly doing?: InstanceActivity | undefined;
  readonly silence?: string | undefined;
}

/** Whether there is anything to report beyond "running". */
export function isNoteworthy({ phase, checks = [], trouble, engineAway }: InstanceActivity): boolean {
  return phase !== 'running' || checks.length > 0 || trouble !== undefined || engineAway !== undefined;
}

/** Clock skew is rounded to this step, so that displayed times do not vary between responses. */
const skewStepMs = 5_000;

/**
 * Returns text such as `the host has been pulling image nginx since … (3 of 7 layers, 45 of 210 MB)`.
 * @param now the server's time. Times in the text are converted to its clock
 */
export function activityText(told: InstanceActivity, now: Millis): string {
  const doing = byClockOf(now, told);
  const { trouble, engineAway, at } = doing;
  const parts = [`${doing.sidecar === undefined ? '' : `sidecar ${doing.sidecar}: `}${phaseText(doing)}`];
  if (engineAway !== undefined) parts.push(`the container engine is not responding: ${engineAway}`);
  if (trouble !== undefined) {
    const again = trouble.againAt <= at ? 'retrying now' : `retrying ${atText(trouble.againAt)}`;
    parts.push(`the last step failed ${times(trouble.times)} (${trouble.reason}); ${again}`);
  }
  return parts.join('; ');
}

function byClockOf(now: Millis, doing: InstanceActivity): InstanceActivity {
  const skew = Math.round((now - doing.at) / skewStepMs) * skewStepMs;
  if (skew === 0) return doing;
  const { at, since, nextAt, trouble } = doing;
  return {
    ...doing,
    at: at + skew,
    ...(since === undefined ? {} : { since: since + skew }),
    ...(nextAt === undefined ? {} : { nextAt: nextAt + skew }),
    ...(trouble === undefined ? {} : { trouble: { ...trouble, againAt: trouble.againAt + skew } }),
  };
}

function phaseText(doing: InstanceActivity): string {
  const { phase, reason, image = 'its image', progress, at, since, nextAt } = doing;
  const span = since === undefined ? '' : ` ${sinceText(since)}`;
  const because = reason === undefined ? '' : `: ${reason}`;
  const after = reason === undefined ? '' : `, after a crash: ${reason}`;
  switch (phase) {
    case 'waiting':
      return `the host has not started the instance yet${because}`;
    case 'looking':
      return `the host has been checking for image ${image}${span}${after}`;
    case 'pulling':
      return `the host has been pulling image ${image}${span}${progress === undefined ? '' : ` (${progress})`}${after}`;
    case 'queued':
      return `it has been queued behind other containers${span}${after}`;
    case 'creating':
      return `the host has been creating its container${span}${after}`;
    case 'starting':
      return `the host has been starting its container${span}${after}`;
    case 'checking':
      return `its container has been running${span} and ${checksText(doing)}${untilText(at, nextAt, 'it will be treated as crashed')}`;
    case 'running':
      return `its container has been running${span}${(doing.checks ?? []).length === 0 ? '' : ` but ${checksText(doing)}`}`;
    case 'stopping':
      return `the host has been stopping its container${span}${because}${untilText(at, nextAt, 'it will be killed')}`;
    case 'crashed': {
      const ago = since === undefined ? '' : ` ${atText(since)}`;
      const alone = 'unless a server restarts it first, the host will restart it';
      return `it crashed${ago}${because}${untilText(at, nextAt, alone)}`;
    }
  }
}

function checksText({ checks = [] }: InstanceActivity): string {
  if (checks.length === 0) return 'has not passed its health checks yet';
  return checks
    .map(({ check, failures = 0, output }) => {
      const counted = failures === 0 ? '' : `, failed ${times(failures)}`;
      return `has not passed ${check} yet${counted}${output === undefined ? '' : `, last output: ${output}`}`;
    })
    .join('; ');
}

function untilText(at: number, nextAt: number | undefined, what: string): string {
  if (nextAt === undefined) return '';
  return `; ${what} ${nextAt <= at ? 'now' : atText(nextAt)}`;
}
