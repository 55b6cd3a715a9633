/** Lists and downloads the files in a restore point. */

import type { Caller } from '../../../api/access.ts';
import { authorize } from '../../../api/access.ts';
import { packFrame } from '../../../api/cells/stream-frames.ts';
import { validate } from '../../../api/validation.ts';
import type { PointChoice, RestorePoint } from '../../../api/volumes/restore-points.ts';
import {
  divergedAt,
  downloadQuerySchema,
  fileListSchema,
  namedCopy,
  pointName,
} from '../../../api/volumes/restore-points.ts';
import { SkepError } from '../../../base/core/errors.ts';
import type { DataSet, Volume } from '../../../model/volume.ts';
import type { VolumeId } from '../../../model/volume-use.ts';
import { volumeText } from '../../../model/volume-use.ts';
import { clipReason } from '../../../model/workload.ts';
import { connectSockets } from '../../connect-sockets.ts';
import type { ApiContext, Call, Handler } from '../../context.ts';
import { currentState } from '../../context.ts';
import { putEvent, write } from '../../write.ts';
import { existingVolume } from '../lookup.ts';
import { serving } from './archives.ts';
import { findPoint, requireReader } from './points.ts';
import { askAboutBackups, openAsk } from './repository.ts';

/** Nothing is read until the event log says who asked. */
async function recordAccess(
  context: ApiContext,
  call: Call,
  id: VolumeId,
  what: string,
  point: RestorePoint,
) {
  requireReader(context.replica.state, point);
  const message = clipReason(`requested from ${pointName(point)}: ${what}`);
  const line = putEvent(context, call, { type: 'volume.exported', subject: volumeText(id), message });
  await write(context, call, [], () => ({ puts: [line], result: undefined }));
}

/** The named old copy, or the latest one. */
function findOldCopy(volume: Volume, { point, at }: PointChoice): DataSet {
  const set =
    point === undefined ? volume.sets.findLast(({ kind }) => kind === 'aside') : namedCopy(volume, point);
  if (set?.kind === 'aside' && at === undefined) return set;
  throw new SkepError('InvalidRequest', '--changed requires an old copy, and cannot be used with --at', {
    field: 'changed',
    hint: `specify VOLUME@EPOCH, as listed by: skep volume show ${volumeText(volume)}`,
  });
}

export const listVolumeFiles: Handler<'listVolumeFiles'> = async (context, { params, body }, call) => {
  const { path, changed } = body;
  const volume = changed ? existingVolume(await currentState(context, call.signal), params) : undefined;
  const old = volume && findOldCopy(volume, body);
  const changedSince = volume && old && divergedAt(volume, old);

  const { point, source } = await findPoint(context, params, old ? { point: old.id } : body, call);
  await recordAccess(context, call, params, `a listing of ${path}`, point);

  const ask = { action: 'listFiles', source, path, changedSince } as const;
  const list = await askAboutBackups({ context, signal: call.signal }, point.cellId, ask, fileListSchema);
  return { ...list, point, changedSince };
};

/** The first data frame has the restore point. Finding it can take longer than a WebSocket handshake may. */
export function prepareDownload(context: ApiContext, asked: unknown, caller: Caller) {
  authorize(caller, 'console');
  const query = validate(downloadQuerySchema, asked, 'query');
  const { path } = query;

  return serving(async (client, signal) => {
    const call = { actor: caller.actor, requestId: caller.requestId, caller, signal };
    const { point, source } = await findPoint(context, query, query, call);
    await recordAccess(context, call, query, `a download of ${path}`, point);

    await client.send(packFrame('stdout', Buffer.from(JSON.stringify(point))));
    const host = await openAsk(context, point.cellId, { action: 'download', source, path }, signal);
    await connectSockets(client, host, context.log);
  });
}
