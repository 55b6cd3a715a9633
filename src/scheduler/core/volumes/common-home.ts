/** Chooses one host for an application's new volumes. It considers all services, although they start one by one. */
import type { LrpWork } from '../../../model/auction.ts';
import { type DesiredLrp, wantedIndexes } from '../../../model/desired-lrp.ts';
import type { CellId } from '../../../model/ids.ts';
import type { CommonHome } from '../../../model/storage.ts';
import { isSameVolume, volumeMounts, volumesOf } from '../../../model/volume-use.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { volumeOf } from '../../../store/core/volumes.ts';
import { auction } from '../auction/auction.ts';
import { claimsOn, Tally } from '../auction/tally.ts';
import { auctionCell } from '../auction/usage.ts';
import { settledOptions, withoutPreemption } from '../plan/plan-cells.ts';
import { lrpToPlace } from './storage.ts';

const staysSpread = (lrp: DesiredLrp): boolean =>
  (lrp.autoscale?.max ?? lrp.instances) > 1 && volumeMounts(lrp).every(({ each }) => each);

/** The host that would end up with the most of these services. Undefined if they have no new volume to place. */
export function commonHome(state: ClusterState, services: readonly DesiredLrp[]): CommonHome | undefined {
  const lrps = services.filter((lrp) => !staysSpread(lrp));
  const work = lrps
    .flatMap((lrp) => [...wantedIndexes(lrp)].map((index) => lrpToPlace(state, lrp, index)))
    .filter(({ storage }) => storage?.home === undefined && storage?.fresh[0] !== undefined);
  if (lrps.length < 2 || work.length === 0) return undefined;

  const options = settledOptions(state);
  const homes = lrps.map((lrp) =>
    volumesOf(lrp, { index: 0 })
      .map((id) => volumeOf(state, id)?.home)
      .find(Boolean),
  );
  const residentsOf = (cellId: CellId) => homes.filter((home) => home === cellId).length;
  const offers = [...state.cells.values()].flatMap(({ value: presence }) => {
    const tally = new Tally();
    claimsOn(state, presence.cellId, (_key, claim) => tally.add(claim));
    const cell = withoutPreemption(auctionCell(state, presence, tally));

    const { unplaced } = auction([cell], work, options);
    const fitting = work.filter(({ guid }) => !unplaced.some((refused) => refused.work.guid === guid));
    const score = new Set(fitting.map(({ guid }) => guid)).size + residentsOf(cell.cellId);
    return fitting.length === 0 ? [] : { cell, fitting, score };
  });

  // The usual scoring decides among equally good hosts.
  const highest = Math.max(...offers.map(({ score }) => score));
  const best = offers.filter(({ score }) => score === highest);
  const [placed] = auction(
    best.map(({ cell }) => cell),
    best[0]?.fitting.slice(0, 1) ?? [],
    options,
  ).placements;
  const fitting = best.find(({ cell }) => cell.cellId === placed?.cellId)?.fitting ?? [];
  const fresh = fitting.flatMap(({ storage }) => storage?.fresh ?? []);
  return (
    placed && { cellId: placed.cellId, volumes: [...new Map(fresh.map((id) => [id.name, id])).values()] }
  );
}

/** For plans, in which the new volumes have no records yet. */
export function withCommonHome(work: LrpWork, home: CommonHome | undefined): LrpWork {
  const { storage } = work;
  const isIncluded = storage?.fresh.some((id) => home?.volumes.some((volume) => isSameVolume(id, volume)));
  return storage && isIncluded ? { ...work, storage: { ...storage, preferredHome: home?.cellId } } : work;
}
