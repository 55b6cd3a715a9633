/** Chooses what a new container mounts at each image `VOLUME`. The engine creates anonymous volumes for the rest. */

import type { DiskWriter, VolumeOpener } from '../../api/volumes/volume-protocol.ts';
import { definitionOf } from '../../model/desired-lrp.ts';
import { isWithin } from '../../model/host-mounts.ts';
import type { Mounted } from '../../model/image-data.ts';
import { plainDirectory, volumeAbove } from '../../model/image-data.ts';
import type { Mounting } from '../../model/volume-use.ts';
import { unmounted, type VolumeUse } from '../../model/volume-use.ts';
import type { CellParts } from '../cell-parts.ts';
import type { Assigned } from '../core/assignments.ts';
import type { ContainerMount, MountedSet } from '../core/container.ts';
import type { AdoptedVolumes } from './adopted.ts';
import { inheritance, isSoleUser, type NotedVolume, userText } from './core/image-volumes.ts';
import type { ImageFiles } from './image-files.ts';
import type { ImageVolumes } from './image-volumes.ts';
import { onDisk } from './open.ts';

export type MountingCell = CellParts & {
  readonly imageVolumes: ImageVolumes;
  readonly adopted: AdoptedVolumes;
};

export interface Starting {
  readonly user: VolumeOpener;
  /** For a task, the attempt ID. */
  readonly instanceGuid: string;
  readonly sidecar?: string | undefined;
  /** The definition of this container only. */
  readonly work: Mounting & Mounted;
  readonly image: string;
  /** Identifies the version that the instance runs. Unset for tasks. */
  readonly writer?: Omit<DiskWriter, 'restoredAt'>;
  /** Whether the cell is restarting a crashed container itself, because no server has. */
  readonly isRestart?: boolean;
  /** How long to wait before throwing the latest wait reason. By default, waits until cancelled. */
  readonly patienceMs?: number;
  readonly signal: AbortSignal;
  onWait(reason: string): void;
}

export interface ImageMounting {
  readonly cell: MountingCell;
  readonly assigned: Assigned;
  readonly files: ImageFiles;
  readonly starting: Starting;
  /** The mounts prepared so far. New mounts are appended. */
  readonly prepared: { readonly mounts: ContainerMount[]; readonly joined: string[] };
  /** The volumes stored on this cell. The caller holds their locks. */
  readonly homed: readonly (VolumeUse & Pick<MountedSet, 'volumeId' | 'setId'>)[];
  /** Creates a directory inside a mount and returns its real path. */
  folderIn(root: string, below: string): Promise<{ readonly source: string; readonly isEmpty: boolean }>;
  /** Populates the mount from the image if requested, and returns the mount for the container. */
  filled(mount: ContainerMount, set: Pick<MountedSet, 'volumeId' | 'setId'>): Promise<ContainerMount>;
}

/**
 * Backs each `VOLUME` with a directory in the enclosing volume, or else with data from the instance's previous
 * container.
 */
export async function addImageMounts(mounting: ImageMounting): Promise<void> {
  const { cell, starting, prepared, homed } = mounting;
  const { work, image, signal } = starting;
  const left = await leftFor(mounting);
  const heldImage = homed.length > 0 ? await cell.runtime.heldImage(image, { signal }) : undefined;
  const folders = new Set([...(heldImage?.volumes ?? []).map(plainDirectory), ...left.keys()]);

  for (const target of unmounted([...folders].sort(), work)) {
    if (await joinVolume(mounting, target, left.get(target))) continue;
    const name = left.get(target)?.name;
    const local = { kind: 'driver', driver: 'local', options: {}, isFilled: true } as const;
    if (name !== undefined) prepared.mounts.push({ ...local, name, target, isReadOnly: false });
  }
}

/** Finds the data left by the instance's previous container, keyed by container path. */
async function leftFor({
  cell,
  assigned,
  starting,
  homed,
}: ImageMounting): Promise<Map<string, NotedVolume>> {
  const { instanceGuid, sidecar, signal } = starting;
  const user = { ...starting.user, sidecar };
  const { desired, actual } = assigned.lrps.get(instanceGuid) ?? {};
  if (user.kind !== 'lrp' || desired === undefined) return new Map();
  if (![...cell.imageVolumes.notes].some((note) => userText(note) === userText(user))) return new Map();

  await cell.imageVolumes.look(signal);
  const left = inheritance(cell.imageVolumes.notes, {
    ...user,
    definition: definitionOf(desired),
    sets: homed.map(({ setId }) => setId),
    hasRunElsewhere: (actual?.imageData?.cellId ?? cell.config.cellId) !== cell.config.cellId,
  });
  return new Map(left.map((note) => [note.target, note]));
}

/** Mounts the directory from the enclosing volume. Returns false if it stays outside that volume. */
async function joinVolume(mounting: ImageMounting, target: string, left: NotedVolume | undefined) {
  const { cell, assigned, files, starting, prepared, homed } = mounting;
  const use = homed.find(({ mount }) => mount === volumeAbove(starting.work, target));
  const above = prepared.mounts.find((mount) => mount.target === use?.mount.path);
  if (use === undefined || above?.kind !== 'folder') return false;
  const below = target.slice(above.target.length + 1);

  // Data moved into the volume stays with its instance if others later share the volume. Tasks can see it too.
  const user = { index: 0, ...starting.user, sidecar: starting.sidecar };
  const mark = await onDisk(() => files.markOf(above.source, below));
  const owner = ownerName(mounting);
  const hasJoined = mark !== undefined && (mark.owner === owner || user.kind === 'task');
  const isJoining = left?.joins !== undefined;
  // A mirror replicates the database, but not the mark next to it.
  const database = assigned.volumes.records.find(({ volumeId }) => volumeId === use.volumeId)?.mirror
    ?.database;
  const isMirrored =
    database !== undefined &&
    isWithin(database.directory, target) &&
    user.kind === 'lrp' &&
    !above.isReadOnly;
  if (!hasJoined && !isJoining && !isMirrored && !isSoleUser(assigned, user, use, cell.config.cellId))
    return false;

  const hasDataToCopy = left !== undefined && left.sets.includes(use.setId) && (!hasJoined || isJoining);
  if (hasDataToCopy) {
    starting.onWait(`its data in ${target} is being copied into the volume mounted at a parent directory`);
    const joins = { volumeId: use.volumeId, setId: use.setId, subpath: use.mount.subpath, below };
    if (!(await cell.imageVolumes.tryJoin(left.name, joins))) return false;
  } else if (!hasJoined) await onDisk(() => files.mark(above.source, below, { ...mark, owner }));

  const { source, isEmpty } = await mounting.folderIn(above.source, below);
  const mount = { kind: 'folder', source, target, isReadOnly: above.isReadOnly, isFilled: isEmpty } as const;
  prepared.mounts.push(await mounting.filled(mount, use));
  prepared.joined.push(target);
  return true;
}

/** The container's owner name in a mark. Rehearsal data carries the real instance's mark. */
function ownerName({ assigned, starting: { user, sidecar, instanceGuid } }: ImageMounting): string {
  const guid = assigned.lrps.get(instanceGuid)?.desired.rehearsal?.of ?? user.guid;
  return userText({ index: 0, ...user, sidecar, guid });
}
