/** Suggests a storage pool for a host whose file system has no snapshots. */

import type { Way } from '../../base/core/advice.ts';
import type { CellId } from '../../model/ids.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumesOn } from '../../store/core/volumes.ts';
import { createPoolFix } from '../../wording/volumes/storage-pool.ts';

/** Undefined if the host has snapshots, or its disk is unknown. */
export function poolFixFor(state: ClusterState, host: CellId | undefined): Way | undefined {
  const disk = host && state.cells.get(host)?.value.volumeDisk;
  if (host === undefined || disk?.canSnapshot !== false || disk.problem !== undefined) return undefined;

  let dataBytes = 0;
  for (const { home, bytes = 0, sets, spares = [] } of volumesOn(state, host)) {
    const copies = [{ cellId: home }, ...sets, ...spares].filter(({ cellId }) => cellId === host);
    dataBytes += copies.length * bytes;
  }
  return createPoolFix(host, disk, dataBytes);
}
