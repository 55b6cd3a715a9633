/**
 * A restored store may not know the last update of a service, but the data of its volume has seen it. The home's disk
 * says which image wrote last, and the image that the store knew then stays off that data. All of it is pure.
 */
import type { DiskWriter } from '../../api/volumes/volume-protocol.ts';
import type { VolumeProblem } from '../../api/volumes/volume-routes.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { definitionOf } from '../../model/desired-lrp.ts';
import type { Millis, ProcessGuid } from '../../model/ids.ts';
import { imageToRun } from '../../model/image-name.ts';
import type { Volume } from '../../model/volume.ts';
import { volumesOf, volumeText } from '../../model/volume-use.ts';
import { historyOf, lrpAt, lrpOf } from '../../store/core/definitions.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import { writerOf } from './core/volume-snapshots.ts';

type LaterWriter = NonNullable<Volume['laterWriters']>[number];

const lrpNamed = ({ desired }: ClusterState, guid: string) => desired.get(guid as ProcessGuid)?.value;

/** An entry ends when somebody removes its LRP, or restores other data into the volume. */
const laterWritersOf = (state: ClusterState, { laterWriters = [], restored }: Volume): LaterWriter[] =>
  laterWriters.filter(
    ({ lrp, lrpEpoch, at }) => lrpNamed(state, lrp)?.epoch === lrpEpoch && at > (restored?.at ?? 0),
  );

/** The volume with the writers that the restored store has not seen. The same object: there is nothing new. */
export function withLaterWriters(
  state: ClusterState,
  volume: Volume,
  onDisk: readonly DiskWriter[],
  now: Millis,
): Volume {
  const restoredAt = state.restored?.value.at;
  if (restoredAt === undefined) return volume;
  const known = laterWritersOf(state, volume);
  const found = onDisk.flatMap((writer): LaterWriter[] => {
    const { lrp, image } = writer;
    const desired = lrpNamed(state, lrp);
    if (writer.restoredAt === restoredAt || desired === undefined || desired.createdAt > restoredAt)
      return [];
    if (writerOf(volume, writer)?.definition === writer.definition) return [];
    if (known.some((one) => one.lrp === lrp && one.image === image)) return [];
    const stored = writerOf(volume, { lrp, lrpEpoch: desired.epoch });
    const history = historyOf(state, desired).filter(({ at }) => at <= restoredAt);
    const wanted = history.find(({ number }) => number === desired.generation) ?? history[0];
    const images = [stored && lrpAt(state, desired, stored.definition), wanted].flatMap((one) =>
      one === undefined ? [] : imageToRun(one),
    );
    const older = [...new Set(images)].filter((one) => one !== image);
    return [{ lrp, lrpEpoch: desired.epoch, image, older, at: now }];
  });
  if (found.length === 0) return volume;
  const others = known.filter(({ lrp }) => !found.some((one) => one.lrp === lrp));
  return { ...volume, laterWriters: [...others, ...found] };
}

/**
 * Why this image must not write to the volume. Undefined: it may.
 * @param guid its LRP. Undefined: it is a task, which may be like any LRP
 */
export function olderImageProblem(
  state: ClusterState,
  volume: Volume,
  image: string,
  guid?: string,
): VolumeProblem | undefined {
  const later = laterWritersOf(state, volume).find(
    ({ lrp, older }) => (guid ?? lrp) === lrp && older.includes(image),
  );
  if (later === undefined) return undefined;
  const { lrp } = later;
  // An image that is named by its digest gets no more updates.
  const name = later.image.replace(/(:[\w.-]+)@sha256:\w+$/, '$1');
  return {
    severity: 'error',
    text: `the store was restored, but ${lrp} has written to it with ${name} since that backup. So its earlier image does not start on this data`,
    hint: `repeat the update: skep update ${lrp} --image ${name}. Or return to older data: skep volume restore ${volumeText(volume)}`,
  };
}

export const laterWriterProblems = (state: ClusterState, volume: Volume): VolumeProblem[] =>
  laterWritersOf(state, volume).flatMap(({ lrp }) => {
    const desired = lrpNamed(state, lrp);
    return (desired && olderImageProblem(state, volume, imageToRun(desired), lrp)) ?? [];
  });

/**
 * Whether an instance waits only for the volumes that the unknown container of its index holds.
 * @param definition that of the container
 */
export function waitsForStray(
  state: ClusterState,
  actual: ActualLrp,
  definition: string | undefined,
): boolean {
  const lrp = lrpOf(state, actual);
  if (actual.state !== 'CLAIMED' || lrp === undefined) return false;
  const volumes = volumesOf(lrp, actual).flatMap((use) =>
    use.mount.readOnly === true ? [] : (volumeOf(state, use) ?? []),
  );
  if (volumes.some((volume) => olderImageProblem(state, volume, imageToRun(lrp), lrp.guid))) return false;
  // Without an entry, nobody has compared the images yet.
  const isCompared = (volume: Volume) => laterWritersOf(state, volume).some((one) => one.lrp === lrp.guid);
  return volumes.some((volume) => definition === definitionOf(lrp) || isCompared(volume));
}
