/** Pure validation of LRP and task mounts, and of volume requests. */

import { SkepError } from '../../base/core/errors.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { boundDirectory } from '../../model/host-mounts.ts';
import type { Mount } from '../../model/mount.ts';
import { newVolume, type Volume } from '../../model/volume.ts';
import { type Mounting, type VolumeId, volumeMounts, volumesOf, volumeText } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { usersOf, volumeOf } from '../../store/core/volumes.ts';
import type { Unique } from '../write.ts';
import type { Workload } from './fencing.ts';
import { whyUnfenceable } from './fencing.ts';

/** Leaves space to append a dot and a cell name. */
const eachNameMax = 126;

const refusal = (message: string, hint: string): SkepError =>
  new SkepError('InvalidRequest', message, { field: 'mounts', hint });

/**
 * Throws if a container could not get one of its mounts, and drops an empty mount list. With `everyCell`, each cell
 * gets its own volume unless the volume has a driver.
 */
export function admitMounts<T extends Mounting>(state: ClusterState, work: T): T {
  const { domain, everyCell, sidecars } = work;
  const admitted = sidecars?.map((sidecar) => {
    const { mounts: _asked, ...rest } = sidecar;
    const { mounts } = admitOwnMounts(state, { ...sidecar, domain, everyCell });
    return { ...rest, ...(mounts && { mounts }) };
  });
  return admitOwnMounts(state, admitted ? { ...work, sidecars: admitted } : work);
}

/** Checks the mounts of one container. */
function admitOwnMounts<T extends Mounting>(state: ClusterState, work: T): T {
  if (work.mounts === undefined) return work;
  const { mounts, ...rest } = work;
  if (mounts.length === 0) return rest as T;

  return { ...work, mounts: mounts.map((mount) => admitMount(state, work, mount)) };
}

/** Checks one mount, and marks it if each instance gets a volume of its own. */
function admitMount(state: ClusterState, work: Mounting, mount: Mount): Mount {
  if (mount.kind === 'host') return mount;
  const id = { domain: work.domain, name: mount.volume };
  const volume = volumeOf(state, id);

  if (volume?.driver !== undefined) {
    if (mount.each === true) throw notForEach(id, 'uses a driver');
    if (mount.readOnly !== true) refuseOtherWriter(state, volume);
    return mount;
  }

  const isForEach = mount.each === true || work.everyCell === true;
  if (!isForEach) return mount;
  if (mount.each !== true && volume?.home !== undefined)
    throw notForEach(id, `already exists on ${volume.home}`);
  if (id.name.length <= eachNameMax) return { ...mount, each: true };
  throw refusal(
    `the per-instance volume name is too long (${id.name.length} characters)`,
    `use at most ${eachNameMax} characters`,
  );
}

const notForEach = (id: VolumeId, why: string): SkepError =>
  refusal(
    `volume ${volumeText(id)} ${why}, so its name cannot be used for per-instance volumes`,
    'choose another volume name',
  );

/**
 * Identifies the storage behind a driver, so that volumes with the same files get the same string. Returns undefined if
 * only the volume name identifies the storage.
 */
function deviceOf({ driver }: Volume): string | undefined {
  if (driver === undefined) return undefined;
  const { type, o = '', device } = driver.options;
  if (driver.name !== 'local') {
    const options = Object.entries(driver.options).sort(([a], [b]) => (a < b ? -1 : 1));
    return options.length === 0 ? undefined : JSON.stringify([driver.name, options]);
  }
  if (device === undefined || type === 'tmpfs') return undefined;

  const address = /(?:^|,)addr=([^,]+)/.exec(o)?.[1] ?? '';
  // `device=nas:/shop` and `o=addr=nas,device=:/shop` are the same.
  const [, host, path = ''] = /^(?:([^/]*):)?(.*)$/s.exec(device) ?? [];
  return `${(host || (path.startsWith('//') ? '' : address)).toLowerCase()}:${path.replace(/\/+$/, '')}`;
}

/**
 * Uniqueness guards for `write`, covering the storage that the workload writes to. They stop two servers from
 * concurrently giving it to different applications.
 */
export const storageUniques = (state: ClusterState, work: Mounting): Unique[] =>
  volumeMounts(work).flatMap(({ volume: name, readOnly }) => {
    const volume = readOnly === true ? undefined : volumeOf(state, { domain: work.domain, name });
    const device = volume && deviceOf(volume);
    return device === undefined ? [] : { unique: device };
  });

/** Throws when another application writes to the same storage. */
function refuseOtherWriter(state: ClusterState, volume: Volume): void {
  const device = deviceOf(volume);
  for (const { value: other } of device === undefined ? [] : state.volumes.all.values()) {
    if (other.domain === volume.domain || deviceOf(other) !== device) continue;
    const writer = usersOf(state, other).find(({ readOnly }) => !readOnly);
    if (writer === undefined) continue;
    throw new SkepError(
      'ResourceConflict',
      `volume ${volumeText(volume)} uses the same storage as ${volumeText(other)}, which ${writer.guid} in application ${other.domain} writes to`,
      {
        field: 'mounts',
        hint: 'only one application may write to a volume: mount it read-only, or use another directory',
      },
    );
  }
}

export function admitTaskMounts<T extends Omit<Workload, 'guid'>>(state: ClusterState, task: T): T {
  const guarded = volumesOf(task).find((use) => volumeOf(state, use)?.failover);
  const reason = guarded && whyUnfenceable(state, { ...task, guid: 'the task' });
  if (guarded && reason) {
    const name = volumeText(guarded);
    throw refusal(
      `volume ${name} uses automatic failover, but ${reason}`,
      `change the task, or disable failover: skep volume failover ${name} off`,
    );
  }

  const own = volumeMounts(task).find(({ each }) => each === true);
  if (own === undefined) return admitMounts(state, task);
  throw refusal('tasks cannot use per-instance volumes', `specify one instance's volume: ${own.volume}.0`);
}

/**
 * Throws if an LRP with per-instance volumes switches to or from `everyCell`. Those volumes are named after the index
 * or the cell, so they would all start empty.
 */
export function refuseSwitch(before: DesiredLrp, next: DesiredLrp): void {
  if (before.everyCell === next.everyCell) return;
  const own =
    volumeMounts(before).find(({ each }) => each === true) ?? volumeMounts(next).find(({ each }) => each);
  if (own === undefined) return;
  throw refusal(
    `${next.guid} cannot switch to or from one instance per host: its "${own.volume}" volumes would get new names and start empty`,
    "create the service under a new name, and transfer the data with 'skep volume export' and 'skep volume import'",
  );
}

/**
 * Returns the record for the requested volume, reusing `existing` if it matches. Throws if it exists with different
 * settings. A volume without a driver needs no record in advance: the brain creates one on the first claim.
 * @param draw returns a new random name on each call
 */
export function ensureVolume(
  existing: Volume | undefined,
  request: Pick<Volume, 'domain' | 'name' | 'home' | 'driver'>,
  now: number,
  draw: () => string,
): Volume {
  refuseBadDriver(request);
  if (existing === undefined) return newVolume(request, now, draw);

  const text = volumeText(request);
  const driverText = ({ driver }: typeof request): string =>
    JSON.stringify([
      driver?.name,
      Object.entries(driver?.options ?? {}).sort(([a], [b]) => (a < b ? -1 : 1)),
    ]);
  if (driverText(existing) !== driverText(request)) {
    const has = existing.driver === undefined ? 'without a driver' : 'with a different driver or options';
    const loses =
      existing.driver === undefined ? 'which deletes its data' : 'which does not delete its files';
    throw new SkepError('ResourceExists', `volume ${text} already exists ${has}`, {
      hint: `choose another name, or remove the existing volume first, ${loses}: skep volume rm ${text}`,
    });
  }

  if (request.home === undefined || request.home === existing.home) return existing;
  if (existing.home === undefined) return { ...existing, home: request.home };
  throw new SkepError('ResourceExists', `volume ${text} already exists on ${existing.home}`, {
    hint: `to move the volume to ${request.home}: skep volume move ${text} ${request.home}`,
  });
}

/** Marks a volume to start empty, even if data exists under its name. */
export function startingEmpty(volume: Volume): Volume {
  if (volume.startsEmpty === true) return volume;
  if (volume.isNew === true) return { ...volume, startsEmpty: true };
  const text = volumeText(volume);
  if (volume.driver !== undefined)
    throw new SkepError(
      'InvalidRequest',
      `volume ${text} uses a driver, so Skep cannot tell whether it is empty`,
      {
        field: 'empty',
      },
    );

  throw new SkepError('ResourceExists', `volume ${text} already contains data`, {
    hint: `to keep the data under another name: skep volume rename ${text} NAME`,
  });
}

function refuseBadDriver({ driver, home }: Pick<Volume, 'driver' | 'home'>): void {
  const refuse = (message: string, hint: string) =>
    new SkepError('InvalidRequest', message, { field: 'driver', hint });
  if (driver === undefined) return;
  if (home !== undefined)
    throw refuse('a volume that uses a driver cannot be assigned to a host', 'remove --host');
  if (driver.name !== 'local') return;
  // Each cell would have an empty volume of its own, and an instance that moves would lose its data.
  if (!driver.options['type'] || !driver.options['device']) {
    const example = 'type=nfs, o=addr=nas.example.com and device=:/shop';
    throw refuse(
      'the "local" driver requires the type and device options',
      `for example ${example}. Volumes on a host's own disk do not need a driver`,
    );
  }

  const source = boundDirectory({ driver })?.source;
  if (source !== undefined && !/^\/(?!(.*\/)?\.\.?(\/|$))/.test(source)) {
    throw refuse(
      `with o=bind, device must be an absolute path without ".." (got "${source}")`,
      'for example device=/srv/shop',
    );
  }
}
