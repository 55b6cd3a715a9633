/**
 * Turns mounts into settings of the engine. A set of data is bound as a plain folder. So no volume of the engine holds
 * it, nothing that the engine removes or prunes can delete it, and the engine refuses to start a container without it.
 */

import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import type Docker from 'dockerode';
import { syncTree } from '../../base/durable.ts';
import type { ContainerMount } from '../core/container.ts';
import { engineStatus } from './docker-errors.ts';

export function mountOptions(mounts: readonly ContainerMount[] = []): Docker.HostConfig {
  return mounts.length === 0 ? {} : { Mounts: mounts.map(mountSettings) };
}

function mountSettings(mount: ContainerMount): Docker.MountSettings {
  const place = { Target: mount.target, ReadOnly: mount.isReadOnly };
  if (mount.kind === 'driver') {
    const VolumeOptions = volumeOptions(mount.driver, mount.options, !mount.isFilled);
    return { Type: 'volume', Source: mount.name, ...place, VolumeOptions };
  }
  // The engine prunes no volume that a container mounts by its name.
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

/**
 * Gives empty folders the files and the owner that the image has at their place. The engine does that for its own volumes
 * when it creates a container. So each folder is such a volume for a moment, in a container that never starts.
 *
 * @param create makes a container of the image
 */
export async function fillFolders(
  docker: Docker,
  mounts: readonly ContainerMount[],
  create: (name: string, settings: Docker.ContainerCreateOptions) => Promise<Docker.Container>,
  signal: AbortSignal,
): Promise<void> {
  for (const mount of mounts) {
    if (mount.kind !== 'folder' || mount.isFilled !== true) continue;
    const name = `skep-fill-${createHash('sha256').update(mount.source).digest('hex').slice(0, 16)}`;
    const remove = () => docker.getContainer(name).remove({ v: true }).catch(unlessMissing);
    const VolumeOptions = volumeOptions('local', { type: 'none', o: 'bind', device: mount.source }, false);
    const Mounts = [{ Type: 'volume', Source: '', Target: mount.target, VolumeOptions } as const];
    // An agent that died may have left one.
    await remove();
    const made = await create(name, { Entrypoint: ['none'], HostConfig: { NetworkMode: 'none', Mounts } });
    // Podman copies only when something looks into the container.
    const answer: unknown = await made.infoArchive({ path: mount.target }).catch(() => undefined);
    // An answer that nobody reads keeps its connection, and with it the agent, alive.
    if (answer instanceof Readable) answer.destroy();
    await remove();
    // Nothing fills the directory a second time, so files that a power cut has emptied would stay empty.
    await syncTree(mount.source, signal);
  }
}

export const keeperOf = (volume: string): string => `skep-keeps-${volume}`;

/** A container that never starts mounts each adopted volume. So `docker volume prune` spares it while nothing runs. */
export async function keepAdopted(
  mounts: readonly ContainerMount[],
  create: Parameters<typeof fillFolders>[2],
): Promise<void> {
  for (const mount of mounts) {
    if (mount.kind !== 'folder' || mount.adopted === undefined) continue;
    const Mounts = [mountSettings({ ...mount, adopted: { ...mount.adopted, isWhole: true } })];
    const settings = { Entrypoint: ['none'], HostConfig: { NetworkMode: 'none', Mounts } };
    await create(keeperOf(mount.adopted.name), settings).catch((error: unknown) => {
      // Podman has no status for a name that is taken.
      if (engineStatus(error) !== 409 && engineStatus(error) !== 500) throw error;
    });
  }
}

export function unlessMissing(error: unknown): void {
  if (engineStatus(error) !== 404) throw error;
}
