/** Gets a volume ready for a container that is about to start. The caller holds the volume's turn. */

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

const reportTries = 30;

type Asked = CellRequestParams<'openVolume'>;

export interface Opening {
  readonly cell: CellParts;
  readonly record: AssignedVolume;
  readonly assigned: AssignedVolumes;
  readonly user: VolumeOpener;
  /** Undefined: it is a task, or only reads. */
  readonly writes?: DiskWriter | undefined;
  /** A majority of the servers has agreed to this epoch before, and the container only replaces one that crashed. */
  readonly isAgreed: boolean;
  readonly signal: AbortSignal;
  /** For `skep why`. */
  onWait(reason: string): void;
}

/**
 * Checks the disk against the record, gets the consent of the servers, and stamps the active copy. Throws `MountWait`
 * until record and disk agree. Any other error fails the start.
 */
export async function openVolume(opening: Opening): Promise<void> {
  const { cell, record, writes } = opening;
  if (record.home !== cell.config.cellId)
    throw new MountWait(`volume ${volumeText(record)} is not stored on this host`);

  const label = await onDisk(() => checkDisk(opening));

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
 * After a restore of the store, shows the servers who wrote to a volume that another container still holds. Throws
 * `MountWait` if this container must not follow that one.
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
 * Asks the servers for the volume, and makes the directory or the snapshot that they want first. Only the answer of a
 * majority lets the cell begin an empty directory, because its own list may be old.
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
 * Sends one request to open the volume.
 * @param tries a snapshot that no record names would stay on the disk, so its report is repeated
 */
async function ask(opening: Opening, asked: Asked, tries = 1) {
  const { cell, signal, record } = opening;
  for (let tried = 1; ; tried++) {
    try {
      return await cell.links.request('openVolume', asked, { signal: tries > 1 ? cell.signal : signal });
    } catch (error) {
      const isEarly = error instanceof SkepError && error.code === 'ResourceConflict';
      if (isEarly || isDefinite(error)) {
        // The servers have refused the snapshot, so no record will ever name it.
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

/** Makes the snapshot before a new definition writes. If that fails, an update fails, and other starts continue. */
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
    const message = `the snapshot of volume ${text} failed, so the update did not modify its data: ${messageOf(error)}. To skip the snapshot, add --no-snapshot to 'skep update' or 'skep up'. Without a snapshot, you cannot roll back the data`;
    throw new SkepError('InvalidStateTransition', message);
  }
}

/** Runs work on the disk, and turns each failure into a wait: a disk that is full, broken or away may come back. */
export async function onDisk<T>(work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw error instanceof MountWait ? error : new MountWait(messageOf(error));
  }
}
