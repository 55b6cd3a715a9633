/** Relays a tar archive between a client and a cell for volume exports and imports. */

import { authorize, authorizeLimited, type Caller, may } from '../../../api/access.ts';
import { packFrame } from '../../../api/cells/stream-frames.ts';
import { validate } from '../../../api/validation.ts';
import { dataOf, silenceMaxMs } from '../../../api/volumes/backup-asks.ts';
import { exportQuerySchema, importQuerySchema } from '../../../api/volumes/backup-routes.ts';
import { errorBodyOf, SkepError } from '../../../base/core/errors.ts';
import { randomName } from '../../../base/core/rng.ts';
import { incoming } from '../../../base/incoming.ts';
import type { Socket } from '../../../base/socket.ts';
import type { CellId } from '../../../model/ids.ts';
import { backupDefaults } from '../../../model/volume-backup.ts';
import { volumeText } from '../../../model/volume-use.ts';
import { withoutJob } from '../../../rules/volume-jobs.ts';
import { admitProjectAccess } from '../../access/compose-projects.ts';
import { askCells } from '../../ask-cell.ts';
import { connectSockets } from '../../connect-sockets.ts';
import { type ApiContext, currentState } from '../../context.ts';
import { openAsk } from '../../volumes/backup-asks.ts';
import { refuseLinkedBinds } from '../../volumes/linked-binds.ts';
import { existingVolume } from '../../volumes/lookup.ts';
import { refuseOutsideWriters } from '../../volumes/outside-writers.ts';
import { refuseHostImport } from '../../volumes/replaced-binds.ts';
import { putEvent, write } from '../../write.ts';
import { homeWithData } from './repository.ts';
import {
  beginNewData,
  receivingCell,
  refuseApart,
  refuseLimits,
  refuseUnlessNew,
  setOf,
  volumeOrNew,
} from './restore-job.ts';

/** Wraps `serve` so that errors are sent to the client instead of thrown. */
export function serving(serve: (client: Socket, signal: AbortSignal) => Promise<void>) {
  return async (client: Socket): Promise<void> => {
    const gone = new AbortController();
    void client.closed.then(() => gone.abort(new SkepError('Cancelled', 'the client disconnected')));
    try {
      await serve(client, gone.signal);
    } catch (error) {
      const { code, message, hint } = errorBodyOf(error);
      await client
        .send(packFrame('control', Buffer.from(JSON.stringify({ kind: 'error', code, message, hint }))))
        .catch(() => undefined);
    } finally {
      client.close(1000, 'the stream has ended');
    }
  };
}

/** Validates the export before the WebSocket opens, and returns the socket handler. */
export async function prepareExport(
  context: ApiContext,
  asked: unknown,
  caller: Caller,
  signal: AbortSignal,
) {
  // An export exposes the same data as a console session.
  authorize(caller, 'console');
  const query = validate(exportQuerySchema, asked, 'query');
  const call = { actor: caller.actor, requestId: caller.requestId, signal };
  await currentState(context, signal);

  const found = existingVolume(context.replica.state, query);
  const home = homeWithData(context.replica.state, found);
  refuseOutsideWriters(context.replica.state, found);

  // Record the requester in the event log before sending any data.
  const line = putEvent(context, call, {
    type: 'volume.exported',
    subject: volumeText(found),
    message: 'requested a full export',
  });
  await write(context, call, [], () => ({ puts: [line], result: undefined }));

  const { id, data, domain, name, epoch, backup } = found;
  const pauseLimitMs = query.pauseLimitMs ?? backup?.pauseLimitMs ?? backupDefaults.pauseLimitMs;
  const ask = { action: 'export', volume: { id, data, domain, name, epoch }, pauseLimitMs } as const;
  return serving(async (client, gone) =>
    connectSockets(client, await openAsk(context, home, ask, gone), context.log),
  );
}

/** Validates the import before the WebSocket opens, and returns the socket handler. */
export async function prepareImport(
  context: ApiContext,
  asked: unknown,
  caller: Caller,
  opening: AbortSignal,
) {
  authorizeLimited(caller, 'change');
  const query = validate(importQuerySchema, asked, 'query');
  const { actor, requestId } = caller;
  const { ifNew, hostPath, project, source, container } = query;
  if (hostPath !== undefined && !may(caller, 'admin'))
    throw new SkepError('Unauthorized', 'importing a host directory requires the admin role');

  if ((project === undefined) !== (source === undefined))
    throw new SkepError('InvalidRequest', '`project` and `source` must be used together');

  await currentState(context, opening);
  const volume = volumeOrNew(context, query);
  if (ifNew) refuseUnlessNew(volume);
  // This throws while the volume is busy.
  withoutJob(volume);
  refuseLimits(context.replica.state, volume);
  const to = receivingCell(context.replica.state, volume, query.cell as CellId | undefined);
  refuseApart(context.replica.state, volume, to);
  const set = randomName(context.rng);
  if (hostPath !== undefined) {
    refuseHostImport(context.replica.state, to, hostPath);
    await refuseEmptyPath(context, to, hostPath, opening);
    await refuseLinkedBinds(context, { domain: volume.domain, host: to, path: hostPath, set }, opening);
  }

  if (project !== undefined)
    await admitProjectAccess(
      context,
      { actor, requestId, caller, signal: opening },
      { id: to, project },
      `a copy of ${source}`,
    );

  const ask =
    project && source
      ? ({ action: 'importProject', project, source, container } as const)
      : ({ action: 'import', hostPath } as const);
  return serving(async (client, signal) => {
    await upload(
      context,
      client,
      to,
      await openAsk(context, to, { ...ask, set: setOf(volume, set) }, signal),
    );

    const job = {
      kind: 'import',
      id: randomName(context.rng),
      by: actor,
      since: context.clock.now(),
      to,
      set,
      ifNew,
      allowMissing: query.allowMissing,
    } as const;
    await beginNewData(context, { actor, requestId, signal }, [{ seen: volume, job }]);
    await client.send(packFrame('stdout', Buffer.from(JSON.stringify({ jobId: job.id }))));
    await client.send(packFrame('control', Buffer.from(JSON.stringify({ kind: 'exit' }))));
  });
}

/** The host checks this again during the import, but `--plan` stops before that. */
async function refuseEmptyPath(
  context: ApiContext,
  cellId: CellId,
  path: string,
  signal: AbortSignal,
): Promise<void> {
  const { answers } = await askCells(context, 'usedPaths', [{ cellId, params: { paths: [path] } }], signal);
  if (answers.some(({ answer }) => answer.length === 0))
    throw new SkepError('ResourceNotFound', `${path} on ${cellId} is missing or empty`, {
      hint: 'check the path, and that its disk is mounted',
    });
}

/** Resolves when the cell confirms that it has received the whole archive. */
async function upload({ clock }: ApiContext, client: Socket, cellId: CellId, cell: Socket): Promise<void> {
  void (async () => {
    // If the cell disconnects, its last frame has the reason. Keep draining the client so that it can close.
    for await (const message of client.messages) await cell.send(message).catch(() => undefined);
  })().catch(() => undefined);
  const peer = `host ${cellId}`;
  const tell = (text: string): void =>
    void client.send(packFrame('stderr', Buffer.from(text))).catch(() => undefined);
  try {
    for await (const _none of dataOf(incoming(cell, peer, clock, silenceMaxMs), tell)) continue;
  } finally {
    cell.close(1000, 'the stream has ended');
  }
}
