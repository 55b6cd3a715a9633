/**
 * Gives an empty directory of a volume the files of an image. Nothing fills a directory twice, so what a power cut or a
 * full disk leaves of a fill would count as data. The label of the set therefore notes a fill until it is on the disk.
 * The caller holds the turn of the volume.
 */
import type { CellParts } from '../cell-parts.ts';
import type { ContainerMount, MountedSet } from '../core/container.ts';
import { onDisk } from './open.ts';

interface Filling {
  readonly image: string;
  readonly set: Pick<MountedSet, 'volumeId' | 'setId'>;
  /** The directory of the set, without links. */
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
  // What another container writes meanwhile is data, and must not go with the fill.
  const isAlone =
    (await onDisk(() => volumes.folders.read(set.setId)))?.docker === undefined &&
    (await volumes.mounting(set.volumeId, signal)).length === 0;
  if (isAlone) await note(mount.source.slice(root.length + 1));
  await runtime.volumes.fill(image, mount, { signal });
  if (isAlone) await note();
  return { ...mount, isFilled: false };
}

/** Empties the directory of a fill that has not ended. No container has run on the set since it began. */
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
