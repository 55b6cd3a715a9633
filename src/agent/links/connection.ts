/** A connection from this cell to one server. Carries requests, responses and server-initiated messages. */
import {
  type CellRequestName,
  type CellRequestParams,
  type CellRequestResult,
  cellRequests,
  type ServerMessage,
  serverMessageSchema,
} from '../../api/cells/cell-protocol.ts';
import { type Clock, withDeadline } from '../../base/clock.ts';
import { errorFromBody, messageOf, SkepError } from '../../base/core/errors.ts';
import type { Socket } from '../../base/socket.ts';

/** A server with this many pending requests is considered unresponsive. */
const maxOutstanding = 1_024;

export interface RequestOptions {
  readonly deadlineMs: number;
  readonly signal: AbortSignal;
}

export interface Connection {
  /** Throws the server's error, `Timeout` if it does not respond in time, or `Unavailable` if the connection closed. */
  request<N extends CellRequestName>(
    method: N,
    params: CellRequestParams<N>,
    options: RequestOptions,
  ): Promise<CellRequestResult<N>>;
  /** Sends a one-way message. Throws `Unavailable` if the connection is closed. */
  tell(text: string): Promise<void>;
  /** @param code 1000, unless the agent itself stops */
  close(reason: string, code?: number): void;
  /** Sends a ping. The pong updates `heardAt`. */
  ping(): void;
  /** When the server last sent anything, or when the connection was opened. */
  readonly heardAt: number;
  /** Resolves with the reason when the connection has ended. */
  readonly done: Promise<string>;
}

export type UnaskedMessage = Exclude<ServerMessage, { type: 'response' }>;

export interface ConnectionOptions {
  readonly socket: Socket;
  /** `host:port`, for messages. */
  readonly address: string;
  readonly clock: Clock;
  /** An error here ends the connection. */
  onMessage(message: UnaskedMessage): void;
}

interface Waiter {
  resolve(result: unknown): void;
  reject(error: Error): void;
}

export function openConnection(options: ConnectionOptions): Connection {
  const { socket, address, clock } = options;
  const waiters = new Map<number, Waiter>();
  let lastId = 0;
  let ended: string | undefined;
  let heardAt = clock.monotonic();
  const ping = pinger(socket, () => {
    heardAt = clock.monotonic();
  });

  async function read(): Promise<string> {
    try {
      for await (const data of socket.messages) receive(data);
      const end = await socket.closed;
      return end.reason === '' ? `the connection was closed (${end.code})` : end.reason;
    } catch (error) {
      socket.close(1002, 'protocol error');
      return messageOf(error);
    }
  }

  function receive(data: string | Uint8Array): void {
    const message = parseMessage(data, address);
    heardAt = clock.monotonic();
    if (message.type !== 'response') return options.onMessage(message);
    const waiter = waiters.get(message.id);
    if (message.error === undefined) waiter?.resolve(message.result);
    else waiter?.reject(errorFromBody(message.error));
  }

  const done = read().then((reason) => {
    ended = reason;
    for (const waiter of waiters.values()) waiter.reject(lost(address, reason));
    return reason;
  });

  async function ask<N extends CellRequestName>(
    method: N,
    params: CellRequestParams<N>,
  ): Promise<CellRequestResult<N>> {
    if (ended !== undefined) throw lost(address, ended);
    if (waiters.size >= maxOutstanding) {
      throw new SkepError(
        'Busy',
        `server ${address} already has ${maxOutstanding} pending requests from this host`,
      );
    }
    const id = ++lastId;
    const answer = Promise.withResolvers<unknown>();
    waiters.set(id, answer);
    answer.promise.catch(() => waiters.delete(id));
    await socket.send(JSON.stringify({ type: 'request', id, method, params }));
    const result = await answer.promise.finally(() => waiters.delete(id));
    return cellRequests[method].result.parse(result) as CellRequestResult<N>;
  }

  return {
    request(method, params, { deadlineMs, signal }) {
      const late = (): SkepError =>
        new SkepError('Timeout', `server ${address} did not respond to "${method}" within ${deadlineMs} ms`);
      return withDeadline(clock, deadlineMs, signal, late, () => ask(method, params));
    },
    tell: (text) => socket.send(text),
    close: (reason, code = 1000) => socket.close(code, reason),
    ping,
    get heardAt() {
      return heardAt;
    },
    done,
  };
}

/** Sends one ping at a time. Calls `onHeard` when it is answered. */
function pinger(socket: Socket, onHeard: () => void): () => void {
  let isPinging = false;
  return () => {
    if (isPinging) return;
    isPinging = true;
    void socket.ping().then((isHeard) => {
      isPinging = false;
      if (isHeard) onHeard();
    });
  };
}

function lost(address: string, reason: string): SkepError {
  return new SkepError('Unavailable', `the connection to server ${address} was closed: ${reason}`);
}

/**
 * An unparsable message closes the connection. Its content is lost, but a new connection starts with the full state.
 */
function parseMessage(data: string | Uint8Array, address: string): ServerMessage {
  const text = typeof data === 'string' ? data : new TextDecoder().decode(data);
  const parsed = serverMessageSchema.safeParse(JSON.parse(text));
  if (parsed.success) return parsed.data;
  const issue = parsed.error.issues[0];
  throw new SkepError(
    'Internal',
    `server ${address} sent a message that this host cannot parse: ${issue?.path.join('.')}: ${issue?.message}`,
    { hint: 'install the same Skep version on this host and the server' },
  );
}
