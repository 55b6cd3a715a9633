/** Tells a host which restore points it could make, and which of its points' volumes have been removed. */

import type { PointPlan, PointPlans } from '../../../api/volumes/point-protocol.ts';
import type { Application } from '../../../model/application-record.ts';
import { defaults } from '../../../model/defaults.ts';
import type { CellId } from '../../../model/ids.ts';
import type { DataSet, Volume } from '../../../model/volume.ts';
import { isMirrored, periodicSyncOf } from '../../../model/volume-protection.ts';
import { standbyCopyOf } from '../../../rules/standby.ts';
import { historyOf } from '../../../store/core/definitions.ts';
import { leaderKey, parseKey } from '../../../store/core/keys.ts';
import { groupCandidates, pinnedHostOf } from '../../../store/core/recovery-groups.ts';
import { keepsStrays } from '../../../store/core/restore-plan.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { volumesOn } from '../../../store/core/volumes.ts';
import type { CellContext } from '../../cell-report.ts';
import { isApplying, ownLrp } from '../../records/applications.ts';

/** A point is optional, so it never pauses containers for as long as a sync may be allowed to. */
const pauseLimitMaxMs = 5_000;

export async function planPoints(
  { bbs, replica, cellId, clock, signal }: CellContext,
  volumeIds: readonly string[],
): Promise<PointPlans> {
  const { revision } = await bbs.read([leaderKey], { signal });
  await replica.waitFor(revision, defaults.cellRequestDeadlineMs, signal);

  const { state } = replica;
  const now = clock.now();
  return { plans: pointPlansFor(state, cellId, now), removed: removedVolumes(state, volumeIds, now) };
}

/** A record can also be missing because it is corrupt, or newer than a restored store. */
function removedVolumes(state: ClusterState, volumeIds: readonly string[], now: number): string[] {
  const hasCorrupt = [...state.corrupt.keys()].some((key) => parseKey(key)?.kind === 'volume');
  if (volumeIds.length === 0 || hasCorrupt || keepsStrays(state, now)) return [];

  const known = new Set([...state.volumes.all.values()].map(({ value }) => value.id));
  return volumeIds.filter((id) => !known.has(id));
}

export function pointPlansFor(state: ClusterState, host: CellId, now: number): PointPlan[] {
  const byApplication = Map.groupBy(volumesOn(state, host), ({ domain }) => domain);
  return [...byApplication].flatMap(([name, volumes]) => {
    const application = state.applications.get(name)?.value;
    if (application === undefined || application.apply.kind === 'down' || application.restorePoints === false)
      return [];
    return [...standbyPlans(state, application, volumes, host), ...livePlans(state, application, host, now)];
  });
}

/** The volumes whose points are taken on their home: a mirrored database, which has no syncs, and those beside it. */
export function volumesCopiedLive(state: ClusterState, application: Application, home: CellId): Volume[] {
  const volumes = volumesOn(state, home).filter(
    (one) => one.domain === application.name && one.home === home && !one.isNew && one.failover !== undefined,
  );
  const canSnapshot = state.cells.get(home)?.value.volumeDisk?.canSnapshot === true;
  return (application.restorePoints ?? canSnapshot) && volumes.some(isMirrored) ? volumes : [];
}

function livePlans(state: ClusterState, application: Application, host: CellId, now: number): PointPlan[] {
  const volumes = volumesCopiedLive(state, application, host);
  const isBusy = isApplying(application) || volumes.some(({ job, hold }) => (job ?? hold) !== undefined);
  const writer = writerAt(state, application, now);
  if (volumes.length === 0 || isBusy || writer === undefined) return [];

  const limits = volumes.flatMap(({ standby }) => (standby ? standby.pauseLimitMs : []));
  const sources = volumes.map((volume) => sourceOf(volume, { id: volume.data, bytes: volume.bytes }));
  return [{ ...writer, volumes: sources, pauseLimitMs: Math.min(pauseLimitMaxMs, ...limits) }];
}

/** Whether its recovery group last synced in parts. Points of those would restore the volumes to different instants. */
export function isSyncedApart(state: ClusterState, volume: Volume): boolean {
  const own = standbyCopyOf(volume);
  return groupCandidates(state, volume)
    .flat()
    .some((other) => {
      const copy = standbyCopyOf(other);
      return copy?.cellId === own?.cellId
        ? copy?.at !== own?.at
        : pinnedHostOf([volume, other]) === undefined;
    });
}

/** The copies from one sync have the same time, and form one point. */
function standbyPlans(state: ClusterState, application: Application, volumes: Volume[], host: CellId) {
  const synced = volumes.flatMap((volume) => {
    const copy = periodicSyncOf(volume) && standbyCopyOf(volume);
    if (copy?.cellId !== host || volume.home === undefined || isSyncedApart(state, volume)) return [];
    const isCopiedLive = volumesCopiedLive(state, application, volume.home).some(
      ({ id }) => id === volume.id,
    );
    return isCopiedLive ? [] : { volume, copy };
  });

  return [...Map.groupBy(synced, ({ copy }) => copy.at)].flatMap(([at, group]): PointPlan[] => {
    const writer = writerAt(state, application, at);
    const isUsable = group.every(({ volume, copy }) => copy.epoch === volume.epoch && !copy.damage);
    if (writer === undefined || !isUsable) return [];
    return [{ ...writer, volumes: group.map(({ volume, copy }) => sourceOf(volume, copy)) }];
  });
}

const sourceOf = (
  { id, name, epoch, hostnames }: Volume,
  { id: setId, bytes = 0, fingerprint }: Pick<DataSet, 'id' | 'bytes' | 'fingerprint'>,
) => ({ id, name, epoch, hostnames, setId, bytes, fingerprint });

/** What is running now. Undefined if that has changed since `at`, so that no point names a later version. */
function writerAt(state: ClusterState, { name, history, services }: Application, at: number) {
  const lrps = services.flatMap(({ guid }) => ownLrp(state, name, guid) ?? []);
  const changes = lrps.flatMap((lrp) => [
    historyOf(state, lrp).find(({ number }) => number === lrp.generation)?.at ?? 0,
    state.rollouts.get(lrp.guid)?.value.at ?? 0,
  ]);
  if (Math.max(history[0].at, ...changes) > at) return undefined;

  return {
    application: name,
    at,
    revision: history[0].number,
    services: lrps.map(({ guid, epoch, generation }) => ({ guid, epoch, definition: generation })),
  };
}
