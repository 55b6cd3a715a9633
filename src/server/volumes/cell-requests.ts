/** Handles volume requests and reports from cells. A cell may only change what is on its own disk. */

import type { CellRequestParams, CellRequestResult } from '../../api/cells/cell-protocol.ts';
import { withCheck } from '../../api/volumes/copy-checks.ts';
import { type DiskWriter, hasDrifted } from '../../api/volumes/volume-protocol.ts';
import type { VolumeProblem } from '../../api/volumes/volume-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { defaults } from '../../model/defaults.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { CellId } from '../../model/ids.ts';
import { type DataSet, movedToPool, type Volume } from '../../model/volume.ts';
import { isPoolBelow } from '../../model/volume-disk.ts';
import {
  isSameVolume,
  type VolumeId,
  type VolumeUse,
  volumesOf,
  volumeText,
} from '../../model/volume-use.ts';
import type { Put } from '../../store/bbs.ts';
import { lrpOf } from '../../store/core/definitions.ts';
import { discardKey, volumeKey } from '../../store/core/keys.ts';
import { activeRollout } from '../../store/core/rollouts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { setName } from '../../wording/volumes/volume-text.ts';
import {
  type CellContext,
  corruptRefusal,
  type Decision,
  eventPuts,
  type Slot,
  settleReport,
  slotOf,
} from '../cell-report.ts';
import {
  snapshotDue,
  type Writing,
  withSnapshot,
  withWriter,
  writerFacts,
} from '../mounts/core/volume-snapshots.ts';
import { earlierData, foundSets } from '../mounts/found.ts';
import { knownText, waysOn } from '../mounts/known-text.ts';
import { put } from '../write.ts';
import { withHostname, writtenVolumes } from './core/hostnames.ts';
import { laterStateProblem } from './later-state.ts';
import { olderImageProblem, olderTaskProblem, withLaterWriters } from './later-writers.ts';
import { composeOwnedText, isComposeOwned, mayDetach, outdatedBy } from './ownership.ts';
import { planPoints } from './points/plans.ts';
import { mayPrune, oldestSnapshotOn } from './pools.ts';

type Asked = CellRequestParams<'openVolume'>;
type User<Kind> = Extract<Asked['user'], { kind: Kind }>;
type Answer = CellRequestResult<'openVolume'>;

const notNow = (message: string): SkepError => new SkepError('ResourceConflict', message);

/**
 * Decides whether a container may start on a volume, and what its cell must do first. Throws `ResourceConflict` while
 * the container must wait, and `InvalidStateTransition` when it must never start.
 */
export async function openVolume(context: CellContext, asked: Asked): Promise<Answer> {
  // Record these first, because a rejected request writes nothing.
  if (context.replica.state.restored !== undefined && asked.writers !== undefined)
    await recordLaterWriters(context, asked, asked.writers);

  let answer: Answer = {};
  await settleVolume(context, asked, false, (volume) => {
    const opened = decideOpening(context, volume, asked);
    answer = opened.answer;
    return opened;
  });
  return answer;
}

/** Records writers that appear on the home cell's disk but not in the restored store. */
function recordLaterWriters(
  context: CellContext,
  asked: Asked,
  writers: readonly DiskWriter[],
): Promise<void> {
  const { replica, cellId, clock } = context;
  return settleVolume(context, asked, false, (volume) => {
    const isOwn = volume?.id === asked.volumeId && volume.home === cellId && volume.data === asked.data;
    return { next: isOwn ? withLaterWriters(replica.state, volume, writers, clock.now()) : volume };
  });
}

/** Returns the response for the cell, and the record updated with this start's snapshot and writer. */
function decideOpening(
  context: CellContext,
  stored: Volume | undefined,
  asked: Asked,
): Change & { answer: Answer } {
  const { cellId, clock } = context;
  const { state } = context.replica;
  const volume = requireHome(stored, asked, cellId);
  refuseWhileBlocked(state, volume);
  const writing = admitUser(state, cellId, asked, volume);
  if (asked.isInUse === true) return { next: volume, answer: {} };

  // The cell performs the requested step, then repeats the request.
  if (volume.isNew === true && asked.isMade !== true) return { next: volume, answer: { first: 'make' } };
  const before = writing && snapshotDue(volume, writing);
  if (before !== undefined && asked.snapshot === undefined)
    return { next: volume, answer: { first: 'snapshot', isUpdate: before.update !== undefined } };

  const { volume: opened, dropped } = recordSnapshot(context, markAsMade(volume), asked, before);
  const next =
    writing === undefined
      ? opened
      : withWriter(opened, writing, ({ lrp, lrpEpoch }) => lrpNamed(state, lrp)?.epoch === lrpEpoch);
  return { next, puts: dropped.map((set) => discardCopy(volume, set, clock.now())), answer: {} };
}

/** Returns the record. Throws unless the cell is the volume's home and agrees on the epoch and active copy. */
function requireHome(volume: Volume | undefined, asked: Asked, cellId: CellId): Volume {
  const isAsAsked =
    volume?.id === asked.volumeId && volume.epoch === asked.epoch && volume.data === asked.data;
  if (isAsAsked && volume.home === cellId) return volume;
  throw notNow(`volume ${volumeText(asked)} is not assigned to host ${cellId} in epoch ${asked.epoch}`);
}

/**
 * Throws while the volume is held, or while an operator must resolve a conflict between the record and data on disk.
 */
function refuseWhileBlocked(state: ClusterState, volume: Volume): void {
  if (volume.hold !== undefined) throw notNow(`volume ${volumeText(volume)} is locked: ${volume.hold.text}`);
  if (isComposeOwned(state, volume)) throw notNow(composeOwnedText(volume));

  const data = earlierData(foundSets(state, volume), volume);
  if (data !== undefined)
    throw notNow(`${knownText({ wanted: volume, data })}; ${waysOn({ wanted: volume, data })}`);

  refuseOnProblem(volume, laterStateProblem(state, volume));
}

function markAsMade(volume: Volume): Volume {
  const { isNew, startsEmpty: _chosen, ...made } = volume;
  return isNew === true ? made : volume;
}

/**
 * Adds the cell's snapshot to the record. `dropped` lists the sets that cells should delete.
 * @param before the change that the snapshot precedes. If undefined, the snapshot is no longer needed and is dropped
 */
function recordSnapshot(
  { cellId, clock }: CellContext,
  volume: Volume,
  { snapshot }: Asked,
  before: DataSet['before'],
): { volume: Volume; dropped: DataSet[] } {
  if (typeof snapshot !== 'object') return { volume, dropped: [] };
  const { id } = snapshot;
  if (id === volume.data || volume.sets.some((set) => set.id === id)) return { volume, dropped: [] };

  const at = Math.min(snapshot.at, clock.now());
  const set = { id, kind: 'snapshot', cellId, epoch: volume.epoch, at, before } as const;
  if (before === undefined) return { volume, dropped: [set] };

  // A new volume may have been measured only while empty. Omitting the size makes the cell measure the set.
  return withSnapshot(volume, { ...set, bytes: volume.bytes || undefined });
}

/** Instructs a cell to delete a set that was never the active copy. */
const discardCopy = (volume: Volume, { id, cellId }: DataSet, at: number): Put =>
  put(discardKey(cellId, id), { v: 1, id, cellId, volumeId: volume.id, isCopy: true, at });

const lrpNamed = (state: ClusterState, guid: string): DesiredLrp | undefined =>
  state.desired.get(guid as DesiredLrp['guid'])?.value;

/**
 * Throws unless the instance or task may use the volume on this cell. Returns the writing definition, or undefined for
 * read-only use and for tasks that are not part of an update.
 */
function admitUser(
  state: ClusterState,
  cellId: CellId,
  { user }: Asked,
  volume: Volume,
): Writing | undefined {
  return user.kind === 'task'
    ? admitTask(state, cellId, user, volume)
    : admitInstance(state, cellId, user, volume);
}

function admitTask(
  state: ClusterState,
  cellId: CellId,
  user: User<'task'>,
  volume: Volume,
): Writing | undefined {
  const task = state.tasks.get(user.guid)?.value;
  if (task?.cellId !== cellId) throw notNow(`task ${user.guid} is not assigned to host ${cellId}`);
  if (!writesTo(volumesOf(task), volume)) return undefined;
  refuseOnProblem(volume, olderTaskProblem(state, volume, task.image));

  // A pre-update command writes on behalf of the new definition.
  const rollout = [...state.rollouts.values()]
    .map(({ value }) => value)
    .find(({ change, ended }) => ended === undefined && change?.before?.task === user.guid);
  const lrp = rollout && lrpNamed(state, rollout.guid);
  if (rollout?.change === undefined || lrp === undefined) return undefined;
  return { ...writerFacts(lrp), definition: rollout.change.to, isTask: true, rollout };
}

function admitInstance(
  state: ClusterState,
  cellId: CellId,
  user: User<'lrp'>,
  volume: Volume,
): Writing | undefined {
  const slots = state.actual.get(user.guid)?.get(user.index);
  const actual = [slots?.ordinary, slots?.suspect, slots?.evacuating]
    .map((record) => record?.value)
    .find((record) => record?.instanceGuid === user.instanceGuid && record.cellId === cellId);
  const lrp = actual && lrpOf(state, actual);
  if (actual === undefined || lrp === undefined)
    throw notNow(`the instance is not assigned to host ${cellId}`);
  if (lrp.generation !== lrpNamed(state, lrp.guid)?.generation) refuseOldDefinition(state, lrp);

  if (!writesTo(volumesOf(lrp, actual), volume)) return undefined;
  refuseOnProblem(volume, olderImageProblem(state, volume, lrp));
  const rollout = activeRollout(state, lrp.guid);
  return { ...writerFacts(lrp), definition: lrp.generation, isTask: false, rollout };
}

const writesTo = (uses: readonly VolumeUse[], volume: VolumeId): boolean =>
  uses.some((use) => isSameVolume(use, volume) && use.mount.readOnly !== true);

function refuseOnProblem(volume: Volume, problem: VolumeProblem | undefined): void {
  if (problem !== undefined) throw notNow(`volume ${volumeText(volume)}: ${problem.text}; ${problem.hint}`);
}

/**
 * Rejects an outdated definition unless an update is still rolling forward. A claim made just before an undo must not
 * run its definition against the rolled-back data.
 */
function refuseOldDefinition(state: ClusterState, { guid, generation }: DesiredLrp): void {
  const change = activeRollout(state, guid)?.change;
  if (change !== undefined && change.back === undefined) return;
  throw new SkepError('InvalidStateTransition', `version ${generation} of ${guid} is no longer current`);
}

/** Records a running instance's hostname with the volumes that it writes to. */
export async function recordHostname(
  context: CellContext,
  { guid, index, instanceGuid, hostname }: CellRequestParams<'started'>,
): Promise<void> {
  if (hostname === undefined) return;
  const { state } = context.replica;
  const actual = state.actual.get(guid)?.get(index)?.ordinary?.value;
  if (actual?.instanceGuid !== instanceGuid || actual.cellId !== context.cellId) return;
  const lrp = lrpOf(state, actual);
  if (lrp === undefined) return;

  for (const seen of writtenVolumes(state, lrp, actual)) {
    await settleVolume(context, seen, true, (volume) => ({
      next: volume?.data === seen.data ? withHostname(volume, lrp, index, hostname) : volume,
    }));
  }
}

/** Stores the sizes that a cell has measured, and removes the deletion requests that it has processed. */
export async function reportVolumes(
  context: CellContext,
  {
    sizes,
    deleted,
    checked,
    pooled,
    detaching,
    restarted = [],
    needsSpace,
    points,
  }: CellRequestParams<'reportVolumes'>,
): Promise<CellRequestResult<'reportVolumes'>> {
  if (points !== undefined) return { points: await planPoints(context, points.volumeIds) };

  const { cellId, commits } = context;
  for (const { id, bytes, ...names } of sizes) {
    await settleVolume(context, names, true, (volume) => ({
      next: volume?.id === names.volumeId ? withSize(volume, { id, cellId }, bytes) : volume,
    }));
  }

  if (checked !== undefined)
    await settleVolume(context, checked, true, (volume) => {
      const isCurrent = volume?.id === checked.volumeId && volume.epoch === checked.epoch;
      return { next: isCurrent ? withCheck(volume, { id: checked.id, cellId }, checked) : volume };
    });

  if (pooled !== undefined)
    await settleVolume(context, pooled, true, (volume) => {
      if (volume?.adopted?.set !== pooled.id || volume.adopted.cellId !== cellId) return { next: volume };
      return { next: { ...volume, adopted: { ...volume.adopted, set: movedToPool } } };
    });

  for (const { project, service } of restarted)
    for (const id of outdatedBy(context.replica.state, cellId, project, service))
      await settleVolume(context, id, true, (volume) => ({
        next: volume?.id === id.id && !volume.owner ? { ...volume, owner: 'both' } : volume,
      }));

  if (deleted.length > 0)
    await commits.commit({
      compare: [],
      puts: [],
      deletes: [...new Set(deleted)].map((id) => discardKey(cellId, id)),
    });

  if (needsSpace === true) await pruneOldestSnapshot(context);
  return detaching ? { mayDetach: await allowDetaching(context, detaching) } : {};
}

/** Records the permission first, because it keeps the cluster from rolling back to a release that cannot find the data. */
async function allowDetaching(
  context: CellContext,
  asked: NonNullable<CellRequestParams<'reportVolumes'>['detaching']>,
): Promise<boolean> {
  let isAllowed = false;
  await settleVolume(context, asked, false, (volume) => {
    isAllowed = false;
    if (volume?.adopted?.set !== asked.id || volume.adopted.cellId !== context.cellId)
      return { next: volume };
    isAllowed = mayDetach(context.replica.state, volume, asked);
    const { adopted } = volume;
    return {
      next:
        isAllowed && !adopted.isExclusive
          ? { ...volume, adopted: { ...adopted, isExclusive: true } }
          : volume,
    };
  });
  return isAllowed;
}

async function pruneOldestSnapshot(context: CellContext): Promise<void> {
  const { replica, cellId, clock } = context;
  const isNeeded = isPoolBelow(replica.state.cells.get(cellId)?.value.volumeDisk, 'deleteSnapshots');
  const oldest = isNeeded ? oldestSnapshotOn(replica.state, cellId) : undefined;
  if (oldest === undefined) return;

  await settleVolume(context, oldest.volume, false, (volume) => {
    const set = volume?.sets.find(({ id, kind }) => id === oldest.set.id && kind === 'snapshot');
    if (volume === undefined || set === undefined || !mayPrune(replica.state, volume))
      return { next: volume };

    const at = clock.now();
    const message = `deleted snapshot ${setName(volume, set)}, because the storage pool on ${cellId} is nearly full`;
    return {
      next: { ...volume, sets: volume.sets.filter((other) => other !== set), pruned: { cellId, at } },
      puts: [
        discardCopy(volume, set, at),
        ...eventPuts(context, { type: 'volume.changed', subject: volumeText(volume), message }),
      ],
    };
  });
}

/** Updates the size of one set. The active copy is updated on significant changes; other sets are sized only once. */
function withSize(volume: Volume, { id, cellId }: Pick<DataSet, 'id' | 'cellId'>, bytes: number): Volume {
  if (volume.home === cellId && volume.data === id)
    return hasDrifted(volume.bytes, bytes) ? { ...volume, bytes } : volume;

  const set = volume.sets.find((set) => set.id === id && set.cellId === cellId && set.bytes === undefined);
  if (set === undefined) return volume;
  return { ...volume, sets: volume.sets.with(volume.sets.indexOf(set), { ...set, bytes }) };
}

interface Change {
  /** Return the same object to leave the record unchanged. */
  readonly next: Volume | undefined;
  readonly puts?: readonly Put[];
}

/**
 * Applies a change to a volume's record. `change` throws to reject the request.
 * @param trustsCache if false, uses a quorum read and waits for this server's replica to catch up with it
 */
export function settleVolume(
  context: CellContext,
  id: VolumeId,
  trustsCache: boolean,
  change: (volume: Volume | undefined) => Change,
): Promise<void> {
  const { replica, bbs, signal } = context;
  const key = volumeKey(id);
  const subject = `volume ${volumeText(id)}`;
  const decide = (slot: Slot<Volume>): Decision => {
    if (slot === 'corrupt') return corruptRefusal(subject);
    try {
      const { next, puts = [] } = change(slot?.value);
      if (slot === undefined || next === undefined || (next === slot.value && puts.length === 0))
        return { kind: 'nothing' };
      return {
        kind: 'write',
        mutation: { compare: [{ key, revision: slot.revision }], puts: [put(key, next), ...puts] },
      };
    } catch (error) {
      if (error instanceof SkepError) return { kind: 'refuse', error };
      throw error;
    }
  };

  return settleReport<Slot<Volume> | 'unread'>(context, {
    subject,
    cached: () => (trustsCache ? replica.state.volumes.all.get(key) : 'unread'),
    async fresh() {
      const { records } = await bbs.read([key], { signal });
      if (!trustsCache)
        await replica.waitFor(records[0]?.revision ?? 0, defaults.cellRequestDeadlineMs, signal);
      return slotOf('volume', records[0]);
    },
    decide: (slot) => (slot === 'unread' ? { kind: 'nothing' } : decide(slot)),
    trustsCache,
  });
}
