/**
 * `GET /v1/backup` streams a backup as it is created, using no disk space on the server. A failure after the first byte
 * is reported in the file's last line.
 */
import { Readable } from 'node:stream';
import type { FastifyInstance } from 'fastify';
import { backupMime, backupPath } from '../../api/paths.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Right } from '../../model/identity.ts';
import { type ApiOptions, starting } from './options.ts';

export function serveBackup(app: FastifyInstance, options: ApiOptions): void {
  // Admin only, because a backup contains everything, including the CA keys.
  app.get(backupPath, { config: { right: 'admin' satisfies Right } }, async (_request, reply) => {
    const notReady = options.ready();
    if (notReady !== undefined) throw starting(options.server, notReady);
    const gone = new AbortController();
    reply.raw.once('close', () => gone.abort(new SkepError('Cancelled', 'the client disconnected')));
    const bytes = options.backups.stream({ signal: gone.signal })[Symbol.asyncIterator]();
    // Read the first chunk before responding, so an early failure gets a proper status code.
    const first = await bytes.next();
    reply.type(backupMime);
    return reply.send(Readable.from(following(first, bytes, options), { objectMode: false }));
  });
}

async function* following(
  first: IteratorResult<Uint8Array>,
  bytes: AsyncIterator<Uint8Array>,
  { log }: ApiOptions,
): AsyncGenerator<Uint8Array> {
  try {
    for (let next = first; next.done !== true; next = await bytes.next()) yield next.value;
  } catch (error) {
    log.warn('backup.not_sent', { reason: messageOf(error) });
    yield Buffer.from(`\n${JSON.stringify({ failed: messageOf(error) })}\n`);
  } finally {
    await bytes.return?.();
  }
}
