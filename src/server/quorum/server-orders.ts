/**
 * Tells a host to become a server. It gets a short-lived, single-use join token, so it obtains certificates the usual
 * way and the event log records it.
 */

import { parseToken } from '../../api/auth/joining.ts';
import type { StreamRequest } from '../../api/cells/cell-protocol.ts';
import { controlSchema, unpackFrame } from '../../api/cells/stream-frames.ts';
import { closeOnAbort } from '../../base/clock.ts';
import { errorFromBody, messageOf, SkepError } from '../../base/core/errors.ts';
import type { Socket } from '../../base/socket.ts';
import { cellIdSchema } from '../../model/ids.ts';
import { tokenKey } from '../auth/records.ts';
import { createToken, serversOf } from '../auth/tokens.ts';
import type { ApiContext, Call } from '../context.ts';

const tokenLifeMs = 5 * 60_000;

export function serverOrders(context: ApiContext) {
  return {
    /**
     * Resolves once the host has started the promotion. Throws the host's error if it refuses, or `Unavailable` if it
     * is disconnected or unresponsive.
     */
    async serve(
      host: string,
      { signal, by }: { readonly signal: AbortSignal; readonly by: string },
    ): Promise<void> {
      const call: Call = { actor: `server ${context.server}`, signal };
      const token = context.certificates === undefined ? undefined : await newToken(context, call);
      try {
        const servers = serversOf(context);
        await order(
          context,
          host,
          { kind: 'serve', by, servers, ...(token === undefined ? {} : { token }) },
          signal,
        );
      } finally {
        if (token !== undefined) await forget(context, token);
      }
    },

    deleteOldState: (host: string, signal: AbortSignal): Promise<void> =>
      order(context, host, { kind: 'deleteOldState' }, signal),
  };
}

async function newToken(context: ApiContext, call: Call): Promise<string> {
  const body = { role: 'server', ttlMs: tokenLifeMs, uses: 1 } as const;
  const { token } = await createToken(context, { body }, call);
  return token;
}

/** Deletes the token. If that fails, it expires soon. */
async function forget({ bbs, log }: ApiContext, token: string): Promise<void> {
  const deletes = [tokenKey(parseToken(token).id)];
  try {
    await bbs.commit([{ compare: [], puts: [], deletes }], { signal: new AbortController().signal });
  } catch (error) {
    log.info('server.token_left', { reason: messageOf(error) });
  }
}

async function order(
  { dispatcher }: ApiContext,
  host: string,
  request: StreamRequest,
  signal: AbortSignal,
): Promise<void> {
  const socket = await dispatcher.openStream(cellIdSchema.parse(host), request, { signal });
  const close = closeOnAbort(signal, () => socket.close(1000, 'request cancelled'));
  try {
    await untilAnswered(socket, host);
  } finally {
    close();
  }
}

async function untilAnswered(socket: Socket, host: string): Promise<void> {
  for await (const data of socket.messages) {
    const frame = typeof data === 'string' ? undefined : unpackFrame(data);
    if (frame?.channel !== 'control') continue;
    const control = controlSchema.parse(JSON.parse(new TextDecoder().decode(frame.payload)));
    if (control.kind === 'exit') return;
    if (control.kind === 'error') throw errorFromBody(control);
  }
  throw new SkepError('Unavailable', `host ${host} did not respond to the leader's request`);
}
