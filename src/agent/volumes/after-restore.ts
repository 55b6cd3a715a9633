/** The conditions, other than its volumes, that an instance waits for after a cluster state restore. */
import { messageOf } from '../../base/core/errors.ts';
import { placeText, writtenOnCell } from '../../model/data-places.ts';
import { instanceName } from '../../model/ids.ts';
import type { CellParts } from '../cell-parts.ts';
import type { Assigned } from '../core/assignments.ts';
import type { ContainerIdentity } from '../core/container.ts';
import type { Starting } from './image-mounts.ts';
import { MountWait } from './mount-wait.ts';

/** Throws `MountWait` until a server has compared its definition with the last starts on all cells. */
export async function requireConsent(
  { links }: CellParts,
  assigned: Assigned,
  { instanceGuid, isRestart, signal }: Starting,
): Promise<void> {
  const { actual, asksFirst } = assigned.lrps.get(instanceGuid) ?? {};
  // A crashed container must be able to restart without a server.
  if (asksFirst !== true || isRestart === true || actual?.instanceGuid === undefined) return;
  const asked = { guid: actual.guid, index: actual.index, instanceGuid: actual.instanceGuid };
  await links.request('mayStart', asked, { signal }).catch((error: unknown) => {
    throw new MountWait(messageOf(error));
  });
}

/**
 * Throws `MountWait` while a stray container of the same index may be writing to its bind mounts or `VOLUME`s. The
 * servers stop the stray.
 */
export async function requireNoStrayWriter(
  cell: CellParts,
  assigned: Assigned,
  { user, work, signal }: Starting,
): Promise<void> {
  if (assigned.restoredAt === 0 || user.kind !== 'lrp') return;
  const place = writtenOnCell(work, assigned.lrps.get(user.instanceGuid)?.actual ?? {});
  if (place === undefined) return;

  const only = ({ kind, guid, index, instanceGuid }: ContainerIdentity) =>
    kind === 'lrp' && guid === user.guid && index === user.index && !assigned.lrps.has(instanceGuid);
  const { clusterId, cellId } = cell.owner();
  const strays = await cell.runtime.list({ clusterId, cellId, signal, only });
  if (!strays.some(({ state }) => state === 'running')) return;

  throw new MountWait(
    `a container for ${instanceName(user.guid, user.index)} is missing from the restored cluster state and may still be writing to ${placeText(place)}. If the service was updated after the backup, repeat that update. Otherwise, restart the service with its restored configuration: skep restart ${user.guid}`,
  );
}
