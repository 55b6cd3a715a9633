/**
 * What a cell is doing with an instance now, as data and as a sentence. The cell says so when a server asks for `skep
 * why`. The texts may come from a workload, so escape them before you show them.
 */
import { z } from 'zod';
import { times } from '../../base/core/words.ts';
import type { Millis } from '../../model/ids.ts';
import { atText, sinceText } from '../moments.ts';

/** Cells send shorter texts than this. */
const textSchema = z.string().max(2_048);
/** How many checks a cell reports at most. */
export const activityChecksMax = 8;

export const instanceActivitySchema = z.object({
  cellId: z.string().max(256),
  /** When the cell said this. All times here are by the clock of the cell, in ms. */
  at: z.number(),
  phase: z.enum([
    /** Nothing has begun. `reason`: what it waits for. */
    'waiting',
    /** The cell checks whether its host has the image. */
    'looking',
    'pulling',
    /** The cell creates other containers first. */
    'queued',
    'creating',
    'starting',
    /** It runs, but has not passed `checks` yet. */
    'checking',
    /** `checks`: the readiness checks that fail. */
    'running',
    'stopping',
    'crashed',
  ]),
  /** The sidecar that the phase is about. Absent: the main container. */
  sidecar: textSchema.optional(),
  /** When this phase began. */
  since: z.number().optional(),
  /** Why it waits, stops or crashed. */
  reason: textSchema.optional(),
  image: textSchema.optional(),
  /** How far the pull is, if the engine says so. */
  progress: textSchema.optional(),
  checks: z
    .array(
      z.object({
        /** As in `skep run --check`. */
        check: textSchema,
        purpose: z.enum(['liveness', 'readiness']),
        /** How often it has failed, if it never passed. */
        failures: z.number().int().optional(),
        /** Whether the check has failed for so long that Docker would mark the container unhealthy. */
        isUnhealthy: z.boolean().optional(),
        /** Its last output. Absent before its first failure. */
        output: textSchema.optional(),
      }),
    )
    .max(activityChecksMax)
    .optional(),
  /**
   * When the next thing happens by itself: the start counts as a crash, the container is killed, or the cell restarts
   * it.
   */
  nextAt: z.number().optional(),
  /** Steps that failed one after the other, and when the next try is. */
  trouble: z.object({ reason: textSchema, times: z.number().int(), againAt: z.number() }).optional(),
  /** Why the container engine does not answer. Absent while it does. */
  engineAway: textSchema.optional(),
  /** Whether the cell has the log of the crash before. Older cells do not say. */
  hasPrevious: z.boolean().optional(),
});
export type InstanceActivity = Readonly<z.infer<typeof instanceActivitySchema>>;

/** The answer of a cell, or a sentence that says why there is none. */
export interface ActivityAnswer {
  readonly doing?: InstanceActivity | undefined;
  readonly silence?: string | undefined;
}

/** Whether there is more to say than "it runs". */
export function isNoteworthy({ phase, checks = [], trouble, engineAway }: InstanceActivity): boolean {
  return phase !== 'running' || checks.length > 0 || trouble !== undefined || engineAway !== undefined;
}

/** Clocks that differ by less are taken for equal: otherwise each answer would tell other times. */
const skewStepMs = 5_000;

/**
 * `the host has been pulling image nginx since … (3 of 7 layers, 45 of 210 MB)`.
 * @param now by the clock of the server, which counts in the text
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
