/** Volume queries shared by the API and the brain: where a volume is, and what mounts it. */

import { cellOfIndex, type DesiredLrp, isWanted } from '../../model/desired-lrp.ts';
import { boundDirectory, type HostPath } from '../../model/host-mounts.ts';
import type { CellId, InstanceGuid, ProcessGuid, TaskGuid } from '../../model/ids.ts';
import { ownUsesOf } from '../../model/schedule.ts';
import type { Volume } from '../../model/volume.ts';
import {
  allMounts,
  isSameVolume,
  type Mounting,
  type VolumeId,
  type VolumeMount,
  type VolumeUse,
  volumeMounts,
  volumesOf,
} from '../../model/volume-use.ts';
import { claimant, taskHolder } from './claims.ts';
import { lrpAt, lrpOf } from './definitions.ts';
import { type ActualSlot, volumeKey } from './keys.ts';
import { activeRollout } from './rollouts.ts';
import type { ClusterState } from './state.ts';

export const volumeOf = ({ volumes }: Pick<ClusterState, 'volumes'>, id: VolumeId): Volume | undefined =>
  volumes.all.get(volumeKey(id))?.value;

/** Returns the volumes that the cell stores any copy of. */
export const volumesOn = ({ volumes }: ClusterState, cellId: CellId): Volume[] =>
  [...(volumes.byCell.get(cellId) ?? [])].sort().flatMap((key) => volumes.all.get(key)?.value ?? []);

/** A placed instance or task, whose container has mounted the volume or may do so at any moment. */
export interface Mounter {
  readonly guid: string;
  readonly cellId: CellId;
  readonly readOnly: boolean;
  /** Absent for a task. */
  readonly instance?: { readonly index: number; readonly slot: ActualSlot; readonly guid: InstanceGuid };
}

const slots = ['ordinary', 'suspect', 'evacuating'] as const;

const onlyReads = (uses: readonly VolumeUse[]): boolean => uses.every(({ mount }) => mount.readOnly === true);

export function mountersOf(state: ClusterState, id: VolumeId): Mounter[] {
  const mounters: Mounter[] = [];
  for (const guid of state.volumes.lrpsNaming(id.name)) {
    if (state.desired.get(guid)?.value.domain !== id.domain) continue;
    for (const [index, records] of state.actual.get(guid) ?? []) {
      for (const slot of slots) {
        const actual = records[slot]?.value;
        const cellId = actual && claimant(actual);
        const lrp = actual && lrpOf(state, actual);
        if (actual?.instanceGuid === undefined || cellId === undefined || lrp === undefined) continue;
        const uses = volumesOf(lrp, actual).filter((use) => isSameVolume(use, id));
        const instance = { index, slot, guid: actual.instanceGuid };
        if (uses.length > 0) mounters.push({ guid, cellId, readOnly: onlyReads(uses), instance });
      }
    }
  }
  for (const guid of state.volumes.tasksNaming(id.name)) {
    const task = state.tasks.get(guid)?.value;
    const cellId = task && taskHolder(task);
    const uses = task === undefined ? [] : volumesOf(task).filter((use) => isSameVolume(use, id));
    if (cellId !== undefined && uses.length > 0) mounters.push({ guid, cellId, readOnly: onlyReads(uses) });
  }
  return mounters;
}

/** An LRP or a task that needs a volume, whether it runs now or not. */
export interface VolumeUser {
  readonly kind: 'lrp' | 'task';
  readonly guid: string;
  /** `guid` names a schedule, whose tasks need it. */
  readonly isSchedule?: true;
  /** The sidecar that mounts it. Unset for the main container. */
  readonly sidecar?: string;
  /** The mount path in the container. */
  readonly path: string;
  readonly readOnly: boolean;
}

/** Returns the LRP's mounts of the volume, in the desired definition and an update's rollback target. */
function usesByLrp(state: ClusterState, lrp: DesiredLrp, id: VolumeId): VolumeUse[] {
  if (lrp.domain !== id.domain || lrp.removedAt !== undefined) return [];
  const from = activeRollout(state, lrp.guid)?.change?.from;
  const definitions = [lrp, (from === undefined ? undefined : lrpAt(state, lrp, from)) ?? lrp];
  return definitions.flatMap(volumeMounts).flatMap((mount) => {
    const isIt = mount.each === true ? isOwnOfInstance(lrp, mount.volume, id.name) : mount.volume === id.name;
    return isIt ? [{ ...id, mount }] : [];
  });
}

/** A stopped or sleeping LRP needs all its per-instance volumes, because any number of instances may start again. */
function isOwnOfInstance(lrp: DesiredLrp, stem: string, name: string): boolean {
  if (!name.startsWith(`${stem}.`)) return false;
  const own = name.slice(stem.length + 1);
  if (lrp.everyCell === true) return (lrp.cells ?? []).some((_, index) => cellOfIndex(lrp, index) === own);
  return /^(0|[1-9]\d*)$/.test(own) && (lrp.instances === 0 || isWanted(lrp, Number(own)));
}

/** Returns the LRP's containers that mount the volume, writers first, with the main container before sidecars. */
export function containersMounting(lrp: DesiredLrp, id: VolumeId) {
  const isIt = ({ each, volume }: VolumeMount) =>
    each === true ? id.name.startsWith(`${volume}.`) : volume === id.name;
  return [{ ...lrp, name: undefined }, ...(lrp.sidecars ?? [])]
    .flatMap(({ name: sidecar, image, mounts }) => {
      const own = volumeMounts({ mounts }).filter(isIt);
      const mount = own.find(({ readOnly }) => readOnly !== true) ?? own[0];
      return mount === undefined ? [] : { sidecar, image, mount, readOnly: mount.readOnly === true };
    })
    .sort((a, b) => Number(a.readOnly) - Number(b.readOnly));
}

export function usersOf(state: ClusterState, id: VolumeId): VolumeUser[] {
  const user = (kind: VolumeUser['kind'], guid: string, uses: readonly VolumeUse[]): VolumeUser[] =>
    uses[0] === undefined ? [] : [{ kind, guid, path: uses[0].mount.path, readOnly: onlyReads(uses) }];
  const lrps = state.volumes.lrpsNaming(id.name).flatMap((guid) => {
    const lrp = state.desired.get(guid)?.value;
    if (lrp === undefined) return [];
    const [{ sidecar, mount } = {}] = containersMounting(lrp, id);
    const own = mount && sidecar !== undefined && { sidecar, path: mount.path };
    return user('lrp', guid, usesByLrp(state, lrp, id)).map((user) => ({ ...user, ...own }));
  });
  const tasks = state.volumes.tasksNaming(id.name).flatMap((guid) => {
    const task = state.tasks.get(guid)?.value;
    if (task?.state !== 'PENDING' && task?.state !== 'RUNNING') return [];
    const uses = volumesOf(task).filter((use) => isSameVolume(use, id));
    return user('task', guid, uses);
  });
  const schedules = [...state.schedules.values()].flatMap(({ value: { name, job } }) => {
    const { mounts } = ownUsesOf(job);
    if (mounts === undefined) return [];
    const domain = (job.kind === 'image' ? job.task : state.desired.get(job.service)?.value)?.domain ?? '';
    const uses = volumesOf({ domain, mounts }).filter((use) => isSameVolume(use, id));
    return user('task', name, uses).map((user) => ({ ...user, isSchedule: true as const }));
  });
  return [...lrps, ...tasks, ...schedules];
}

/** The services that mount any of these volumes. */
export function lrpsMounting(state: ClusterState, volumes: readonly VolumeId[]): DesiredLrp[] {
  const users = volumes.flatMap((id) => usersOf(state, id).filter(({ kind }) => kind === 'lrp'));
  return [...new Set(users.flatMap(({ guid }) => state.desired.get(guid as ProcessGuid)?.value ?? []))];
}

/** Returns the volumes that an LRP's desired definition mounts, including those of scaled-down instances. */
export function volumesKept(state: ClusterState, guid: ProcessGuid): Volume[] {
  const lrp = state.desired.get(guid)?.value;
  const mounts = volumeMounts(lrp ?? {});
  const isNamed = ({ name }: Volume): boolean =>
    mounts.some(({ volume, each }) => (each === true ? name.startsWith(`${volume}.`) : name === volume));
  return [...(mounts.length === 0 ? [] : state.volumes.all.values())]
    .map(({ value }) => value)
    .filter((volume) => volume.domain === lrp?.domain && isNamed(volume))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * Returns these volumes and all that must share their cell because they are mounted together. This stops two services
 * from separating volumes that a third needs.
 */
export function linkedVolumes(state: ClusterState, ids: readonly VolumeId[]): VolumeId[] {
  const found = new Map(ids.map((id) => [id.name, id]));
  for (const id of found.values()) {
    for (const use of usersOf(state, id).flatMap((user) => mountedWith(state, user, id))) {
      if (!found.has(use.name) && volumeOf(state, use)?.driver === undefined) found.set(use.name, use);
    }
  }
  return [...found.values()].map(({ domain, name }) => ({ domain, name }));
}

function mountedWith(state: ClusterState, user: VolumeUser, id: VolumeId): VolumeUse[] {
  const work = (
    user.kind === 'lrp' ? state.desired.get(user.guid as ProcessGuid) : state.tasks.get(user.guid as TaskGuid)
  )?.value;
  if (work === undefined) return [];

  const stem = volumesOf(work).find(
    ({ mount, name }) => mount.each === true && id.name.startsWith(`${name}.`),
  );
  const own = stem === undefined ? '0' : id.name.slice(stem.name.length + 1);
  const uses = volumesOf(work, { index: Number(own), cellId: own });
  return uses.some((use) => isSameVolume(use, id)) ? uses : [];
}

/** Returns the workload's bind mounts, including volumes with `o=bind`. */
export function hostDirectoriesOf(state: ClusterState, work: Mounting): HostPath[] {
  const { domain } = work;
  return allMounts(work).flatMap((mount) => {
    const folder: HostPath | undefined =
      mount.kind === 'host' ? mount : boundDirectory(volumeOf(state, { domain, name: mount.volume }) ?? {});
    return folder
      ? [{ source: folder.source, readOnly: folder.readOnly === true || mount.readOnly === true }]
      : [];
  });
}

/** How many old instances of a lost cell have volumes. Their replacements may wait until an operator forgets the cell. */
export function keptForVolumes(state: ClusterState, cellId: CellId): number {
  return [...(state.claimsByCell.get(cellId)?.values() ?? [])].filter(
    ({ guid, slot, record }) =>
      slot !== 'ordinary' &&
      !state.everyCellLrps.has(guid) &&
      volumeMounts(lrpOf(state, record.value) ?? {}).length > 0,
  ).length;
}

export const volumesIn = ({ volumes }: ClusterState, domain: string): Volume[] =>
  [...volumes.all.values()].flatMap(({ value }) => (value.domain === domain ? [value] : []));
