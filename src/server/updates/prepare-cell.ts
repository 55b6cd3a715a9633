/** Has a cell fetch and check what an LRP needs before the current instance is stopped. */

import { messageOf } from '../../base/core/errors.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { CellId } from '../../model/ids.ts';
import { imageToRun } from '../../model/image-name.ts';
import { allMounts } from '../../model/volume-use.ts';
import { clipReason } from '../../model/workload.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { hostDirectoriesOf } from '../../store/core/volumes.ts';
import { directoryGrantsOf } from '../access/core/directory-grants.ts';
import { askCell } from '../ask-cell.ts';
import type { ApiContext } from '../context.ts';

/** Generous, because the cell aborts stalled pulls itself. */
const deadlineMs = 6 * 3_600_000;
/** Retry because the agent or engine may be restarting, or the cell may not have connected to a new leader yet. */
const [triesMax, retryMs] = [60, 2_000];

/**
 * Returns why the LRP could not start on the cell, or undefined if it can.
 * @param snapshots IDs of the volumes that will be snapshotted at startup
 */
export async function prepareCell(
  context: ApiContext,
  cellId: CellId,
  lrp: DesiredLrp,
  signal: AbortSignal,
  snapshots?: string[],
  skipsImages = false,
): Promise<string | undefined> {
  const { replica, clock } = context;
  const containers = skipsImages ? [] : [lrp, ...(lrp.sidecars ?? [])];
  const images = containers.map((one) => ({ image: imageToRun(one), pull: one.pull }));
  const hostPaths = hostPathsOf(replica.state, lrp);
  const needs = { images, hostPaths, grants: directoryGrantsOf(replica.state, lrp.domain), snapshots };
  const giveUpAt = clock.monotonic() + deadlineMs;
  for (let tries = 1; ; tries++) {
    try {
      const { failure } = await askCell(context, cellId, 'prepare', needs, signal, deadlineMs);
      return failure && clipReason(failure);
    } catch (error) {
      signal.throwIfAborted();
      if (tries >= triesMax || clock.monotonic() >= giveUpAt) return clipReason(messageOf(error));
    }
    await clock.sleep(retryMs, signal);
  }
}

export function hostPathsOf(state: ClusterState, lrp: DesiredLrp) {
  const made = allMounts(lrp).flatMap((mount) => (mount.kind === 'host' && mount.create ? mount.source : []));
  return hostDirectoriesOf(state, lrp).map(({ source, readOnly = false }) => ({
    source,
    readOnly,
    isMade: made.includes(source),
  }));
}
