/** A primary runs with `restart_after_crash=off`, so Skep restarts it where PostgreSQL would have recovered. */

import type { ActualLrp } from '../../../model/actual-lrp.ts';
import type { CrashCause } from '../../../model/crash-cause.ts';
import type { RestartPolicy } from '../../../model/definition.ts';
import type { DesiredLrp } from '../../../model/desired-lrp.ts';
import { isMirrored } from '../../../model/volume-protection.ts';
import { volumesOf } from '../../../model/volume-use.ts';
import { lrpOf } from '../../../store/core/definitions.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { volumeOf } from '../../../store/core/volumes.ts';

/** As in Docker, this much uptime resets the backoff. A server that cannot start still backs off. */
export const recoveredAfterMs = 10_000;

function isPrimary(state: ClusterState, lrp: DesiredLrp | undefined): boolean {
  const uses = lrp ? volumesOf(lrp, { index: 0 }) : [];
  return uses.some((use) => !use.mount.readOnly && isMirrored(volumeOf(state, use)));
}

export const restartPolicyOf = (
  state: ClusterState,
  lrp: DesiredLrp | undefined,
): RestartPolicy | undefined =>
  isPrimary(state, lrp) ? { windowMs: recoveredAfterMs, ...lrp?.restart } : lrp?.restart;

/**
 * A running primary exits with status 1 when one of its backends dies. Without Skep it would have recovered, so even
 * `restart: "no"` does not keep it down.
 */
export const wouldHaveRecovered = (
  state: ClusterState,
  instance: ActualLrp,
  cause: CrashCause | undefined,
): boolean =>
  instance.state === 'RUNNING' &&
  cause?.status === 1 &&
  cause.sidecar === undefined &&
  isPrimary(state, lrpOf(state, instance));
