/**
 * Converts mounts to engine options. A data set is a plain bind mount rather than an engine volume, so no engine
 * removal or prune can delete it, and no container is created without it.
 */

import { createHash } from 'node:crypto';
import type Docker from 'dockerode';
import { syncTree } from '../../base/durable.ts';
import { keeperOf } from '../../model/docker-volume.ts';
import { isPodman } from '../../model/engine-name.ts';
import type { ContainerMount } from '../core/container.ts';
import { engineStatus, unlessMissing } from './docker-errors.ts';
import { type CreateHelper, createDriverVolume, fillOnPodman, requireSources } from './podman-mounts.ts';

/** Podman ignores `NoCopy` in `Mounts`, but supports it in the older `Binds` syntax. */
export function mountOptions(mounts: readonly ContainerMount[] = [], engineName = ''): Docker.HostConfig {
  const isBind = ({ VolumeOptions }: Docker.MountSettings) =>
    isPodman(engineName) && VolumeOptions?.NoCopy === true;
  const all = mounts.map(mountSettings);
  const Mounts = all.filter((one) => !isBind(one));
  const Binds = all
    .filter(isBind)
    .map((one) => `${one.Source}:${one.Target}:${one.ReadOnly ? 'ro' : 'rw'},nocopy`);
  return { ...(Mounts.length > 0 && { Mounts }), ...(Binds.length > 0 && { Binds }) };
}

function mountSettings(mount: ContainerMount): Docker.MountSettings {
  const place = { Target: mount.target, ReadOnly: mount.isReadOnly };
  if (mount.kind === 'driver') {
    const VolumeOptions = volumeOptions(mount.driver, mount.options, !mount.isFilled);
    return { Type: 'volume', Source: mount.name, ...place, VolumeOptions };
  }
  // The engine never prunes a volume that a container mounts by name.
  if (mount.adopted?.isWhole === true)
    return {
      Type: 'volume',
      Source: mount.adopted.name,
      ...place,
      VolumeOptions: volumeOptions('local', {}, true),
    };
  const BindOptions = { Propagation: 'rprivate', NonRecursive: true } as const;
  return { Type: 'bind', Source: mount.source, ...place, ...(mount.isAlone === true && { BindOptions }) };
}

const volumeOptions = (Name: string, Options: Readonly<Record<string, string>>, NoCopy: boolean) => ({
  NoCopy,
  Labels: {},
  DriverConfig: { Name, Options: { ...Options } },
});

interface Preparing {
  readonly docker: Docker;
  readonly engineName: string;
  readonly create: CreateHelper;
  readonly signal: AbortSignal;
}

/**
 * Prepares mounts before a container is created.
 * @param isOnThisHost whether the engine sees the same directories as this process
 */
export async function prepareMounts(
  mounts: readonly ContainerMount[],
  preparing: Preparing,
  isOnThisHost: boolean,
): Promise<void> {
  const { docker, engineName, create } = preparing;
  if (isPodman(engineName)) {
    if (isOnThisHost) await requireSources(mounts);
    for (const mount of mounts)
      if (mount.kind === 'driver') await createDriverVolume(docker, mount, engineName);
  }
  await fillFolders(mounts, preparing);
  await keepAdopted(mounts, create);
}

async function fillFolders(mounts: readonly ContainerMount[], preparing: Preparing): Promise<void> {
  const { docker, engineName, create, signal } = preparing;
  for (const mount of mounts) {
    if (mount.kind !== 'folder' || mount.isFilled !== true) continue;
    const name = `skep-fill-${createHash('sha256').update(mount.source).digest('hex').slice(0, 16)}`;
    await (isPodman(engineName) ? fillOnPodman : fillOnDocker)(docker, name, mount, create);
    // The directory is populated only once, so files truncated by a power cut would stay empty.
    await syncTree(mount.source, signal);
  }
}

/**
 * Populates an empty directory with the image's files and owner at `target`. Docker does this for volumes when it
 * creates a container, so the directory is briefly mounted as a volume in a container that never starts.
 */
async function fillOnDocker(
  docker: Docker,
  name: string,
  { source, target }: { readonly source: string; readonly target: string },
  create: CreateHelper,
): Promise<void> {
  const remove = () => docker.getContainer(name).remove({ v: true }).catch(unlessMissing);
  const VolumeOptions = volumeOptions('local', { type: 'none', o: 'bind', device: source }, false);
  const Mounts = [{ Type: 'volume', Source: '', Target: target, VolumeOptions } as const];
  // A crashed agent may have left this container behind.
  await remove();
  await create(name, { Entrypoint: ['none'], HostConfig: { NetworkMode: 'none', Mounts } });
  await remove();
}

/**
 * Mounts each adopted volume in a container that never starts, so `docker volume prune` skips it whenever it holds its
 * data.
 */
async function keepAdopted(mounts: readonly ContainerMount[], create: CreateHelper): Promise<void> {
  for (const mount of mounts) {
    if (mount.kind !== 'folder' || mount.adopted === undefined) continue;
    const Mounts = [mountSettings({ ...mount, adopted: { ...mount.adopted, isWhole: true } })];
    const settings = { Entrypoint: ['none'], HostConfig: { NetworkMode: 'none', Mounts } };
    await create(keeperOf(mount.adopted.name), settings).catch((error: unknown) => {
      // Podman has no specific HTTP status for a name conflict.
      if (engineStatus(error) !== 409 && engineStatus(error) !== 500) throw error;
    });
  }
}
