/** Removes the containers of a PostgreSQL upgrade, so that its server never shares a data directory with another. */

import type { CellParts } from '../cell-parts.ts';

type Cell = Pick<CellParts, 'runtime' | 'volumes' | 'signal' | 'owner'>;

/** PostgreSQL must shut down cleanly, because crash recovery empties unlogged tables. */
const stopGraceMs = 10 * 60_000;

/** These containers belong to no instance or task, so a separate owner keeps them out of the cell's own list. */
export function upgradeOwner(cell: Pick<Cell, 'owner'>) {
  const { clusterId, cellId } = cell.owner();
  return { clusterId, cellId: `${cellId}/upgrade` };
}

/** @param setId the copy that is being upgraded. The caller holds the volume's lock */
export async function removeUpgradeContainers(cell: Cell, setId: string): Promise<void> {
  const { runtime, signal } = cell;
  const only = ({ definition }: { readonly definition?: string | undefined }) => definition === setId;

  for (const { id } of await runtime.list({ ...upgradeOwner(cell), signal, only })) {
    await runtime.stop(id, { graceMs: stopGraceMs, signal });
    await runtime.remove(id, { signal });
  }
  await cell.volumes.folders.stamp(setId, { isUpgrading: undefined });
}
