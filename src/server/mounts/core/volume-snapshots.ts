/** When a volume gets a snapshot: before another definition of an LRP writes to it for the first time. */
import type { DesiredLrp } from '../../../model/desired-lrp.ts';
import type { Rollout } from '../../../model/rollout.ts';
import type { DataSet, Volume } from '../../../model/volume.ts';

/** More are deleted, the oldest first. A snapshot holds all blocks that were overwritten since. */
export const snapshotsKept = 3;

type Writer = NonNullable<Volume['writers']>[number];

/** An instance, or the command before an update, that is about to write. */
export interface Writing {
  readonly lrp: string;
  readonly lrpEpoch: string;
  readonly definition: number;
  readonly isTask: boolean;
  /** `noSnapshotFor` of the LRP: the definition whose update was told to keep no snapshot. */
  readonly noSnapshotFor: number | undefined;
  /** The update in progress. */
  readonly rollout: Pick<Rollout, 'id' | 'change'> | undefined;
}

export const writerFacts = ({ guid, epoch, noSnapshotFor }: DesiredLrp) => ({
  lrp: guid,
  lrpEpoch: epoch,
  noSnapshotFor,
});

export const writerOf = (
  { writers = [] }: Volume,
  of: Pick<Writer, 'lrp' | 'lrpEpoch'>,
): Writer | undefined => writers.find(({ lrp, lrpEpoch }) => lrp === of.lrp && lrpEpoch === of.lrpEpoch);

/** Whether it is an old instance that restarts in the middle of an update. That changes nothing. */
const lagsBehind = ({ rollout, definition }: Writing): boolean =>
  rollout?.change !== undefined && rollout.change.back === undefined && definition !== rollout.change.to;

/**
 * Decides whether a snapshot is due before this write, and returns what it would be for. One update gets one, unless
 * the user has waived it. Its rollback gets none.
 */
export function snapshotDue(volume: Volume, writing: Writing): DataSet['before'] {
  const last = writerOf(volume, writing);
  const { lrp, lrpEpoch, definition, rollout } = writing;
  if (last === undefined || last.definition === definition || lagsBehind(writing)) return undefined;
  if (writing.noSnapshotFor === definition) return undefined;

  const before = { lrp, lrpEpoch, from: last.definition, to: definition };
  if (rollout?.change === undefined) return before;
  return rollout.change.back !== undefined || last.update === rollout.id
    ? undefined
    : { ...before, update: rollout.id };
}

/**
 * Notes who writes now. Returns the same object when that is known.
 *
 * @param exists whether an LRP is still there. The others are forgotten
 */
export function withWriter(volume: Volume, writing: Writing, exists: (writer: Writer) => boolean): Volume {
  const last = writerOf(volume, writing);
  const { lrp, lrpEpoch, isTask, rollout } = writing;
  if (last === undefined ? isTask : lagsBehind(writing)) return volume;

  // After the command the old instances keep running, so the data is still theirs.
  const definition = isTask && last !== undefined ? last.definition : writing.definition;
  const isOfUpdate = rollout?.change?.to === writing.definition;
  const update = isOfUpdate ? rollout.id : last?.update;
  if (last?.definition === definition && last.update === update) return volume;

  const others = (volume.writers ?? []).filter((writer) => writer !== last && exists(writer));
  return { ...volume, writers: [...others, { lrp, lrpEpoch, definition, update }] };
}

/** The volume with one more snapshot, and the snapshots that it gives up for that. */
export function withSnapshot(volume: Volume, snapshot: DataSet): { volume: Volume; dropped: DataSet[] } {
  const sets = [...volume.sets, snapshot];
  // Such a job may be about to make the oldest one count.
  const isChoosing = volume.job?.kind === 'switch' || volume.job?.kind === 'undo';
  const dropped = isChoosing ? [] : sets.filter(({ kind }) => kind === 'snapshot').slice(0, -snapshotsKept);
  return { volume: { ...volume, sets: sets.filter((set) => !dropped.includes(set)) }, dropped };
}
