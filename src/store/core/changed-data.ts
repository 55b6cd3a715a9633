/** Decides whether an update may have changed data, in which case the old version must not start automatically. */

import type { ActualLrp } from '../../model/actual-lrp.ts';
import { hasStarted } from '../../model/crash-cause.ts';
import { type DataPlace, dataPlaces, overlaps, placeText, writtenPlaces } from '../../model/data-places.ts';
import { type DesiredLrp, wantedInstances } from '../../model/desired-lrp.ts';
import { imagesToRun, imageToRun } from '../../model/image-name.ts';
import type { Rollout, RolloutChange } from '../../model/rollout.ts';
import type { Volume } from '../../model/volume.ts';
import { historyOf, lrpAt } from './definitions.ts';
import { recordsOf } from './lookups.ts';
import { activeRollout } from './rollouts.ts';
import type { ClusterState } from './state.ts';
import { outdatedServer } from './version-gate.ts';
import { mountersOf, volumesIn } from './volumes.ts';

type ChangedData = RolloutChange['changedData'];

const instancesAt = (state: ClusterState, guid: DesiredLrp['guid'], definition: number): ActualLrp[] =>
  [...(state.actual.get(guid)?.values() ?? [])]
    .flatMap(recordsOf)
    .filter((instance) => (instance.definition ?? 1) === definition);

/**
 * Returns what the update may have changed, or undefined if it can be rolled back.
 * @param isFinal whether the update ends now, so that an instance that is still starting must be assumed to have run
 */
export function changedDataOf(
  state: ClusterState,
  desired: DesiredLrp,
  rollout: Rollout,
  isFinal: boolean,
): ChangedData {
  const { change } = rollout;
  if (change === undefined || change.back !== undefined || change.from === change.to) return undefined;
  if (change.onFailure === 'rollback' || hasCompletedOld(state, rollout, change)) return undefined;
  if (change.changedData !== undefined) return change.changedData;

  const old = lrpAt(state, desired, change.from);
  if (old === undefined) return undefined;
  const peers = servicesDeployedSince(state, old, rollout);
  const oneShot = peers.find(({ lrp, since }) => hasRunOnce(state, lrp, since));
  if (oneShot !== undefined) return { text: `${oneShot.lrp.guid} has already run`, byOneShot: true };

  // Services that share a volume usually share an image too, so their updates count as well.
  const others = peers.flatMap(({ lrp, since }) => {
    const other = state.rollouts.get(lrp.guid)?.value;
    return other !== undefined && other.at > since && lrp.guid !== desired.guid ? [other] : [];
  });
  const used = dataPlaces(old).filter(({ sidecar }) => imageOf(old, sidecar) !== imageOf(desired, sidecar));
  const changed = [rollout, ...others]
    .flatMap((update) => writtenByNewImage(state, update, isFinal))
    .filter((place) => used.some((other) => overlaps(place, other)));
  if (changed[0] === undefined) return undefined;

  const more = changed.length > 1 ? ' and other data' : '';
  const text = `the new image may have changed ${placeText(changed[0])}${more}`;
  return changed.every(isPerInstance) ? { text, isPerInstance: true } : { text };
}

const isPerInstance = ({ kind, source }: DataPlace): boolean =>
  kind === 'volume' && /\.(\*|CELL)(\/|$)/.test(source);

function imageOf(lrp: DesiredLrp, sidecar: string | undefined): string | undefined {
  const container = sidecar === undefined ? lrp : lrp.sidecars?.find(({ name }) => name === sidecar);
  return container && imageToRun(container);
}

/** A rollback does not rerun a version that has completed, so it starts nothing. */
function hasCompletedOld(state: ClusterState, { guid }: Rollout, { from }: RolloutChange): boolean {
  const all = [...(state.actual.get(guid)?.values() ?? [])];
  return all.length > 0 && all.every(({ ordinary }) => ordinary?.value.completed?.definition === from);
}

/** The application's services, with the last time at which `old` was known to match their data. */
function servicesDeployedSince(state: ClusterState, old: DesiredLrp, { at }: Rollout) {
  const { services = [], history = [] } = state.applications.get(old.domain)?.value ?? {};
  if (!services.some(({ guid }) => guid === old.guid)) return [];

  const lastGood = history.find(
    ({ outcome, ran }) => outcome === 'done' && ran !== undefined && ran.at <= at,
  );
  const definedAt = state.definitions.get(old.guid)?.get(old.generation)?.value.at ?? old.createdAt;
  const since = Math.max(lastGood?.ran?.at ?? 0, definedAt);
  return services.flatMap(({ guid }) => state.desired.get(guid)?.value ?? []).map((lrp) => ({ lrp, since }));
}

/** Whether a one-shot service has run a version that was deployed after `since`. */
function hasRunOnce(state: ClusterState, lrp: DesiredLrp, since: number): boolean {
  if (lrp.completes === undefined) return false;

  return historyOf(state, lrp).some(({ at, number, completes, failed }) => {
    if (at <= since) return false;
    const instances = instancesAt(state, lrp.guid, number);
    if (completes !== 'must') return instances.some((instance) => instance.state === 'COMPLETED');
    return failed ? failed.neverRan !== true : instances.some((instance) => hasRun(lrp, instance, true));
  });
}

function writtenByNewImage(state: ClusterState, { guid, change }: Rollout, isFinal: boolean): DataPlace[] {
  const desired = state.desired.get(guid)?.value;
  if (desired === undefined || change === undefined || change.back !== undefined) return [];

  const old = lrpAt(state, desired, change.from);
  const places = writtenPlaces(desired).filter(
    ({ sidecar }) => imageOf(desired, sidecar) !== (old && imageOf(old, sidecar)),
  );
  if (places.length === 0 || change.before?.isDone === true) return places;

  // Another instance could otherwise restart with the old version while the first new one converts their shared data.
  const countsStarting = isFinal || (wantedInstances(desired) > 1 && !places.every(isPerInstance));
  const instances = instancesAt(state, guid, change.to);
  return instances.some((instance) => hasRun(desired, instance, countsStarting)) ? places : [];
}

/** A host reports a start only after the health checks pass, so a `CLAIMED` instance may be running already. */
function hasRun({ sidecars = [] }: DesiredLrp, instance: ActualLrp, countsStarting: boolean): boolean {
  const { state, presence, retire, crashCount, crashCause } = instance;
  if (state === 'RUNNING' || state === 'COMPLETED') return true;
  if (state === 'CLAIMED' && (countsStarting || presence !== 'ORDINARY' || retire !== undefined)) return true;
  return crashCount > 0 && (hasStarted(crashCause?.code) || sidecars.length > 0);
}

/** Describes the changed data on which `next` would start, if it goes back to the images from before the update. */
export function revertedData(state: ClusterState, next: DesiredLrp): string | undefined {
  const [desired, rollout] = [state.desired.get(next.guid)?.value, activeRollout(state, next.guid)];
  const old = desired && rollout?.change && lrpAt(state, desired, rollout.change.from);
  if (!desired || !rollout || !old || imagesToRun(old).join() !== imagesToRun(next).join()) return undefined;
  return changedDataOf(state, desired, rollout, true)?.text;
}

/** Records what must outlast the new instances' records. Returns the same object if there is nothing new. */
export function withDataNotes(state: ClusterState, desired: DesiredLrp, rollout: Rollout): Rollout {
  const { change } = rollout;
  const changedData = changedDataOf(state, desired, rollout, false);
  if (change === undefined || changedData === undefined) return rollout;

  const wasHealthy =
    change.wasHealthy ?? instancesAt(state, rollout.guid, change.to).some(({ routable }) => routable);
  if (change.changedData !== undefined && wasHealthy === (change.wasHealthy ?? false)) return rollout;
  return { ...rollout, change: { ...change, changedData, ...(wasHealthy && { wasHealthy }) } };
}

/** The volume's data as the update's old version left it. */
export const snapshotBefore = ({ sets }: Volume, { id, change }: Rollout) =>
  sets.find(
    ({ kind, before }) => kind === 'snapshot' && before?.update === id && before.from === change?.from,
  );

/**
 * Returns the volumes that the update has written to, if restoring their snapshots loses nothing: no client has reached
 * the new version, and no other data has to match them.
 */
export function restorableVolumes(state: ClusterState, rollout: Rollout): Volume[] | undefined {
  const { id, guid, change } = rollout;
  const desired = state.desired.get(guid)?.value;
  if (desired === undefined || change === undefined || wantedInstances(desired) !== 1) return undefined;
  // After a resume, the operator has chosen to go forward. A server of the previous release would drop `wasHealthy`.
  if (change.wasHealthy ?? change.onFailure ?? change.before ?? change.round) return undefined;
  if (outdatedServer(state) !== undefined) return undefined;

  const volumes = volumesIn(state, desired.domain).filter(({ writers = [] }) =>
    writers.some(({ update }) => update === id),
  );
  const restorable = volumes.filter((volume) => {
    const set = snapshotBefore(volume, rollout);
    const isAtHand = set !== undefined && set.cellId === volume.home && state.cells.has(set.cellId);
    const isOwn = mountersOf(state, volume).every((mounter) => mounter.guid === guid);
    return isAtHand && isOwn;
  });
  const sources = new Set(writtenPlaces(desired).map(({ kind, source }) => `${kind} ${source}`));
  if (restorable.length === 0 || restorable.length < sources.size) return undefined;
  return hasOtherData(state, desired, rollout, change) ? undefined : restorable;
}

function hasOtherData(state: ClusterState, desired: DesiredLrp, rollout: Rollout, { from }: RolloutChange) {
  const old = lrpAt(state, desired, from);
  if (old === undefined) return true;
  if (servicesDeployedSince(state, old, rollout).some(({ lrp, since }) => hasRunOnce(state, lrp, since)))
    return true;
  return [...state.desired.values()].some(
    ({ value }) =>
      value.domain === desired.domain && value.guid !== desired.guid && writtenPlaces(value).length > 0,
  );
}

/** Returns the volumes that are being rolled back together with a failed update. The attempt is made once. */
export function volumesToRestore(state: ClusterState, rollout: Rollout | undefined): Volume[] | undefined {
  const { pause, changedData } = rollout?.change ?? {};
  if (rollout === undefined || rollout.ended !== undefined || changedData === undefined) return undefined;
  if (pause?.problem?.code !== 'crashed' && pause?.problem?.code !== 'late') return undefined;

  const volumes = restorableVolumes(state, rollout);
  return volumes?.some(({ ended }) => (ended?.['undo']?.at ?? 0) >= pause.at) ? undefined : volumes;
}
