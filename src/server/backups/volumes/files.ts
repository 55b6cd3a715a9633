/** Lists and downloads the files in a restore point. */

import type { Caller } from '../../../api/access.ts';
import { authorize } from '../../../api/access.ts';
import { packFrame } from '../../../api/cells/stream-frames.ts';
import { validate } from '../../../api/validation.ts';
import { downloadQuerySchema, fileListSchema } from '../../../api/volumes/restore-points.ts';
import { connectSockets } from '../../connect-sockets.ts';
import type { ApiContext, Handler } from '../../context.ts';
import { askAboutBackups, openAsk } from '../../volumes/backup-asks.ts';
import { serving } from './archives.ts';
import { findChanges, listChangedFiles } from './changed-files.ts';
import { findPoint } from './points.ts';
import { recordAccess } from './record-access.ts';

export const listVolumeFiles: Handler<'listVolumeFiles'> = async (context, { params, body }, call) => {
  const { path, changed } = body;
  if (changed) return await listChangedFiles(context, params, body, call);

  const { point, source } = await findPoint(context, params, body, call);
  await recordAccess(context, call, params, `a listing of ${path}`, point);

  const ask = { action: 'listFiles', source, path } as const;
  const list = await askAboutBackups({ context, signal: call.signal }, point.cellId, ask, fileListSchema);
  return { ...list, point };
};

/** The first data frame has the restore point. Finding it can take longer than a WebSocket handshake may. */
export function prepareDownload(context: ApiContext, asked: unknown, caller: Caller) {
  authorize(caller, 'console');
  const query = validate(downloadQuerySchema, asked, 'query');
  const { path } = query;

  return serving(async (client, signal) => {
    const call = { actor: caller.actor, requestId: caller.requestId, caller, signal };
    const { point, source, only } = query.changed
      ? await findChanges(context, query, call)
      : { ...(await findPoint(context, query, query, call)), only: undefined };
    await recordAccess(context, call, query, `a download of ${path}`, point);

    await client.send(packFrame('stdout', Buffer.from(JSON.stringify(point))));
    const host = await openAsk(context, point.cellId, { action: 'download', source, path, only }, signal);
    await connectSockets(client, host, context.log);
  });
}
