/** Prepares a volume for a container that is about to start. The caller holds the volume lock. */

import type { CellRequestParams } from '../../api/cells/cell-protocol.ts';
import type {
  AssignedVolume,
  AssignedVolumes,
  DiskWriter,
  VolumeOpener,
} from '../../api/volumes/volume-protocol.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { volumeText } from '../../model/volume-use.ts';
import type { CellParts } from '../cell-parts.ts';
import { isDefinite } from '../links/links.ts';
import type { SetLabel } from './core/set-label.ts';
import { disagreement, stampFor, writersWith } from './core/set-state.ts';
import { MountWait } from './mount-wait.ts';
import { snapshotFailure } from './update-snapshots.ts';
import { removeUpgradeContainers } from './upgrade-containers.ts';

const reportTries = 30;

type Asked = CellRequestParams<'openVolume'>;

export interface Opening {
  readonly cell: CellParts;
  readonly record: AssignedVolume;
  readonly assigned: AssignedVolumes;
  readonly user: VolumeOpener;
  /** Undefined for tasks and read-only mounts. */
  readonly writes?: DiskWriter | undefined;
  /** Whether a quorum has already confirmed this epoch and the container only replaces a crashed one. */
  readonly isAgreed: boolean;
  readonly signal: AbortSignal;
  /** Reports the reason for a wait, which `skep why` shows. */
  onWait(reason: string): void;
}

/**
 * Checks the disk against the record, gets the servers' approval, and updates the active copy's label. Throws
 * `MountWait` until the record and the disk match. Any other error fails the start.
 */
export async function openVolume(opening: Opening): Promise<void> {
  const { cell, record, writes } = opening;
  if (record.home !== cell.config.cellId)
    throw new MountWait(`volume ${volumeText(record)} is not stored on this host`);

  const label = await onDisk(() => checkDisk(opening));
  if (label?.isUpgrading) await onDisk(() => removeUpgradeContainers(cell, label.id));

  const isNewWriter = label && writes && label.writtenBy && writersWith(label, writes);
  if (!opening.isAgreed || isNewWriter) await askServers(opening, label?.writtenBy);

  await onDisk(() => stampActiveCopy(opening));
}

/** Throws `MountWait` when the disk contradicts the record. Returns the label of the active copy, if that exists. */
async function checkDisk({ cell, record, assigned }: Opening): Promise<SetLabel | undefined> {
  const { folders } = cell.volumes;
  await folders.disk();
  const own = await folders.read(record.data);
  const others = (await folders.list()).filter(({ id }) => id !== record.data);

  const why = disagreement(record, assigned, [...others, ...(own ? [own] : [])], folders.pathOf(record.data));
  if (why !== undefined) throw new MountWait(why);
  return own;
}

/** Writes the epoch and the new writer to the label of the active copy. */
async function stampActiveCopy({ cell, record, writes }: Opening): Promise<void> {
  const { folders } = cell.volumes;
  const label = await folders.read(record.data);
  if (label?.isComplete !== true) throw new MountWait(`${folders.pathOf(record.data)} is missing`);

  const stamp = stampFor(label, { ...record, isNew: false }, cell.config.cellId);
  const writers = writes && writersWith(label, writes);
  if (stamp ?? writers) await folders.stamp(label.id, { ...stamp, ...(writers && { writtenBy: writers }) });
}

/**
 * After a store restore, reports the past writers of a volume that another container is still using. Throws `MountWait`
 * if this container must not take over from it.
 */
export async function compareWriters(opening: Opening): Promise<void> {
  const { cell, record, user } = opening;
  if (cell.restoredAt() === 0 || record.home !== cell.config.cellId) return;
  const { domain, name, volumeId, epoch, data } = record;
  const { writtenBy: writers = [] } = (await onDisk(() => cell.volumes.folders.read(data))) ?? {};
  if (writers.every(({ restoredAt }) => restoredAt === cell.restoredAt())) return;
  await ask(opening, { domain, name, volumeId, epoch, data, user, writers, isInUse: true });
}

/**
 * Requests the volume from the servers, first creating the directory or snapshot they require. Creating an empty
 * directory needs a quorum, because the cell's assignments may be stale.
 */
async function askServers(opening: Opening, writers: Asked['writers']): Promise<void> {
  const { cell, record, user, signal } = opening;
  const { domain, name, volumeId, epoch, data } = record;
  let asked: Asked = { domain, name, volumeId, epoch, data, user, writers };
  let answer = await ask(opening, asked);

  if (answer.first === 'make') {
    await onDisk(async () => {
      const { folders } = cell.volumes;
      if ((await folders.read(data))?.isComplete === true) return;
      await folders.begin({ id: data, volumeId, domain, name, epoch });
      await folders.complete(data, { signal });
    });
    asked = { ...asked, isMade: true };
    answer = await ask(opening, asked);
  }

  if (answer.first === 'snapshot') {
    const snapshot = await takeSnapshot(opening, answer.isUpdate === true);
    answer = await ask(opening, { ...asked, snapshot }, reportTries);
  }

  if (answer.first !== undefined)
    throw new MountWait(`volume ${volumeText(record)} was modified concurrently`);
}

/**
 * Sends a request to open the volume.
 * @param tries the number of attempts. Snapshot reports are retried, because an unrecorded snapshot would stay on disk
 */
async function ask(opening: Opening, asked: Asked, tries = 1) {
  const { cell, signal, record } = opening;
  for (let tried = 1; ; tried++) {
    try {
      return await cell.links.request('openVolume', asked, { signal: tries > 1 ? cell.signal : signal });
    } catch (error) {
      const isEarly = error instanceof SkepError && error.code === 'ResourceConflict';
      if (isEarly || isDefinite(error)) {
        // The servers rejected the snapshot, so no record will ever reference it.
        if (typeof asked.snapshot === 'object' && tried === 1)
          await cell.volumes.folders.remove(asked.snapshot.id, { signal: cell.signal });
        throw isEarly ? new MountWait(messageOf(error)) : error;
      }

      const reason = `could not confirm with a quorum of servers that this host has the active copy of volume ${volumeText(record)}: ${messageOf(error)}`;
      if (tried >= tries) throw new MountWait(reason);
      opening.onWait(reason);
      await cell.clock.sleep(1_000, cell.signal);
    }
  }
}

/** Takes a snapshot before a new definition writes to the volume. An error fails an update, but not other starts. */
async function takeSnapshot(opening: Opening, isUpdate: boolean): Promise<Asked['snapshot']> {
  const { cell, record, signal } = opening;
  const { volumes } = cell;
  if (!(await onDisk(() => volumes.canSnapshot(record.data)))) return 'none';
  const text = volumeText(record);
  if (
    volumes.leases.isCopying([record.volumeId]) &&
    (await volumes.mounting(record.volumeId, signal)).length > 0
  )
    throw new MountWait(`the snapshot of volume ${text} is waiting for 'skep cp' to finish`);

  opening.onWait(`the host is taking a snapshot of volume ${text}`);
  try {
    return await cell.snapshots.take(record, signal);
  } catch (error) {
    signal.throwIfAborted();
    cell.log.warn('volume.snapshot_failed', { volume: text, reason: messageOf(error) });
    if (!isUpdate) return 'none';
    throw snapshotFailure(record, error);
  }
}

/** Runs disk operations and turns any failure into a wait, because a full, faulty or unmounted disk may recover. */
export async function onDisk<T>(work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw error instanceof MountWait ? error : new MountWait(messageOf(error));
  }
}
