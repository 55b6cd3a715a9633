/** Decides when to snapshot a volume: before a different definition of an LRP first writes to it. */
import type { DesiredLrp } from '../../../model/desired-lrp.ts';
import type { Rollout } from '../../../model/rollout.ts';
import type { DataSet, Volume } from '../../../model/volume.ts';

/** Older snapshots are deleted, because each one retains all blocks overwritten since it was taken. */
export const snapshotsKept = 3;

type Writer = NonNullable<Volume['writers']>[number];

/** An instance or pre-update command that is about to write. */
export interface Writing {
  readonly lrp: string;
  readonly lrpEpoch: string;
  readonly definition: number;
  readonly isTask: boolean;
  /** The LRP's `noSnapshotFor`: the definition whose update opted out of a snapshot. */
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

/** Whether this is an old instance restarting during an update, which is not a change of writer. */
const lagsBehind = ({ rollout, definition }: Writing): boolean =>
  rollout?.change !== undefined && rollout.change.back === undefined && definition !== rollout.change.to;

/**
 * Returns the change that requires a snapshot before this write, if any. Each update gets one snapshot unless the user
 * opts out. Rollbacks get none.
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
 * Records the current writer. Returns the same object if it is already recorded.
 * @param exists whether a writer's LRP still exists. Other writers are dropped
 */
export function withWriter(volume: Volume, writing: Writing, exists: (writer: Writer) => boolean): Volume {
  const last = writerOf(volume, writing);
  const { lrp, lrpEpoch, isTask, rollout } = writing;
  if (last === undefined ? isTask : lagsBehind(writing)) return volume;

  // The old instances keep running after the pre-update command, so the data still belongs to their definition.
  const definition = isTask && last !== undefined ? last.definition : writing.definition;
  const isOfUpdate = rollout?.change?.to === writing.definition;
  const update = isOfUpdate ? rollout.id : last?.update;
  if (last?.definition === definition && last.update === update) return volume;

  const others = (volume.writers ?? []).filter((writer) => writer !== last && exists(writer));
  return { ...volume, writers: [...others, { lrp, lrpEpoch, definition, update }] };
}

/** Adds a snapshot to the volume, and returns the snapshots that retention drops as a result. */
export function withSnapshot(volume: Volume, snapshot: DataSet): { volume: Volume; dropped: DataSet[] } {
  const sets = [...volume.sets, snapshot];
  // These jobs may be about to activate the oldest snapshot.
  const isChoosing = volume.job?.kind === 'switch' || volume.job?.kind === 'undo';
  const dropped = isChoosing ? [] : sets.filter(({ kind }) => kind === 'snapshot').slice(0, -snapshotsKept);
  return { volume: { ...volume, sets: sets.filter((set) => !dropped.includes(set)) }, dropped };
}
