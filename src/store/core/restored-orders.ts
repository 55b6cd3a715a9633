/**
 * Operations in a restored store may have finished or been cancelled since the backup, so they are ended or paused for
 * an operator to reissue.
 */

import type { Application, Step } from '../../model/application-record.ts';
import type { Millis } from '../../model/ids.ts';
import { type Rehearsal, withResult } from '../../model/rehearsal.ts';
import type { Rollout } from '../../model/rollout.ts';
import { failTask, type Task } from '../../model/task.ts';
import type { Volume } from '../../model/volume.ts';
import { disarmed } from '../../model/volume-failover.ts';
import type { VolumeJob } from '../../model/volume-job.ts';
import { mirrorAfterRestore } from '../../model/volume-mirror.ts';
import { volumeText } from '../../model/volume-use.ts';
import { decode, encode } from './codec.ts';
import { parseKey } from './keys.ts';
import type { Kind, RecordOf } from './kinds.ts';
import { pauseUpdate } from './updates.ts';

const reason = 'the cluster state was restored';

/** Fails a pending task, because it may have run since the backup. */
function failUnbegunTask(task: Task, now: Millis): Task {
  if (task.state !== 'PENDING') return task;
  const failed = failTask(task, `${reason}: the task may already have run`, now);
  return failed.ok ? failed.next : task;
}

/** Ends an apply in progress, and marks its open steps and its revision as failed. */
function endApply(application: Application, now: Millis): Application {
  const { apply, history } = application;
  if (apply.endedAt !== undefined) return application;

  const text = `${reason} before this operation finished. Run the command again if you still need it`;
  const steps = apply.steps.map(
    (step): Step =>
      step.state === 'waiting' || step.state === 'going' ? { ...step, state: 'failed', text } : step,
  );
  const [newest, ...older] = history;
  return {
    ...application,
    apply: { ...apply, steps, endedAt: now },
    history: apply.kind === 'down' ? history : [{ ...newest, outcome: 'failed', text }, ...older],
  };
}

/**
 * Pauses an update in progress, which would mistake a since-replaced container for a crash and roll back. Restarts
 * change nothing, so they continue.
 */
function pauseOpenUpdate(rollout: Rollout, now: Millis): Rollout {
  const { change, ended } = rollout;
  if (change === undefined || ended !== undefined || change.pause !== undefined) return rollout;
  return pauseUpdate(rollout, change, { at: now, problem: { code: 'restored', text: reason } });
}

const cancelRehearsal = (rehearsal: Rehearsal, now: Millis): Rehearsal =>
  rehearsal.result === undefined
    ? withResult(rehearsal, { outcome: 'cancelled', at: now, text: reason }, false)
    : rehearsal;

/** Cancels a job that would change the active copy. Other jobs continue. */
function cancelJob(volume: Volume, now: Millis): Volume {
  const { job, ...idle } = volume;
  if (job === undefined || keepsActiveCopy(job)) return volume;
  if (volume.isNew !== true) return { ...volume, job: { cancelledBy: 'the restore of the store', ...job } };

  // A cancellation would let a new volume start empty, so it is held until a person chooses.
  const name = volumeText(volume);
  const text = `${reason} while the volume was being populated. To choose which copy to use: skep volume use ${name}. To start with an empty volume: skep volume cancel ${name}`;
  return { ...idle, hold: { text, since: now } };
}

const keepsActiveCopy = (job: VolumeJob): boolean =>
  job.kind === 'copy' || job.kind === 'backup' || (job.kind === 'move' && job.switched !== undefined);

type Change<K extends Kind> = (record: RecordOf<K>, now: Millis) => RecordOf<K>;

/** How a restore treats each record kind. The type is exhaustive, so every new kind needs a decision. */
const changes: { readonly [K in Kind]: Change<K> | 'stays' } = {
  task: failUnbegunTask,
  application: endApply,
  rollout: pauseOpenUpdate,
  rehearsal: cancelRehearsal,
  volume: (volume, now) => ({
    ...cancelJob(volume, now),
    ...(volume.failover && { failover: disarmed(volume.failover) }),
    ...(volume.mirror && { mirror: mirrorAfterRestore(volume.mirror) }),
    restoredEpoch: volume.epoch,
  }),
  cellSpec: ({ pendingDrain: _cancelled, ...spec }) => spec,
  // The cell then retains and reports any copy that containers have written to.
  discard: (discard) => ({ ...discard, isCopy: true }),
  // Drop the run that made this backup. The next run waits for its scheduled time, so that volumes can be restored
  // first.
  clusterBackup: ({ run: _run, ended: _ended, checked: _checked, ...settings }, now) => ({
    ...settings,
    since: now,
  }),
  // These handle a restore themselves, by pausing Git deployments, skipping slots and holding one-shot instances.
  follow: 'stays',
  schedule: 'stays',
  actual: 'stays',
  // Moves identify specific containers, so newer ones are unaffected.
  rebalance: 'stays',
  // Settings and status records.
  desired: 'stays',
  definition: 'stays',
  revision: 'stays',
  imageWatch: 'stays',
  service: 'stays',
  publicAddresses: 'stays',
  route: 'stays',
  edgeSettings: 'stays',
  secret: 'stays',
  routeCertificate: 'stays',
  httpsSettings: 'stays',
  presence: 'stays',
  settings: 'stays',
  roster: 'stays',
  restored: 'stays',
  recovery: 'stays',
  quorum: 'stays',
  strays: 'stays',
  strayEnd: 'stays',
  domain: 'stays',
  migration: 'stays',
  grants: 'stays',
  alertChannel: 'stays',
  alertMutes: 'stays',
  alertState: 'stays',
  sink: 'stays',
  meshHost: 'stays',
  leader: 'stays',
  server: 'stays',
  revoked: 'stays',
  trust: 'stays',
  event: 'stays',
};

function changedValue<K extends Kind>(kind: K, value: string, now: Millis): string {
  const change: Change<K> | 'stays' = changes[kind];
  if (change === 'stays') return value;
  const record = decode(kind, value);
  if (!record.ok) return value;
  const next = change(record.value, now);
  return next === record.value ? value : encode(kind, next);
}

/** The value of a record in the restored store. */
export function restoredValue(key: string, value: string, now: Millis): string {
  const kind = parseKey(key)?.kind;
  return kind === undefined ? value : changedValue(kind, value, now);
}
