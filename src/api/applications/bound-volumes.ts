/** A Docker volume with `o: bind` is a bind mount under another name, and Skep treats it as one. */

import { boundDirectory } from '../../model/host-mounts.ts';
import { isAnonymousVolume } from './compose-projects.ts';

interface Mount {
  readonly Type?: string | undefined;
  readonly Name?: string | undefined;
  readonly Source?: string | undefined;
  readonly Destination: string;
}

interface Mounting {
  readonly Mounts?: readonly Mount[] | null | undefined;
}

interface VolumeList {
  readonly Volumes?:
    | readonly { Name: string; Driver: string; Options?: Record<string, string> | null }[]
    | null;
}

/**
 * Reports each such volume as a bind mount of its device. Docker reports a directory of its own instead.
 * @param listVolumes returns the engine's response to `GET /volumes`
 */
export async function resolveBoundVolumes<T extends Mounting>(
  containers: readonly T[],
  listVolumes: () => Promise<VolumeList>,
): Promise<T[]> {
  const mounts = containers.flatMap(({ Mounts }) => Mounts ?? []);
  if (!mounts.some(({ Name }) => Name && !isAnonymousVolume(Name))) return [...containers];

  const devices = new Map(
    ((await listVolumes()).Volumes ?? []).map(({ Name, Driver, Options }) => [
      Name,
      boundDirectory({ driver: { name: Driver, options: Options ?? {} } })?.source,
    ]),
  );
  const resolve = (mount: Mount): Mount => {
    const device = devices.get(mount.Name ?? '');
    return device ? { ...mount, Type: 'bind', Name: undefined, Source: device } : mount;
  };
  return containers.map((container) => ({ ...container, Mounts: container.Mounts?.map(resolve) }));
}
