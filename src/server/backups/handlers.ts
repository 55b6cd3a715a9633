/** Handlers to show, start, list and disable cluster backups. */

import type { ClusterBackupView } from '../../api/backups/cluster-backup-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import { clipReason } from '../../model/workload.ts';
import { clusterBackupKey, clusterBackupKeysKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { currentState, type Handler } from '../context.ts';
import { decodeRecord, putEvent, write } from '../write.ts';
import { restoreDirectory } from './bind-mounts/restore.ts';
import { backupRows } from './check.ts';
import { lossOf } from './core/problems.ts';
import { activityText, dueRun } from './core/run.ts';
import { coverVolumes } from './cover.ts';
import { setBackupPassphrase } from './passphrase.ts';
import { planClusterBackup, setTarget } from './set-target.ts';
import { changeClusterBackup, noTarget, openTarget } from './target.ts';

function viewOf(state: ClusterState, now: number): ClusterBackupView {
  const backup = state.clusterBackup?.value;
  const doing = backup?.run && activityText(state, backup.run, now);
  return { backup, nextAt: backup && dueRun(backup, now)?.at, doing, loss: lossOf(state, now).text };
}

const getClusterBackup: Handler<'getClusterBackup'> = async (context, _input, { signal }) =>
  viewOf(await currentState(context, signal), context.clock.now());

const setClusterBackup: Handler<'setClusterBackup'> = async (context, { body }, call) => {
  await setTarget(context, call, body);
  return viewOf(context.replica.state, context.clock.now());
};

const removeClusterBackup: Handler<'removeClusterBackup'> = async (context, _input, call) => {
  await write(context, call, [clusterBackupKey], ([record]) => {
    const backup = decodeRecord('clusterBackup', record);
    if (backup === undefined) throw noTarget();
    const message = clipReason(
      `cluster backups disabled; deleted the stored credentials for ${backup.target}`,
    );
    const line = putEvent(context, call, { type: 'backup.changed', subject: 'backups', message });
    return { puts: [line], deletes: [clusterBackupKey, clusterBackupKeysKey], result: undefined };
  });
  return {};
};

const startClusterBackup: Handler<'startClusterBackup'> = async (context, { body }, call) => {
  const [id, since] = [randomName(context.rng), context.clock.now()];
  await changeClusterBackup(context, call, (backup) => {
    if (backup.run === undefined)
      return {
        ...backup,
        run: {
          id,
          since,
          by: call.actor,
          mustCheck: body.check,
          application: body.application,
          step: 'open',
        },
      };
    throw new SkepError('Busy', 'a cluster backup is already in progress', {
      hint: 'to see its progress: skep backup show',
    });
  });
  return { runId: id };
};

const listClusterBackups: Handler<'listClusterBackups'> = async (context, _input, { signal }) => {
  await currentState(context, signal);
  const { target, snapshots } = await openTarget(context, signal);
  return { rows: await backupRows(context, target, snapshots, signal) };
};

const coverVolume: Handler<'coverVolume'> = async (context, { params, body: { isCovered } }, call) => {
  await coverVolumes(context, call, [params], isCovered);
  return {};
};

export const clusterBackupHandlers = {
  getClusterBackup,
  planClusterBackup,
  setClusterBackup,
  removeClusterBackup,
  startClusterBackup,
  listClusterBackups,
  restoreDirectory,
  coverVolume,
  setBackupPassphrase,
};
