/** Answers what cells ask and report about volumes. A cell changes only what lies on its own disk. */

import type { CellRequestParams, CellRequestResult } from '../../api/cells/cell-protocol.ts';
import { hasDrifted } from '../../api/volumes/volume-protocol.ts';
import type { VolumeProblem } from '../../api/volumes/volume-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { defaults } from '../../model/defaults.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { CellId } from '../../model/ids.ts';
import type { DataSet, Volume } from '../../model/volume.ts';
import { isSameVolume, type VolumeId, volumesOf, volumeText } from '../../model/volume-use.ts';
import type { Put } from '../../store/bbs.ts';
import { lrpOf } from '../../store/core/definitions.ts';
import { discardKey, volumeKey } from '../../store/core/keys.ts';
import { activeRollout } from '../../store/core/rollouts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import {
  type CellContext,
  corruptRefusal,
  type Decision,
  type Slot,
  settleReport,
  slotOf,
} from '../cell-report.ts';
import { put } from '../write.ts';
import { snapshotDue, type Writing, withSnapshot, withWriter, writerFacts } from './core/volume-snapshots.ts';
import { earlierData, foundSets } from './found.ts';
import { knownText, waysOn } from './known-text.ts';
import { laterStateProblem } from './later-state.ts';
import { olderImageProblem, olderTaskProblem, withLaterWriters } from './later-writers.ts';

type Asked = CellRequestParams<'openVolume'>;
type Answer = CellRequestResult<'openVolume'>;

const notNow = (message: string): SkepError => new SkepError('ResourceConflict', message);

/** Throws `ResourceConflict` while the container must wait, and `InvalidStateTransition` when it must never start. */
export async function openVolume(context: CellContext, asked: Asked): Promise<Answer> {
  const { replica, cellId, clock } = context;
  const { writers, volumeId, data } = asked;
  // A refusal writes nothing, so this comes first.
  if (replica.state.restored !== undefined && writers !== undefined)
    await settle(context, asked, false, (volume) => {
      const isOwn = volume?.id === volumeId && volume.home === cellId && volume.data === data;
      return { next: isOwn ? withLaterWriters(replica.state, volume, writers, clock.now()) : volume };
    });
  let answer: Answer = {};
  await settle(context, asked, false, (volume) => {
    const opened = open(context, volume, asked);
    answer = opened.answer;
    return opened;
  });
  return answer;
}

function open(context: CellContext, volume: Volume | undefined, asked: Asked): Change & { answer: Answer } {
  const { cellId, clock } = context;
  const { state } = context.replica;
  const text = volumeText(asked);
  const isAsTold =
    volume?.id === asked.volumeId && volume.epoch === asked.epoch && volume.data === asked.data;
  if (!isAsTold || volume.home !== cellId)
    throw notNow(`cell ${cellId} is not the home of volume ${text} in epoch ${asked.epoch}`);
  if (volume.hold !== undefined) throw notNow(`volume ${text} is held: ${volume.hold.text}`);
  const data = earlierData(foundSets(state, volume), volume);
  if (data !== undefined)
    throw notNow(`${knownText({ wanted: volume, data })}; ${waysOn({ wanted: volume, data })}`);
  waitFor(volume, laterStateProblem(state, volume));
  const writing = writingOf(state, cellId, asked, volume);
  if (asked.isInUse === true) return { next: volume, answer: {} };
  const { isNew, startsEmpty: _chosen, ...made } = volume;
  if (isNew === true && asked.isMade !== true) return { next: volume, answer: { first: 'make' } };
  const before = writing && snapshotDue(volume, writing);
  if (before !== undefined && asked.snapshot === undefined)
    return { next: volume, answer: { first: 'snapshot', isUpdate: before.update !== undefined } };
  let next: Volume = isNew === true ? made : volume;
  let dropped: DataSet[] = [];
  if (typeof asked.snapshot === 'object') {
    const { id, at } = asked.snapshot;
    const set = {
      id,
      kind: 'snapshot',
      cellId,
      epoch: volume.epoch,
      at: Math.min(at, clock.now()),
      before,
    } as const;
    const isKnown = id === volume.data || volume.sets.some((one) => one.id === id);
    if (!isKnown && before === undefined) dropped = [set];
    // A young volume may have been measured only while it was empty. The cell measures a set without a size.
    else if (!isKnown)
      ({ volume: next, dropped } = withSnapshot(next, { ...set, bytes: volume.bytes || undefined }));
  }
  if (writing !== undefined)
    next = withWriter(next, writing, ({ lrp, lrpEpoch }) => lrpNamed(state, lrp)?.epoch === lrpEpoch);
  const puts = dropped.map(({ id, cellId: where }) =>
    put(discardKey(where, id), {
      v: 1,
      id,
      cellId: where,
      volumeId: volume.id,
      isCopy: true,
      at: clock.now(),
    }),
  );
  return { next, puts, answer: {} };
}

const lrpNamed = (state: ClusterState, guid: string): DesiredLrp | undefined =>
  state.desired.get(guid as DesiredLrp['guid'])?.value;

/** Undefined: it only reads, or it is a task that belongs to no update. */
function writingOf(state: ClusterState, cellId: CellId, asked: Asked, volume: Volume): Writing | undefined {
  const { user } = asked;
  const writes = (uses: ReturnType<typeof volumesOf>): boolean =>
    uses.some((use) => isSameVolume(use, asked) && use.mount.readOnly !== true);
  if (user.kind === 'task') {
    const task = state.tasks.get(user.guid)?.value;
    if (task?.cellId !== cellId) throw notNow(`task ${user.guid} is not assigned to cell ${cellId}`);
    if (writes(volumesOf(task))) waitFor(volume, olderTaskProblem(state, volume, task.image));
    const rollout = [...state.rollouts.values()]
      .map(({ value }) => value)
      .find(({ change, ended }) => ended === undefined && change?.before?.task === user.guid);
    const lrp = rollout && lrpNamed(state, rollout.guid);
    if (rollout?.change === undefined || lrp === undefined || !writes(volumesOf(task))) return undefined;
    return { ...writerFacts(lrp), definition: rollout.change.to, isTask: true, rollout };
  }
  const slots = state.actual.get(user.guid)?.get(user.index);
  const actual = [slots?.ordinary, slots?.suspect, slots?.evacuating]
    .map((record) => record?.value)
    .find((one) => one?.instanceGuid === user.instanceGuid && one.cellId === cellId);
  const lrp = actual && lrpOf(state, actual);
  if (actual === undefined || lrp === undefined)
    throw notNow(`the instance is not assigned to cell ${cellId}`);
  if (lrp.generation !== lrpNamed(state, lrp.guid)?.generation) refuseAfterReturn(state, lrp);
  const rollout = activeRollout(state, lrp.guid);
  const writing = { ...writerFacts(lrp), definition: lrp.generation, isTask: false, rollout };
  if (!writes(volumesOf(lrp, actual))) return undefined;
  waitFor(volume, olderImageProblem(state, volume, lrp));
  return writing;
}

function waitFor(volume: Volume, problem: VolumeProblem | undefined): void {
  if (problem !== undefined) throw notNow(`volume ${volumeText(volume)}: ${problem.text}; ${problem.hint}`);
}

/** A claim may have been made just before an undo. Its definition must not meet the data that has returned. */
function refuseAfterReturn(state: ClusterState, { guid, generation }: DesiredLrp): void {
  const change = activeRollout(state, guid)?.change;
  if (change !== undefined && change.back === undefined) return;
  throw new SkepError('InvalidStateTransition', `${guid} is no longer to run definition ${generation}`);
}

export async function reportVolumes(
  context: CellContext,
  { sizes, deleted }: CellRequestParams<'reportVolumes'>,
): Promise<Record<string, never>> {
  const { cellId, commits } = context;
  for (const { id, bytes, ...names } of sizes) {
    await settle(context, names, true, (volume) => {
      if (volume?.id !== names.volumeId) return { next: volume };
      if (volume.home === cellId && volume.data === id)
        return { next: hasDrifted(volume.bytes, bytes) ? { ...volume, bytes } : volume };
      const set = volume.sets.find(
        (one) => one.id === id && one.cellId === cellId && one.bytes === undefined,
      );
      return {
        next: set
          ? { ...volume, sets: volume.sets.with(volume.sets.indexOf(set), { ...set, bytes }) }
          : volume,
      };
    });
  }
  if (deleted.length > 0)
    await commits.commit({
      compare: [],
      puts: [],
      deletes: [...new Set(deleted)].map((id) => discardKey(cellId, id)),
    });
  return {};
}

interface Change {
  /** The same object: the record stays. */
  readonly next: Volume | undefined;
  readonly puts?: readonly Put[];
}

/** @param trustsCache false: a majority confirms the answer, and this server's copy is as new as that answer */
function settle(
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
