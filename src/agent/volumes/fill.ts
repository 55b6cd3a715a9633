/**
 * Populates an empty volume directory from an image. This happens only once, so partial files left by a power failure
 * or a full disk would be mistaken for data. The label therefore marks the fill as in progress until it is on disk. The
 * caller holds the volume lock.
 */
import type { CellParts } from '../cell-parts.ts';
import type { ContainerMount, MountedSet } from '../core/container.ts';
import { onDisk } from './open.ts';

interface Filling {
  readonly image: string;
  readonly set: Pick<MountedSet, 'volumeId' | 'setId'>;
  /** The copy's directory, with symlinks resolved. */
  readonly root: string;
  readonly signal: AbortSignal;
}

/** Returns the mount for the container. */
export async function fill(
  { runtime, volumes }: CellParts,
  mount: ContainerMount,
  { image, set, root, signal }: Filling,
): Promise<ContainerMount> {
  if (mount.kind !== 'folder' || runtime.volumes === undefined) return mount;
  const note = (filling?: string) => onDisk(() => volumes.folders.stamp(set.setId, { filling }));
  // Concurrent writes by another container are real data, so undoing the fill must not remove them.
  const isAlone =
    (await onDisk(() => volumes.folders.read(set.setId)))?.docker === undefined &&
    (await volumes.mounting(set.volumeId, signal)).length === 0;
  if (isAlone) await note(mount.source.slice(root.length + 1));
  await runtime.volumes.fill(image, mount, { signal });
  if (isAlone) await note();
  return { ...mount, isFilled: false };
}

/** Empties a directory after an interrupted fill. No container has used the copy since the fill started. */
export async function undoFill(
  { volumes: { folders }, log, signal }: CellParts,
  setId: string,
): Promise<void> {
  const { filling } = (await folders.read(setId)) ?? {};
  if (filling === undefined) return;
  const aside = await folders.moveAside(setId, filling, { signal });
  await folders.stamp(setId, { filling: undefined });
  log.warn('volume.fill_undone', { set: setId, aside });
}
