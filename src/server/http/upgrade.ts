/** Handles WebSocket upgrades. Each is prepared first, so that a rejection is a normal HTTP response. */

import { type IncomingMessage, STATUS_CODES } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Caller } from '../../api/access.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Socket } from '../../base/socket.ts';
import type { ViewHub } from '../views/hub.ts';
import type { ApiOptions } from './options.ts';
import { callerOfSocket, type Prepared, prepareSocket } from './prepare-socket.ts';
import type { RefusalLog } from './refusal-log.ts';
import { requestIdOf } from './request-id.ts';

// Each open WebSocket uses memory, so their number is limited.

/** Total and per-caller limits. */
const limits = { all: 4_096, one: 1_024 };

interface ClientSockets {
  /** Reserves a slot and returns a function that releases it. Throws `Busy` if none is free. */
  enter(name: string): () => void;
}

export function clientSockets({ all, one }: typeof limits = limits): ClientSockets {
  const byName = new Map<string, number>();
  let count = 0;
  return {
    enter(name) {
      const own = byName.get(name) ?? 0;
      if (own >= one) throw full(`${name} has ${own} WebSockets open on this server`);
      if (count >= all) throw full(`this server has ${count} client WebSockets open`);
      byName.set(name, own + 1);
      count += 1;
      let isIn = true;
      return () => {
        if (!isIn) return;
        isIn = false;
        count -= 1;
        const left = (byName.get(name) ?? 1) - 1;
        if (left === 0) byName.delete(name);
        else byName.set(name, left);
      };
    },
  };
}

const full = (what: string): SkepError =>
  new SkepError('Busy', `connection limit reached: ${what}`, {
    hint: 'close some connections, or use another server',
  });

const goingAwayCode = 1001;
/** Close code for a WebSocket that ended without a close frame. */
const brokenCode = 1006;

interface Upgrades {
  /** Takes over the connection of the request. Never throws. */
  handle(request: IncomingMessage, connection: Duplex, head: Buffer): void;
  /** Closes all WebSockets and rejects new ones. Resolves once they have closed, or after one second. */
  close(): Promise<void>;
}

/** How long clients have to acknowledge the close. */
const closeDeadlineMs = 1_000;

/** @param views the open views. The caller closes them after this */
export function serveUpgrades(options: ApiOptions, views: ViewHub, refusals: RefusalLog): Upgrades {
  const lifetime = new AbortController();
  const open = new Set<Socket>();
  const clients = clientSockets();

  /** Logs that a client sent invalid frames. */
  function tellBroken(request: IncomingMessage, { address, actor }: Caller, reason: string): void {
    const what = `the WebSocket ${pathOf(request)}`;
    refusals.note({ code: 'InvalidRequest', from: address, actor, what, reason });
  }

  async function upgrade(request: IncomingMessage, connection: Duplex, head: Buffer): Promise<void> {
    const gone = new AbortController();
    connection.once('close', () => gone.abort(new SkepError('Cancelled', 'the client disconnected')));
    const signal = AbortSignal.any([gone.signal, lifetime.signal]);
    let opened: { readonly prepared: Prepared; readonly socket: Socket; readonly caller: Caller };
    let leave = (): void => undefined;
    try {
      const { caller, isCell } = callerOfSocket(options, request);
      if (!isCell) leave = clients.enter(caller.name);
      const prepared = await prepareSocket(options, views, request, caller, signal);
      opened = { prepared, caller, socket: await accept(options, prepared, request, connection, head) };
    } catch (error) {
      leave();
      return refuse(options, refusals, request, connection, error);
    }
    const { prepared, socket, caller } = opened;
    open.add(socket);
    if (lifetime.signal.aborted) socket.close(goingAwayCode, 'the server is shutting down');
    try {
      await prepared.serve(socket);
    } catch (error) {
      options.log.error('api.socket_failed', {
        requestId: caller.requestId,
        path: pathOf(request),
        reason: messageOf(error),
      });
      socket.close(1011, 'an unexpected error occurred: check the agent log');
    }
    const end = await socket.closed;
    open.delete(socket);
    leave();
    if (end.code === brokenCode && end.reason !== '') tellBroken(request, caller, end.reason);
  }

  return {
    handle(request, connection, head) {
      // Without an error listener, a connection reset would crash the process.
      connection.on('error', (error) =>
        options.log.debug('api.connection_failed', { reason: error.message }),
      );
      void upgrade(request, connection, head);
    },
    async close() {
      lifetime.abort(new SkepError('Unavailable', `server ${options.server} is shutting down`));
      for (const socket of open) socket.close(goingAwayCode, 'the server is shutting down');
      const deadline = Promise.withResolvers<void>();
      const timer = options.clock.after(closeDeadlineMs, () => deadline.resolve());
      await Promise.race([Promise.all([...open].map((socket) => socket.closed)), deadline.promise]);
      timer.cancel();
    },
  };
}

async function accept(
  options: ApiOptions,
  prepared: Prepared,
  request: IncomingMessage,
  connection: Duplex,
  head: Buffer,
): Promise<Socket> {
  try {
    return await options.accept(request, connection, head, prepared.maxMessageBytes);
  } catch (error) {
    prepared.abandon?.();
    throw error;
  }
}

const pathOf = (request: IncomingMessage): string => (request.url ?? '').split('?')[0] ?? '';

/** Rejects with a plain HTTP response, because the WebSocket is not open yet. */
function refuse(
  { log, identify }: ApiOptions,
  refusals: RefusalLog,
  request: IncomingMessage,
  connection: Duplex,
  thrown: unknown,
): void {
  const error = thrown instanceof SkepError ? thrown : new SkepError('Internal', messageOf(thrown));
  const { actor, address } = identify(request);
  const requestId = requestIdOf(request);
  refusals.note({
    code: error.code,
    from: address,
    actor,
    what: `upgrade ${request.url}`,
    reason: error.message,
    requestId,
  });
  const fields = { requestId, path: pathOf(request), code: error.code, reason: error.message };
  if (error.code === 'Internal') log.error('api.upgrade_failed', fields);
  else log.debug('api.upgrade_refused', fields);
  // `end` alone is not enough: a client that reads nothing would keep the connection open for ever.
  if (connection.writable) connection.end(httpRefusal(error), () => connection.destroy());
}

/** A complete HTTP response as text. */
export function httpRefusal(error: SkepError): string {
  const body = JSON.stringify({ error: error.toBody() });
  return [
    `HTTP/1.1 ${error.status} ${STATUS_CODES[error.status] ?? 'Refused'}`,
    'content-type: application/json; charset=utf-8',
    `content-length: ${Buffer.byteLength(body)}`,
    'connection: close',
    '',
    body,
  ].join('\r\n');
}
