/** A primary runs with `restart_after_crash=off`, so Skep restarts it where PostgreSQL would have recovered. */

import type { RestartPolicy } from '../../../model/definition.ts';
import type { DesiredLrp } from '../../../model/desired-lrp.ts';
import { isMirrored } from '../../../model/volume-protection.ts';
import { volumesOf } from '../../../model/volume-use.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { volumeOf } from '../../../store/core/volumes.ts';

/** As in Docker, this much uptime resets the backoff. A server that cannot start still backs off. */
export const recoveredAfterMs = 10_000;

export function restartPolicyOf(state: ClusterState, lrp: DesiredLrp | undefined): RestartPolicy | undefined {
  const uses = lrp ? volumesOf(lrp, { index: 0 }) : [];
  const isPrimary = uses.some((use) => !use.mount.readOnly && isMirrored(volumeOf(state, use)));
  return isPrimary ? { windowMs: recoveredAfterMs, ...lrp?.restart } : lrp?.restart;
}
