/** Adds storage requirements to workloads that have mounts. */

import { advice } from '../../../base/core/advice.ts';
import type { ActualLrp } from '../../../model/actual-lrp.ts';
import type { LrpWork, TaskWork } from '../../../model/auction.ts';
import { cellOfIndex, type DesiredLrp } from '../../../model/desired-lrp.ts';
import { type CellId, instanceName } from '../../../model/ids.ts';
import type { Storage } from '../../../model/storage.ts';
import type { Task } from '../../../model/task.ts';
import type { Volume } from '../../../model/volume.ts';
import {
  hasMounts,
  type Mounting,
  type Place,
  type VolumeId,
  type VolumeUse,
  volumesOf,
  volumeText,
} from '../../../model/volume-use.ts';
import { lrpOf } from '../../../store/core/definitions.ts';
import { failoverTarget, switchesOver } from '../../../store/core/failover.ts';
import { volumeKey } from '../../../store/core/keys.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { waysWithoutHome } from '../../../store/core/volume-ways.ts';
import { hostDirectoriesOf, linkedVolumes, volumeOf } from '../../../store/core/volumes.ts';
import { lrpWork, taskWork } from '../auction/work.ts';
import { isLost } from '../cell-watch.ts';
import { recoveryWait } from '../recovery-wait.ts';

export function lrpToPlace(state: ClusterState, desired: DesiredLrp, index: number, home?: CellId): LrpWork {
  const work = lrpWork(desired, index, home);
  const wait =
    state.recovery && recoveryWait(state, state.actual.get(desired.guid)?.get(index)?.ordinary?.value);
  if (wait === undefined && !hasMounts(desired)) return work;
  return {
    ...work,
    storage: storageOf(state, desired, { index, cellId: cellOfIndex(desired, index) }, wait),
  };
}

export function taskToPlace(state: ClusterState, task: Task): TaskWork {
  const work = taskWork(task.guid, task);
  const wait = recoveryWait(state, undefined);
  return (task.mounts ?? wait) === undefined ? work : { ...work, storage: storageOf(state, task, {}, wait) };
}

type Homed = Volume & { readonly home: CellId };
const isHomed = (volume: Volume | undefined): volume is Homed => volume?.home !== undefined;

const distinct = (ids: readonly VolumeId[]): VolumeId[] => [
  ...new Map(ids.map(({ domain, name }) => [name, { domain, name }])).values(),
];

/** Returns what an instance's or task's mounts require of a cell: the volumes' home, drivers and host directories. */
function storageOf(state: ClusterState, work: Mounting, place: Place, wait: Storage['wait']): Storage {
  const ids = distinct(volumesOf(work, place));
  const records = ids.flatMap((id) => volumeOf(state, id) ?? []);
  const volumes = ids.filter((id) => volumeOf(state, id)?.driver === undefined);
  const fresh = volumes.filter((id) => !isHomed(volumeOf(state, id)));
  const kin = linkedVolumes(state, fresh);
  const first = records.find(isHomed) ?? kin.map((id) => volumeOf(state, id)).find(isHomed);

  const needs = {
    volumes,
    home: first && {
      cellId: first.home,
      volume: volumeText(first),
      remedy: remedyOf(state, first),
      // Clients suggest a manual takeover if there are copies.
      copies: first.failover ? 0 : first.sets.filter(({ kind }) => kind === 'standby').length,
    },
    fresh,
    preferredHome: fresh.map((id) => volumeOf(state, id)?.preferredHome).find(Boolean),
    kin: kin.filter((id) => !isHomed(volumeOf(state, id))).map(volumeKey),
    drivers: [...new Set(records.flatMap(({ driver }) => driver?.name ?? []))],
    folders: hostDirectoriesOf(state, work),
    wait: wait ?? waitOf(state, ids, records),
  };

  const read = ids
    .map(volumeKey)
    .map((key) => ({ key, revision: state.volumes.all.get(key)?.revision ?? 0 }));
  return { ...needs, read, text: JSON.stringify(needs) };
}

/** This text is stored, so it gives a copy's timestamp instead of its age. */
const remedyOf = (state: ClusterState, volume: Homed): string =>
  volume.failover
    ? `check whether it will fail over automatically: skep volume show ${volumeText(volume)}`
    : advice(
        ...waysWithoutHome(
          state,
          volume,
          (at) => `${new Date(at).toISOString().slice(0, 16).replace('T', ' ')} UTC`,
        ),
      ).hint;

/** Returns why the volumes currently block the workload and how to fix that, or undefined if they do not. */
const waitOf = (state: ClusterState, ids: readonly VolumeId[], records: readonly Volume[]): Storage['wait'] =>
  waitForRepair(state, ids) ?? waitForHold(records) ?? waitForOneHome(state, records);

function waitForRepair(state: ClusterState, ids: readonly VolumeId[]): Storage['wait'] {
  const unread = ids.find((id) => state.corrupt.has(volumeKey(id)));
  if (unread === undefined) return undefined;
  const cause = { code: 'volume-unreadable', wanted: [volumeText(unread)] } satisfies Cause;
  return { cause, change: "repair the record in the cluster state; see 'skep status' for details" };
}

function waitForHold(records: readonly Volume[]): Storage['wait'] {
  const locked = records.find(({ hold }) => hold !== undefined);
  if (locked === undefined) return undefined;
  const cause = {
    code: 'volume-held',
    wanted: [volumeText(locked)],
    said: locked.hold?.text,
  } satisfies Cause;
  const look =
    locked.job === undefined && locked.isNew === true
      ? 'choose which copy of the volume to use. To see the options'
      : 'wait for the volume operation to finish. To see its progress';
  return { cause, change: `${look}: skep volume show ${volumeText(locked)}` };
}

/** Blocks a workload whose volumes are on different cells. */
function waitForOneHome(state: ClusterState, records: readonly Volume[]): Storage['wait'] {
  const [first, ...others] = records.filter(isHomed);
  const apart = others.find(({ home }) => home !== first?.home);
  if (first === undefined || apart === undefined) return undefined;

  const detail = [first, apart].map((volume) => `${volumeText(volume)} is on ${volume.home}`).join(', and ');
  const [stays, goes] = isLost(state, first.home) ? [apart, first] : [first, apart];
  const change = isLost(state, goes.home)
    ? remedyOf(state, goes)
    : `move the volumes to the same host: skep volume move ${volumeText(goes)} ${stays.home}`;
  return { cause: { code: 'volumes-apart', said: detail }, change };
}

type Cause = NonNullable<Storage['wait']>['cause'];

/** Returns the volumes that an instance can write to. */
export function writtenBy(state: ClusterState, instance: ActualLrp): VolumeUse[] {
  const lrp = lrpOf(state, instance);
  if (lrp === undefined || !hasMounts(lrp)) return [];
  return volumesOf(lrp, instance).filter(({ mount }) => mount.readOnly !== true);
}

/**
 * Returns the volumes that a replacement must not write to until this instance is known to have stopped. Instances that
 * share a driver volume already write concurrently, so they do not wait for each other.
 */
export function writtenAlone(state: ClusterState, instance: ActualLrp): VolumeUse[] {
  const lrp = state.desired.get(instance.guid)?.value;
  const isOne = (lrp?.autoscale?.max ?? lrp?.instances ?? 1) <= 1;
  return writtenBy(state, instance).filter(
    (use) => isOne || use.mount.each === true || volumeOf(state, use)?.driver === undefined,
  );
}

/** For the event log: a volume that keeps the replacement of this instance from starting on another cell at once. */
export function tieOf(state: ClusterState, instance: ActualLrp): { readonly volume?: string } {
  const lrp = lrpOf(state, instance);
  if (lrp === undefined || !hasMounts(lrp)) return {};
  const use =
    volumesOf(lrp, instance).find((use) => isHomed(volumeOf(state, use))) ?? writtenAlone(state, instance)[0];
  return use === undefined ? {} : { volume: volumeText(use) };
}

/** The work waits while an old instance of its index may still write to one of its volumes. */
export function besideOld(state: ClusterState, work: LrpWork): LrpWork {
  if (work.storage === undefined) return work;
  const { suspect, evacuating } = state.actual.get(work.guid)?.get(work.index) ?? {};
  const olds = [suspect?.value ?? [], evacuating?.value ?? []].flat();
  return olds.reduce((next, old) => waitForOldWriter(state, next, old, isLost(state, old.cellId)), work);
}

/**
 * Returns a running instance's workload as it would be after losing its cell.
 * @param lost all hosts that fail together. A volume stays on its home if its standby host is among them
 */
export function afterLoss(state: ClusterState, work: LrpWork, lost?: ReadonlySet<CellId>): LrpWork {
  const { storage } = work;
  const [cellId, ...others] = storage?.volumes.map((id) => failoverTarget(state, volumeOf(state, id))) ?? [];
  if (
    storage?.home &&
    cellId !== undefined &&
    !lost?.has(cellId) &&
    others.every((other) => other === cellId)
  )
    return {
      ...work,
      isFailingOver: true,
      storage: { ...storage, home: { ...storage.home, cellId }, text: storage.text + cellId },
    };

  const old = storage && state.actual.get(work.guid)?.get(work.index)?.ordinary?.value;
  return old === undefined ? work : waitForOldWriter(state, work, old, true);
}

/** Whether a drain of these hosts would move the volume to its mirror right away. */
export function leavesWithDrain(state: ClusterState, id: VolumeId, drained: ReadonlySet<CellId>): boolean {
  const volume = volumeOf(state, id);
  const target = failoverTarget(state, volume);
  return target !== undefined && !drained.has(target) && switchesOver(state, volume);
}

export const afterSwitchover = (state: ClusterState, work: LrpWork, drained: ReadonlySet<CellId>): LrpWork =>
  work.storage?.volumes.some((id) => leavesWithDrain(state, id, drained)) ? afterLoss(state, work) : work;

/** Blocks the workload if the old instance writes to one of its volumes. */
function waitForOldWriter(state: ClusterState, work: LrpWork, old: ActualLrp, isAway: boolean): LrpWork {
  const { storage } = work;
  if (storage === undefined || storage.wait !== undefined) return work;
  const written = isAway ? writtenAlone(state, old) : writtenBy(state, old);
  const use = written.find((use) => storage.read.some(({ key }) => key === volumeKey(use)));
  if (use === undefined) return work;

  const { cellId } = old;
  const detail = isAway ? 'is lost' : undefined;
  const cause = {
    code: 'volume-in-use',
    wanted: [volumeText(use)],
    cellId,
    ...(detail && { said: detail }),
  } satisfies Cause;
  const change = isAway
    ? `bring host ${cellId} back online. Alternatively, make sure that it is powered off, then run: skep host forget ${cellId}`
    : `wait until the old ${instanceName(old.guid, old.index)} has stopped`;
  return { ...work, storage: { ...storage, wait: { cause, change }, text: `${storage.text}${change}` } };
}
