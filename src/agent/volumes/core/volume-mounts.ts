/** Picks the mounts through which a container writes to a copy of a volume. */
import { isWithin } from '../../../model/host-mounts.ts';
import type { WritableMount } from '../../core/container.ts';
import type { SetLabel } from './set-label.ts';

export interface VolumeMount extends WritableMount {
  /** The mounted subdirectory with a leading slash, or empty for the whole volume. */
  readonly subpath: string;
}

/**
 * The engine's source may be outdated, so a mount is also recognised by the copy's ID or the Docker volume's name.
 * @param root the copy's data directory, without symlinks
 */
export function mountsOfCopy(
  mounts: readonly WritableMount[],
  { id, docker }: Pick<SetLabel, 'id' | 'docker'>,
  root: string,
): VolumeMount[] {
  const ownDirectory = docker === undefined ? `/${id}/data/` : `/${docker.name}/_data/`;

  return mounts.flatMap((mount) => {
    const { source, volume } = mount;
    if (isWithin(source, root)) return { ...mount, subpath: source.slice(root.length) };
    if (volume !== undefined && volume === docker?.name) return { ...mount, subpath: '' };

    const at = `${source}/`.indexOf(ownDirectory);
    return at < 0 ? [] : { ...mount, subpath: source.slice(at + ownDirectory.length - 1) };
  });
}
