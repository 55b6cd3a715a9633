/** After a restore of the store, an unknown container may still write to the host directories of its index. */
import { dataPlaces } from '../../model/data-places.ts';
import { instanceName } from '../../model/ids.ts';
import type { CellParts } from '../cell-parts.ts';
import type { Assigned } from '../core/assignments.ts';
import type { ContainerIdentity } from '../core/container.ts';
import type { Starting } from './image-mounts.ts';
import { MountWait } from './open.ts';

/** Throws `MountWait` while it runs. The servers decide when it stops. */
export async function requireNoStrayWriter(
  cell: CellParts,
  assigned: Assigned,
  { user, work, signal }: Starting,
): Promise<void> {
  if (assigned.restoredAt === 0 || user.kind !== 'lrp') return;
  const place = dataPlaces(work).find(({ kind, isWritten }) => kind === 'host' && isWritten);
  if (place === undefined) return;
  const only = ({ kind, guid, index, instanceGuid }: ContainerIdentity) =>
    kind === 'lrp' && guid === user.guid && index === user.index && !assigned.lrps.has(instanceGuid);
  const { clusterId, cellId } = cell.owner();
  const strays = await cell.runtime.list({ clusterId, cellId, signal, only });
  if (!strays.some(({ state }) => state === 'running')) return;
  throw new MountWait(
    `a container of ${instanceName(user.guid, user.index)} that the restored store does not know may still write to ${place.source}. If it was updated since the backup, repeat that update. Or start the restored definition: skep restart ${user.guid}`,
  );
}
