/**
 * A restored store may predate a service update that has already changed the volume's data. The home cell's disk
 * records which image wrote last, and these pure functions keep the older image from running on that data.
 */

import type { DiskWriter } from '../../api/volumes/volume-protocol.ts';
import type { VolumeProblem } from '../../api/volumes/volume-routes.ts';
import { advice } from '../../base/core/advice.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { writtenOnCell } from '../../model/data-places.ts';
import type { Defined } from '../../model/definition.ts';
import { type DesiredLrp, definitionOf } from '../../model/desired-lrp.ts';
import type { Millis, ProcessGuid } from '../../model/ids.ts';
import { imagesToRun, imageToRun, withoutDigest } from '../../model/image-name.ts';
import { changedFields } from '../../model/same-meaning.ts';
import { withoutVersions } from '../../model/secret-use.ts';
import { withSidecarName } from '../../model/sidecar-use.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeMounts, volumesOf, volumeText } from '../../model/volume-use.ts';
import { historyOf, lrpAt, lrpOf } from '../../store/core/definitions.ts';
import { activeRollout } from '../../store/core/rollouts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import { writerOf } from '../mounts/core/volume-snapshots.ts';
import { missedStart } from '../workloads/missed-starts.ts';

type LaterWriter = NonNullable<Volume['laterWriters']>[number];

const lrpNamed = ({ desired }: ClusterState, guid: string) => desired.get(guid as ProcessGuid)?.value;

type ContainerName = Pick<LaterWriter, 'lrp' | 'sidecar'>;

const isSameContainer = (a: ContainerName, b: ContainerName): boolean =>
  a.lrp === b.lrp && a.sidecar === b.sidecar;

/** Returns a container's image, or undefined if the sidecar does not exist or does not write to the volume. */
function imageOn({ name }: Volume, defined: Defined, sidecar: string | undefined): string | undefined {
  if (sidecar === undefined) return imageToRun(defined);
  const container = defined.sidecars?.find((candidate) => candidate.name === sidecar);
  const isWritten = volumeMounts(container ?? {}).some(
    ({ volume, each, readOnly }) =>
      readOnly !== true && (each === true ? name.startsWith(`${volume}.`) : name === volume),
  );
  return container && isWritten ? imageToRun(container) : undefined;
}

/** The entries that still apply. An entry expires when its LRP is removed or other data is restored into the volume. */
const laterWritersOf = (state: ClusterState, { laterWriters = [], restored }: Volume): LaterWriter[] =>
  laterWriters.filter(
    ({ lrp, lrpEpoch, at }) => lrpNamed(state, lrp)?.epoch === lrpEpoch && at > (restored?.at ?? 0),
  );

/** Adds writers that are missing from the restored store. Returns the same object if there are none. */
export function withLaterWriters(
  state: ClusterState,
  volume: Volume,
  onDisk: readonly DiskWriter[],
  now: Millis,
): Volume {
  const restoredAt = state.restored?.value.at;
  if (restoredAt === undefined) return volume;

  const known = laterWritersOf(state, volume);
  const isKnown = (entry: LaterWriter): boolean =>
    known.some((writer) => isSameContainer(writer, entry) && writer.image === entry.image);
  const found = onDisk
    .flatMap((writer) => findMissedWrites(state, volume, writer, restoredAt, now))
    .filter((entry) => !isKnown(entry));
  if (found.length === 0) return volume;

  const others = known.filter((old) => !found.some((writer) => isSameContainer(writer, old)));
  return { ...volume, laterWriters: [...others, ...found] };
}

/** Returns an entry for each container of a writer on the disk, if the restored store has missed that writer. */
function findMissedWrites(
  state: ClusterState,
  volume: Volume,
  writer: DiskWriter,
  restoredAt: Millis,
  now: Millis,
): LaterWriter[] {
  const desired = lrpNamed(state, writer.lrp);
  if (desired === undefined) return [];
  const isSinceRestore = writer.restoredAt === restoredAt || desired.createdAt > restoredAt;
  if (isSinceRestore || isRecorded(state, volume, desired, writer)) return [];

  const definitions = restoredDefinitions(state, volume, desired, restoredAt);
  return containersOf(writer).map(({ name: sidecar, image }) => {
    const images = definitions.flatMap((definition) => imageOn(volume, definition, sidecar) ?? []);
    const older = [...new Set(images)].filter((other) => other !== image);
    return { lrp: writer.lrp, lrpEpoch: desired.epoch, sidecar, image, older, at: now };
  });
}

/** The main container, which has no name, and the sidecars. */
const containersOf = ({ image, sidecars = [] }: DiskWriter) => [{ name: undefined, image }, ...sidecars];

/** Whether the record names this writer, with the same definition and images. */
function isRecorded(state: ClusterState, volume: Volume, desired: DesiredLrp, writer: DiskWriter): boolean {
  if (writerOf(volume, writer)?.definition !== writer.definition) return false;

  // A restart with `pull_policy: always` changes the images of a definition.
  const stored = lrpAt(state, desired, writer.definition);
  return (
    stored === undefined || containersOf(writer).every(({ image }) => imagesToRun(stored).includes(image))
  );
}

/**
 * The definitions that the restored store would start on the volume: its last recorded writer, and the LRP's definition
 * at the time of the restore.
 */
function restoredDefinitions(
  state: ClusterState,
  volume: Volume,
  desired: DesiredLrp,
  restoredAt: Millis,
): Defined[] {
  const writer = writerOf(volume, { lrp: desired.guid, lrpEpoch: desired.epoch });
  const lastWritten = writer && lrpAt(state, desired, writer.definition);
  const history = historyOf(state, desired).filter(({ at }) => at <= restoredAt);
  const wanted = history.find(({ number }) => number === desired.generation) ?? history[0];
  return [lastWritten, wanted].flatMap((definition) => definition ?? []);
}

/** Returns why an instance with this definition must not write to the volume, or undefined if it may. */
export function olderImageProblem(
  state: ClusterState,
  volume: Volume,
  desired: DesiredLrp,
): VolumeProblem | undefined {
  const later = laterWritersOf(state, volume).find(
    ({ lrp, sidecar, older }) =>
      lrp === desired.guid && older.includes(imageOn(volume, desired, sidecar) ?? ''),
  );
  return later && problemOf(volume, later);
}

/** Like `olderImageProblem`, but for a task, which may be based on any container. */
export function olderTaskProblem(
  state: ClusterState,
  volume: Volume,
  image: string,
): VolumeProblem | undefined {
  const later = laterWritersOf(state, volume).find(({ older }) => older.includes(image));
  return later && problemOf(volume, later);
}

function problemOf(volume: Volume, later: LaterWriter): VolumeProblem {
  const lrp = withSidecarName(later.lrp, later.sidecar);
  const name = withoutDigest(later.image);
  const restore = {
    text: 'switch to an older copy',
    command: ['volume', 'restore', volumeText(volume)],
    loses: 'data written since the backup',
  };
  return {
    severity: 'error',
    text: `the cluster state was restored from a backup taken before ${lrp} wrote to the volume using ${name}. Skep will not run the older image against the newer data`,
    ...advice(
      { text: 'repeat the update', command: ['update', lrp, '--image', name] },
      ...(volume.backup === undefined ? [] : [restore]),
    ),
  };
}

export const laterWriterProblems = (state: ClusterState, volume: Volume): VolumeProblem[] =>
  [...new Set(laterWritersOf(state, volume).map(({ lrp }) => lrp))].flatMap((lrp) => {
    const desired = lrpNamed(state, lrp);
    return (desired && olderImageProblem(state, volume, desired)) ?? [];
  });

/**
 * Whether an instance is waiting only for data held by an unknown container with the same index.
 * @param definition the unknown container's definition
 */
export function waitsForStray(
  state: ClusterState,
  actual: ActualLrp,
  definition: string | undefined,
  now: Millis,
): boolean {
  const lrp = lrpOf(state, actual);
  if (actual.state !== 'CLAIMED' || lrp === undefined || missedStart(state, lrp, now)) return false;

  const volumes = volumesOf(lrp, actual).flatMap((use) =>
    use.mount.readOnly === true ? [] : (volumeOf(state, use) ?? []),
  );
  if (volumes.some((volume) => olderImageProblem(state, volume, lrp))) return false;

  const isSame = definition === definitionOf(lrp);
  if (writtenOnCell(lrp, actual) && (isSame || isChosenAnew(state, lrp))) return true;
  if (volumes.length > 0 && isCreatedAnew(state, lrp)) return true;

  // Without an entry, the images have not been compared yet.
  const isCompared = (volume: Volume) =>
    laterWritersOf(state, volume).some((writer) => writer.lrp === lrp.guid);
  return volumes.some((volume) => isSame || isCompared(volume));
}

const isCreatedAnew = ({ restored }: ClusterState, { createdAt }: DesiredLrp): boolean =>
  createdAt > (restored?.value.at ?? 0);

/**
 * Whether a user has created, updated or restarted the LRP since the restore. A secret change is not a choice of image.
 */
function isChosenAnew(state: ClusterState, lrp: DesiredLrp): boolean {
  const restoredAt = state.restored?.value.at ?? 0;
  if (isCreatedAnew(state, lrp)) return true;
  const { at = 0, change } = activeRollout(state, lrp.guid) ?? {};
  if (change === undefined) return at > restoredAt;
  const before = lrpAt(state, lrp, change.from) ?? lrp;
  const fields = changedFields(withoutVersions(before), withoutVersions(lrp));
  return change.pause === undefined && fields.length > 0;
}
