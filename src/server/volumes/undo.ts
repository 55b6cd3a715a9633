/**
 * Activates a complete data set: locks the volumes, waits for their containers to stop, and switches. A data rollback
 * changes the LRP's definition in the same transaction, so no version ever runs on another's data.
 */

import { SkepError } from '../../base/core/errors.ts';
import { definedBy } from '../../model/definition.ts';
import { type DesiredLrp, redefineLrp, withSnapshotWaiver } from '../../model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { haltOf, type Rollout } from '../../model/rollout.ts';
import { type DataSet, gapsAfter, switchData, type Volume } from '../../model/volume.ts';
import type { JobOf } from '../../model/volume-job.ts';
import { volumeText } from '../../model/volume-use.ts';
import { snapshotBefore, volumesToRestore } from '../../store/core/changed-data.ts';
import { lrpAt } from '../../store/core/definitions.ts';
import { desiredKey, rolloutKey } from '../../store/core/keys.ts';
import { returnUpdate } from '../../store/core/updates.ts';
import { setName } from '../../wording/volumes/volume-text.ts';
import { askCell } from '../ask-cell.ts';
import type { ApiContext } from '../context.ts';
import { livingLrp } from '../lookup.ts';
import { foundSets, withFoundSets } from '../mounts/found.ts';
import { refuseBeforeTask } from '../mounts/undo-plan.ts';
import { putsOf } from '../updates/steer-update.ts';
import { decodeRecord, put, putEvent } from '../write.ts';
import type { Alongside } from './change.ts';
import { checkCopy } from './check-copy.ts';
import type { JobKind } from './jobs.ts';
import { takeLease } from './lease.ts';
import type { RunningJob } from './running-job.ts';

const askDeadlineMs = 60_000;

type Job = RunningJob<'undo'> | RunningJob<'switch'>;

/** Rolls an LRP back to an earlier definition, and its volumes back to their snapshots. */
export const undoKind: JobKind<'undo'> = {
  atOnce: 16,
  due(state, { writers = [] }, now) {
    for (const { lrp, lrpEpoch, update } of writers) {
      const rollout = state.rollouts.get(lrp as ProcessGuid)?.value;
      const volumes = rollout?.id === update ? volumesToRestore(state, rollout) : undefined;
      if (rollout?.change === undefined || volumes === undefined) continue;

      const { from: to, to: from } = rollout.change;
      const job = { kind: 'undo', lrp: rollout.guid, lrpEpoch, from, to } as const;
      const fieldsFor = (volume: Volume) => ({ snapshot: snapshotBefore(volume, rollout)?.id });
      return { at: now, job, volumes, fieldsFor };
    }
    return undefined;
  },
  async run(undo) {
    const { lrp, to } = undo.job;
    for (const volume of undo.volumes) {
      const set = snapshotOf(volume);
      if (set !== undefined) await requireIntact(undo, volume, set);
    }

    const stoppedAt = await stopUsers(undo, `${lrp} and its data are being rolled back to version ${to}`);

    for (const volume of undo.volumes) {
      const set = snapshotOf(volume);
      if (set !== undefined) await requireReady(undo, volume, set, true);
    }

    const change = (volume: Volume) => returnToSnapshot(volume, { lrp, to }, stoppedAt);
    const text = `${lrp} and its data were rolled back to version ${to}. The data that was replaced is retained as an old copy of the volume`;
    await undo.finish(change, text, 'volume.switched', rollBackLrp(undo));
  },
};

/** The record with its snapshot as the active copy, if it has one, and the old definition as the last writer. */
function returnToSnapshot(
  volume: Volume,
  { lrp, to }: Pick<JobOf<'undo'>, 'lrp' | 'to'>,
  stoppedAt: number,
): Volume {
  const set = snapshotOf(volume);
  const writers = volume.writers?.map((writer) =>
    writer.lrp === lrp ? { ...writer, definition: to, update: undefined } : writer,
  );
  return { ...(set === undefined ? volume : switchWithSizes(volume, set, stoppedAt)), writers };
}

/** Activates a data set chosen by an operator. */
export const switchKind: JobKind<'switch'> = {
  atOnce: 16,
  async run(job) {
    const { set, leastEpoch } = job.job;
    await checkChosenCopy(job, job.volumes[0], set.id);

    const stoppedAt = await stopUsers(job, 'the volume is being switched to another copy');
    const [old] = job.volumes;
    await requireReady(job, old, set, false);

    // After a store restore, the disk may show that the active copy was replaced long ago.
    const onDisks = foundSets(job.context.replica.state, old);
    const label = onDisks.find(({ id }) => id === old.data);
    const writtenUntil = label?.replacedIn === undefined ? stoppedAt : (label.at ?? stoppedAt);

    const change = (stored: Volume): Volume => {
      const volume = withFoundSets(stored, onDisks, stoppedAt);
      const next =
        set.id === volume.data
          ? confirmActiveCopy(volume, set.cellId, writtenUntil, stoppedAt)
          : switchWithSizes(volume, set, writtenUntil);
      return { ...next, epoch: Math.max(volume.epoch + 1, leastEpoch) };
    };
    await job.finish(change, `copy ${set.id} on ${set.cellId} is now active`, 'volume.switched');
  },
};

/** Stops the users of several volumes once. Returns the change that activates the old copy that each one's job names. */
export async function prepareOldCopies(job: RunningJob<'switch'>, beforeStop: () => Promise<void>) {
  const setOf = (volume: Volume) => (volume.job as JobOf<'switch'>).set;
  for (const volume of job.volumes) await checkChosenCopy(job, volume, setOf(volume).id);

  await beforeStop();
  const stoppedAt = await stopUsers(job, 'a restore is being undone');
  for (const volume of job.volumes) await requireReady(job, volume, setOf(volume), false);

  return {
    switched: (volume: Volume) => switchWithSizes(volume, setOf(volume), stoppedAt),
    textOf: (volume: Volume) => `the data from before the restore is active again on ${setOf(volume).cellId}`,
  };
}

/**
 * Keeps the recorded set active. A restored store may reference the right set, but with an old epoch or marked as new.
 */
function confirmActiveCopy(volume: Volume, home: CellId, writtenUntil: number, stoppedAt: number): Volume {
  return { ...volume, isNew: undefined, home, gaps: gapsAfter(volume, writtenUntil, stoppedAt) };
}

/**
 * Returns the snapshot to roll back to, or undefined if the volume needs none. Throws if it is no longer in the record.
 */
function snapshotOf({ job, sets, ...volume }: Volume) {
  const id = job?.kind === 'undo' ? job.snapshot : undefined;
  const set = sets.find((set) => set.id === id);
  if (id === undefined || set !== undefined) return set;
  throw new SkepError(
    'ResourceNotFound',
    `the snapshot of volume ${volumeText(volume)} was removed during the operation`,
  );
}

/** Switches to a set, preserving the sizes of both the new and the old copy. */
function switchWithSizes(volume: Volume, set: JobOf<'switch'>['set'], stoppedAt: number): Volume {
  const next = switchData(volume, set, stoppedAt);
  const sets = next.sets.map((set) => (set.id === volume.data ? { ...set, bytes: volume.bytes } : set));
  return { ...next, sets, bytes: volume.sets.find(({ id }) => id === set.id)?.bytes };
}

/** Stops everything that mounts the volumes. Returns the time by which all of it had stopped. */
const stopUsers = (job: Job, text: string): Promise<number> =>
  takeLease(job, { text }).then(() => job.context.clock.now());

/** Skips a copy whose damage the user was shown, and one that is newer than a restored store's fingerprint. */
async function checkChosenCopy(job: RunningJob<'switch'>, volume: Volume, id: string): Promise<void> {
  const set = volume.sets.find((candidate) => candidate.id === id);
  const isNewer = foundSets(job.context.replica.state, volume).some(({ id }) => id === set?.id);
  if (set !== undefined && set.damage === undefined && !isNewer) await requireIntact(job, volume, set);
}

/** Runs before the services stop, so that the scan adds no downtime. */
async function requireIntact(job: Job, volume: Volume, set: DataSet): Promise<void> {
  const { context, call, signal } = job;
  const damage = await retryAsk(job, () => checkCopy(context, { ...call, signal }, volume, set));
  if (damage === undefined) return;

  throw new SkepError('InvalidStateTransition', `${setName(volume, set)} is damaged: ${damage}`, {
    hint: `to switch to it anyway: skep volume use ${volumeText(volume)} ${set.id}`,
  });
}

/** Throws unless the cell confirms that the set is ready on its disk. */
async function requireReady(
  job: Job,
  { id: volumeId }: Volume,
  set: { readonly id: string; readonly cellId: CellId },
  isIdle: boolean,
): Promise<void> {
  const params = { volumeId, setId: set.id, isIdle };
  await retryAsk(job, () => askCell(job.context, set.cellId, 'setReady', params, job.signal, askDeadlineMs));
}

async function retryAsk<T>({ context, signal }: Job, ask: () => Promise<T>): Promise<T> {
  const giveUpAt = context.clock.monotonic() + askDeadlineMs;
  for (; ; await context.clock.sleep(1_000, signal)) {
    try {
      return await ask();
    } catch (error) {
      // The cell may not have connected to a new leader yet.
      const mayPass = error instanceof SkepError && error.retryable;
      if (!mayPass || context.clock.monotonic() >= giveUpAt) throw error;
    }
  }
}

/**
 * The LRP changes that commit with the undo. Ends any update in progress and lets crashed instances restart without
 * backoff.
 */
function rollBackLrp({ context, job, signal }: RunningJob<'undo'>): Alongside {
  const { lrp: guid, lrpEpoch, from, to } = job;
  const slots = [...(context.replica.state.actual.get(guid)?.values() ?? [])];
  const crashed = slots.flatMap(({ ordinary }) => (ordinary?.value.state === 'CRASHED' ? [ordinary] : []));
  return {
    keys: [desiredKey(guid), rolloutKey(guid), ...crashed.map(({ key }) => key)],
    decide([record, rollout, ...instances]) {
      const { state } = context.replica;
      const desired = livingLrp(state, guid, record);
      const old = lrpAt(state, desired, to);
      if (desired.epoch !== lrpEpoch || ![from, to].includes(desired.generation) || old === undefined)
        throw new SkepError('ResourceConflict', `${guid} was modified concurrently`);
      refuseBeforeTask(state, desired);
      if (job.by === undefined) return finishFailedUpdate(context, desired, decodeRecord('rollout', rollout));

      const returned =
        old === desired ? desired : redefineLrp(desired, definedBy(old), to, context.clock.now());
      const lrp = withSnapshotWaiver(returned, false);
      const next = lrp === desired ? [] : [put(desiredKey(guid), lrp)];

      const message = `rollback to version ${to}, including data`;
      const call = { actor: job.by ?? '', signal };
      const stillCrashed = crashed.filter(({ revision }, at) => instances[at]?.revision === revision);
      return {
        puts: [...next, putEvent(context, call, { type: 'lrp.changed', subject: guid, message })],
        deletes: [...(rollout === undefined ? [] : [rollout]), ...stillCrashed].map(({ key }) => key),
      };
    },
  };
}

/** Rolls the paused update back like any other, so that its watchers and the history report the failure. */
function finishFailedUpdate(
  { replica, clock }: ApiContext,
  desired: DesiredLrp,
  rollout: Rollout | undefined,
) {
  const failure = haltOf(rollout);
  const change = rollout?.change;
  if (rollout === undefined || change === undefined || failure === undefined || change.wasHealthy)
    throw new SkepError('Cancelled', `the update of ${desired.guid} has continued, so its data is kept`);

  const text = `${failure.text} (its data was rolled back too, and the replaced data is kept as an old copy)`;
  const back = { now: clock.now(), problem: { ...failure, text } };
  return { puts: putsOf(returnUpdate(replica.state, desired, { ...rollout, change }, back)), deletes: [] };
}
