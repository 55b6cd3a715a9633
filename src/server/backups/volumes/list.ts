/** Lists the backups of a volume. */

import { authorize, may } from '../../../api/access.ts';
import type { RestorePoint } from '../../../api/volumes/restore-points.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { expiredByNextBackup } from '../../../model/retention.ts';
import type { VolumeId } from '../../../model/volume-use.ts';
import { volumeText } from '../../../model/volume-use.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { linkedVolumes, volumeOf } from '../../../store/core/volumes.ts';
import type { ApiContext, Call, Handler, HandlerInput } from '../../context.ts';
import { currentState } from '../../context.ts';
import { existingVolume } from '../../volumes/lookup.ts';
import { sparedBackups } from './ownership.ts';
import { backupPoints } from './points.ts';
import { listing, refuseWrongKeys, settingsOf, storedRepository, writersOf } from './repository.ts';
import { receivingCell, volumeOrNew } from './restore-job.ts';

/** Uses a cell to list the volume's own repository, or the one in the request. */
export async function backupsFor(
  context: ApiContext,
  { params, body }: HandlerInput<'listVolumeBackups'>,
  call: Call,
) {
  const state = await currentState(context, call.signal);
  const { from } = body;
  const volume = from === undefined ? existingVolume(state, params) : volumeOrNew(context, params);
  if (from === undefined) settingsOf(volume);
  else refuseWrongKeys(from);
  // Anyone with the password can already read the repository, but here the cell opens connections or local directories
  // on the caller's behalf.
  if (from !== undefined && call.caller) authorize(call.caller, 'console');

  const cell = receivingCell(state, volume, body.cell);
  const repository = from ?? (await storedRepository(context, 'backup', volume, call.signal));
  const { exists, ...listed } = await listing(context, cell, repository, call);
  const stored = volumeText(volume.backedUpAs ?? volume);
  const backups = listed.backups.map((backup) =>
    backup.volume === stored ? { ...backup, volume: volumeText(volume) } : backup,
  );
  if (exists || (from === undefined && volume.backup?.isNew === true))
    return { volume, cell, repository, backups };

  if (repository.target === state.clusterBackup?.value.target)
    throw new SkepError(
      'ResourceNotFound',
      `${repository.target} is the cluster's backup target, not a volume's repository`,
      { hint: "remove --from: Skep searches the cluster's backups automatically" },
    );
  const owner = from === undefined ? volume.backup?.localTo : undefined;
  throw new SkepError('ResourceNotFound', `${cell} found no repository at ${repository.target}`, {
    hint:
      owner && owner !== cell
        ? `the repository was on host ${owner}: add --host ${owner}`
        : 'check that the path is correct and its disk is mounted',
  });
}

/** Whether cluster backups may lead to repositories that the volume's record does not. */
function hasEarlierBackups(state: ClusterState, id: VolumeId, { caller }: Call): boolean {
  const cluster = state.clusterBackup?.value;
  if (volumeOf(state, id)?.backup === undefined) return cluster !== undefined;
  return cluster?.deletedVolumes?.includes(volumeText(id)) === true && (!caller || may(caller, 'admin'));
}

export const listVolumeBackups: Handler<'listVolumeBackups'> = async (context, input, call) => {
  const { params } = input;
  const { from, keep, cell: reader } = input.body;
  const state = await currentState(context, call.signal);
  const users = {
    writers: writersOf(state, params),
    mountedWith: linkedVolumes(state, [params]).slice(1).map(volumeText),
  };

  if ((from ?? keep) === undefined && hasEarlierBackups(state, params, call)) {
    const points: RestorePoint[] = [];
    for await (const found of backupPoints(context, params, call, reader))
      points.push(...found.map(({ point }) => point));
    const cell = reader ?? volumeOf(state, params)?.home ?? points[0]?.cellId;
    if (cell !== undefined && points.length > 0)
      return { cell, rows: points.flatMap(({ backup }) => backup ?? []), ...users };
  }

  const { volume, cell, backups: rows } = await backupsFor(context, input, call);
  if (keep === undefined) return { cell, rows, ...users };

  const spared = await sparedBackups({ context, call, signal: call.signal, volumes: [volume] }, volume);
  const own = rows.filter((row) => row.volume === volumeText(volume));
  return {
    cell,
    rows,
    ...users,
    expired: expiredByNextBackup(keep, own, context.clock.now()).filter((id) => !spared?.includes(id)),
  };
};
