/** Describes how a container exited, for the note at the end of its log. */

import { z } from 'zod';
import { roughSpan } from '../../base/core/words.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { killedStatus } from '../../model/exit-status.ts';
import type { Millis } from '../../model/ids.ts';
import { lastCrash } from '../../model/old-reason.ts';
import { nextStartOf } from '../../model/restart-policy.ts';

/** All times use the host's clock. */
export const logEndSchema = z.object({
  cellId: z.string().optional(),
  /** When the container exited. */
  at: z.number().optional(),
  /** How long the container ran. */
  ranMs: z.number().optional(),
  /** The exit status. */
  code: z.number().int().optional(),
  /** Details beyond the exit status, such as why the container was stopped. */
  reason: z.string().optional(),
  /** The container was stopped instead of exiting on its own. */
  wasStopped: z.boolean().optional(),
  /** When the instance will restart, if it crashed. */
  nextTryAt: z.number().optional(),
});
export type LogEnd = z.infer<typeof logEndSchema>;

/** Fields from the instance record, which may still describe the previous crash. */
type Recorded = Pick<
  ActualLrp,
  'state' | 'since' | 'crashCount' | 'crashCause' | 'crashReason' | 'isFinal' | 'pauseMs'
>;

export interface EndContext {
  readonly name: string;
  /** The fallback if the cell does not send its name. */
  readonly cellId: string;
  readonly record: Recorded | undefined;
  readonly now: Millis;
  /** Formats a time of day, such as `22:21:36`. */
  timeOf(at: Millis): string;
}

/**
 * The note at the end of an instance's log: `-- web/2 exit 3 after 0.2s on host-a; retrying at 22:21:36 --`. Escape it
 * before you show it, because the reason may come from a workload.
 */
export function describeEnd(end: LogEnd, { name, cellId, record, now, timeOf }: EndContext): string {
  const { code, ranMs } = end;
  const how = end.wasStopped === true ? 'stopped' : code === undefined ? 'exited' : `exit ${code}`;
  const reason = end.reason ?? reasonBeside(code, record);
  const why = reason === undefined || reason === '' ? '' : ` (${reason})`;
  const after = ranMs === undefined ? '' : ` after ${lifeText(ranMs)}`;
  const nextAt = nextTryOf(end, record);
  const next = nextAt === undefined || nextAt <= now ? '' : `; retrying at ${timeOf(nextAt)}`;
  return `-- ${name} ${how}${why}${after} on ${end.cellId ?? cellId}${next} --`;
}

function reasonBeside(code: number | undefined, record: Recorded | undefined): string | undefined {
  if (code === undefined) return record?.crashReason;
  const isOutOfMemory = code === killedStatus && lastCrash(record ?? {})?.code === 'out-of-memory';
  return isOutOfMemory ? 'out of memory' : undefined;
}

/** Servers schedule restarts, so their record takes precedence once it includes the crash. */
function nextTryOf({ nextTryAt }: LogEnd, record: Recorded | undefined): Millis | undefined {
  return record?.state === 'CRASHED' ? nextStartOf(record) : nextTryAt;
}

/** Formats a duration as `0.2s`, `45s`, `3m` or `4d`. */
function lifeText(ms: number): string {
  if (ms < 9_950) return `${Math.max(0.1, ms / 1_000).toFixed(1)}s`;
  return ms < 60_000 ? `${Math.floor(ms / 1_000)}s` : roughSpan(ms);
}
