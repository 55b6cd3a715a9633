/** Supplies the cell's own details about an instance's exit, for the note at the end of its log. */
import type { LogEnd } from '../../api/cells/log-end.ts';
import type { Millis } from '../../model/ids.ts';
import { crashBackoffMs } from '../../model/restart-policy.ts';
import { clipReason } from '../../model/workload.ts';
import { whyUnwanted } from '../core/instance-step.ts';
import { crashCountAt, type Instance, partOf } from './instance.ts';

/**
 * Predicts the restart time by counting crashes the same way the servers do.
 * @param monotonic the monotonic clock at `now`
 */
export function logEndOf(instance: Instance, monotonic: number, now: Millis, sidecar?: string): LogEnd {
  const { crash } = instance;
  const unwanted = crash === undefined ? whyUnwanted(instance) : undefined;
  const isBystander = crash !== undefined && crash.cause?.sidecar !== sidecar;
  const reason = unwanted ?? (isBystander ? crash.reason : partOf(instance, sidecar).health?.verdict);
  const stopped = reason === undefined ? {} : { wasStopped: true, reason: clipReason(reason) };
  if (unwanted !== undefined || crash?.isLast === true) return stopped;
  const waitMs = crashBackoffMs(crash?.count ?? crashCountAt(instance, monotonic), instance.desired?.restart);
  const crashedAt = now - monotonic + (crash?.at ?? monotonic);
  return waitMs === undefined ? stopped : { ...stopped, nextTryAt: crashedAt + waitMs };
}
