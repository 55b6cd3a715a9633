/** Whether a volume is protected by automatic failover, for the status and for plans. */
import type { CellId } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import type { ClusterState } from './state.ts';

/** The host that would take over if the volume's home failed now. */
export function failoverTarget(state: ClusterState, volume: Volume | undefined): CellId | undefined {
  const { isReady, pair } = volume?.failover ?? {};
  if (isReady !== true || pair === undefined) return undefined;

  const areBothUp = [pair.home, pair.standby].every(({ cellId }) => state.cells.has(cellId));
  return areBothUp ? pair.standby.cellId : undefined;
}
