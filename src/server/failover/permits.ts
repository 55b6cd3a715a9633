/** Tells a host about its failover pairs. For a volume's home, the response is also a permit from the quorum. */
import type { CellRequestParams, CellRequestResult } from '../../api/cells/cell-protocol.ts';
import { defaults } from '../../model/defaults.ts';
import { isAsRestored, type Volume } from '../../model/volume.ts';
import type { FailoverPair } from '../../model/volume-failover.ts';
import { pairVerdict } from '../../rules/failover.ts';
import { failoverTarget } from '../../store/core/failover.ts';
import { leaderKey, parseKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumesOn } from '../../store/core/volumes.ts';
import type { CellContext } from '../cell-report.ts';

export async function renewPairs(
  { bbs, replica, cellId, signal }: CellContext,
  { pairs: held }: CellRequestParams<'renewPairs'>,
): Promise<CellRequestResult<'renewPairs'>> {
  const { revision } = await bbs.read([leaderKey], { signal });
  await replica.waitFor(revision, defaults.cellRequestDeadlineMs, signal);

  const { state } = replica;
  const volumes = new Map([...state.volumes.all.values()].map(({ value }) => [value.id, value]));
  const current = volumesOn(state, cellId).flatMap(({ failover }) => failover?.pair ?? []);
  const pairs = new Map([...held, ...current].map((pair) => [pair.id, pair]));

  return [...pairs.values()]
    .filter(({ home, standby }) => home.cellId === cellId || standby.cellId === cellId)
    .map((pair) => {
      const volume = volumes.get(pair.volumeId);
      return { pair, verdict: pairVerdict(pair, volume, isInDoubt(state, pair, volume)) };
    });
}

/** After a restore, only the standby host knows whether it took over. Forgetting that host settles the question. */
function isInDoubt(state: ClusterState, pair: FailoverPair, volume: Volume | undefined): boolean {
  if (volume === undefined && [...state.corrupt.keys()].some((key) => parseKey(key)?.kind === 'volume'))
    return true;
  if (pair.restoredAt === (state.restored?.value.at ?? 0) || (volume && !isAsRestored(volume))) return false;

  const { cellId } = pair.standby;
  const consents = state.cells.get(cellId)?.value.failover?.consents;
  if (consents === undefined) return state.roster?.value.cells[cellId] !== undefined;

  // A host that took over rejects syncs of the old epoch, so a ready copy shows that its consent was never used.
  return consents.includes(pair.id) && failoverTarget(state, volume) !== cellId;
}
