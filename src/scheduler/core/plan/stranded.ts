/** Uses the auction to find the services that could not start again after a host failure. */

import type { Refusal } from '../../../model/actual-lrp.ts';
import type { LrpWork } from '../../../model/auction.ts';
import type { CellPresence } from '../../../model/cell.ts';
import type { DesiredLrp } from '../../../model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../../../model/ids.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { auction } from '../auction/auction.ts';
import { Tally } from '../auction/tally.ts';
import { cellWithoutDrills, plainCell } from '../auction/usage.ts';
import { afterLoss, lrpToPlace } from '../volumes/storage.ts';
import { settledOptions, withoutPreemption } from './plan-cells.ts';
import { displacedBy, withoutRehearsals } from './plan-work.ts';

/** In a large cluster, a few hosts nearly always have room, which saves counting the instances of all others. */
const firstTryMax = 16;

/** Places one instance of each service, in competition with everything else that the hosts were running. */
export function strandedAfterLoss(
  state: ClusterState,
  lost: ReadonlySet<CellId>,
  services: readonly DesiredLrp[],
): Map<ProcessGuid, Refusal> {
  const guids = new Set<string>(services.map(({ guid }) => guid));
  const others = withoutRehearsals(state, displacedBy(state, lost).instances).filter(
    ({ work }) => !guids.has(work.guid),
  );
  const work = [
    ...services.map((service) => replacementOf(state, service, lost)),
    ...others.map((other) => afterLoss(state, other.work, lost)),
  ];

  const refusalsOn = (hosts: readonly CellPresence[]) => {
    const cells = hosts.map((presence) => withoutPreemption(cellWithoutDrills(state, presence)));
    const refused = auction(cells, work, settledOptions(state)).unplaced.filter((refused) =>
      guids.has(refused.work.guid),
    );
    return new Map(refused.map((refused) => [refused.work.guid as ProcessGuid, refused.refusal]));
  };

  const survivors = [...state.cells.values()].flatMap(({ value }) => (lost.has(value.cellId) ? [] : value));
  const refusals = refusalsOn(survivors.slice(0, firstTryMax));
  return refusals.size === 0 || survivors.length <= firstTryMax ? refusals : refusalsOn(survivors);
}

/** Volumes that have no standby host yet are assumed to follow the service. */
function replacementOf(state: ClusterState, service: DesiredLrp, lost: ReadonlySet<CellId>): LrpWork {
  const work = afterLoss(state, lrpToPlace(state, service, 0), lost);
  if (work.storage === undefined || work.isFailingOver) return work;

  return {
    ...work,
    storage: { ...work.storage, volumes: [], fresh: [], kin: [], home: undefined, wait: undefined },
  };
}

export function eligibleHosts(state: ClusterState, service: DesiredLrp): CellId[] {
  // The hosts are treated as empty, so a rule about other services could never be met.
  const work = lrpToPlace(
    state,
    { ...service, placement: { ...service.placement, sameCellAs: undefined } },
    0,
  );
  return [...state.cells.values()]
    .map(({ value }) => plainCell(state, value, new Tally()))
    .filter((cell) => auction([cell], [work], settledOptions(state)).unplaced.length === 0)
    .map(({ cellId }) => cellId)
    .sort();
}
