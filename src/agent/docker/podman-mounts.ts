/**
 * Makes Podman's mounts behave like Docker's. Podman ignores volume options in a mount, and creates missing sources.
 */

import { stat } from 'node:fs/promises';
import type Docker from 'dockerode';
import { errnoOf } from '../../base/core/errno.ts';
import { SkepError } from '../../base/core/errors.ts';
import { isPodmanBefore } from '../../model/engine-name.ts';
import type { ContainerMount } from '../core/container.ts';
import { causeOf } from '../core/start-error.ts';
import { engineError, unlessMissing } from './docker-errors.ts';

/** Creates a helper container from the image. */
export type CreateHelper = (
  name: string,
  settings: Docker.ContainerCreateOptions,
) => Promise<Docker.Container>;

type DriverMount = Extract<ContainerMount, { kind: 'driver' }>;

export async function requireSources(mounts: readonly ContainerMount[]): Promise<void> {
  for (const mount of mounts) {
    if (mount.kind !== 'folder') continue;
    await stat(mount.source).catch((error: unknown) => {
      if (errnoOf(error) === 'ENOENT')
        throw new SkepError('InvalidRequest', `bind source path does not exist: ${mount.source}`);
    });
  }
}

/** Populates an empty directory with the image's files and owner at `target`. */
export async function fillOnPodman(
  docker: Docker,
  name: string,
  { source, target }: { readonly source: string; readonly target: string },
  create: CreateHelper,
): Promise<void> {
  const remove = async (): Promise<void> => {
    await docker.getContainer(name).remove({ force: true, v: true }).catch(unlessMissing);
    // Podman unmounts the volume first, so the directory keeps its files.
    await docker.getVolume(name).remove().catch(unlessMissing);
  };
  // A crashed agent may have left the container and volume behind.
  await remove();
  try {
    await docker.createVolume({ Name: name, DriverOpts: { type: 'none', o: 'bind', device: source } });
    const helper = await create(name, {
      Entrypoint: ['/.skep-no-such-command'],
      User: '0:0',
      WorkingDir: '/',
      Healthcheck: { Test: ['NONE'] },
      HostConfig: { NetworkMode: 'none', Mounts: [{ Type: 'volume', Source: name, Target: target }] },
    });
    // Podman populates a volume when a container starts. The start fails on purpose, so nothing in the image runs.
    await helper.start().catch((error: unknown) => {
      if (causeOf(engineError(error, 'start', 'podman')).code !== 'command') throw error;
    });
  } finally {
    await remove();
  }
}

export async function createDriverVolume(
  docker: Docker,
  mount: DriverMount,
  engineName: string,
): Promise<void> {
  const { name, driver, options } = mount;
  const isChowned = driver === 'local' && options['device'] !== undefined && isPodmanBefore(engineName, 5, 1);
  const DriverOpts = isChowned ? keepingOwner(options) : { ...options };
  await docker.createVolume({ Name: name, Driver: driver, DriverOpts });
  // If the name is taken, Podman keeps the existing volume.
  const { Driver, Options, Mountpoint } = await docker.getVolume(name).inspect();
  if (Driver === driver && (driver !== 'local' || Options?.['device'] === options['device'])) return;
  const message = `Podman created volume ${name} as a local directory, ignoring its driver and options. Copy what you need from ${Mountpoint}, then remove it: podman volume rm ${name}`;
  throw new SkepError('InvalidRequest', message);
}

/**
 * Podman before 5.1 applies the image directory's owner and mode even to a non-empty share, unless it finds `uid=`
 * between two commas. NFS would reject that option, so it is hidden in a quoted `x-` option, which mount(8) drops.
 */
function keepingOwner(options: DriverMount['options']): Record<string, string> {
  return { ...options, o: [options['o'], 'x-skep="keep,uid=0,owner"'].filter(Boolean).join() };
}
