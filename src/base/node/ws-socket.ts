/**
 * The `Socket` implementation, based on `ws`. For backpressure, reading pauses while too much is queued, and `send`
 * resolves once the kernel has accepted the data. Both sides send pings, and any byte proves liveness. A paused side
 * cannot read pongs, so it never times out its peer.
 */
import type { IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import { WebSocket, WebSocketServer } from 'ws';
import { freeCovered } from '../buffers.ts';
import { tlsConnection } from '../certificates.ts';
import { type Clock, type Timer, toNextBeat } from '../clock.ts';
import { connectionError } from '../connection-error.ts';
import { errorFromBody, SkepError } from '../core/errors.ts';
import type { Dial, Socket, SocketEnd } from '../socket.ts';
import { systemClock } from './system-clock.ts';

const maxPayloadBytes = 16 * 1024 * 1024;
/** The interval between pings. */
const pingEveryMs = 5_000;
/** The peer is considered dead after this long without any data. */
const deadAfterMs = 10_000;
/** Reading pauses above either limit, and continues when the reader has caught up. */
const queueMaxMessages = 64;
const queueMaxBytes = 256 * 1024;
/** The maximum number of read buffers tracked for freeing per message. V8 collects the rest. */
const readsMax = 256;
const handshakeDeadlineMs = 15_000;
const errorBodyMaxBytes = 64 * 1024;

/** Wraps an open WebSocket as a `Socket`, taking exclusive ownership of it. */
export function wrapWebSocket(
  ws: WebSocket,
  stream: Duplex,
  clock: Clock,
  gather = (): void => undefined,
): Socket {
  const inbox = createInbox(ws);
  const { promise: closed, resolve: resolveClosed } = Promise.withResolvers<SocketEnd>();
  freeReads(ws, stream);
  const watch = watchPeer(ws, stream, clock, () => inbox.paused);
  // 'close' always follows. Without this listener, the error would end the process.
  let failure = '';
  ws.on('error', (error) => {
    failure = error.message;
  });
  ws.on('close', (code, reason) => {
    watch.stop();
    inbox.end();
    resolveClosed({ code, reason: reason.toString() || failure });
  });
  return {
    send(data) {
      return new Promise((resolve, reject) => {
        gather();
        watch.sent();
        ws.send(data, { binary: typeof data !== 'string' }, (error) => {
          if (!error) return resolve();
          reject(new SkepError('Unavailable', 'the connection is closed', { cause: error }));
        });
      });
    },
    messages: inbox.messages,
    ping: watch.ping,
    close(code = 1000, reason = '') {
      inbox.end();
      // Closing requires reading the peer's response. Pending messages are dropped.
      ws.close(sendableCode(code), clipCloseReason(reason));
    },
    closed,
  };
}

/** Batches the messages from one event loop tick into one system call, which is five times cheaper with 1,250 peers. */
function gathering(stream: Duplex): () => void {
  let isGathering = false;
  return () => {
    if (isGathering) return;
    isGathering = true;
    stream.cork();
    process.nextTick(() => {
      isGathering = false;
      stream.uncork();
    });
  };
}

/**
 * Frees the read buffers that `ws` concatenates into a large message. `ws` emits a message during its last read, so it
 * has finished with all earlier ones by then.
 */
function freeReads(ws: WebSocket, stream: Duplex): void {
  let reads: Buffer[] = [];
  stream.prependListener('data', (read: Buffer) => {
    if (reads.push(read) > readsMax) reads = [read];
  });
  ws.on('message', (data: Buffer) => {
    const current = reads.at(-1)?.buffer;
    // A small message is a view into a read buffer, which must not be freed.
    const unused = reads.filter(({ buffer }) => buffer !== data.buffer);
    reads = unused.filter(({ buffer }) => buffer === current);
    freeCovered(unused.filter(({ buffer }) => buffer !== current));
  });
  // A pong is a view into a read buffer too. Clearing the list also stops an idle socket from retaining buffers.
  for (const event of ['ping', 'pong'] as const) ws.on(event, () => (reads = []));
}

interface Inbox {
  readonly messages: AsyncIterable<string | Uint8Array>;
  readonly paused: boolean;
  /** Marks the end of the stream. Queued messages are still delivered. */
  end(): void;
}

/** Queues incoming messages for one reader, and pauses the socket while the queue is full. */
function createInbox(ws: WebSocket): Inbox {
  const queue: (string | Uint8Array)[] = [];
  let queuedBytes = 0;
  let ended = false;
  let paused = false;
  let wake = (): void => undefined;

  ws.on('message', (data: Buffer, isBinary: boolean) => {
    if (ended) return;
    queue.push(isBinary ? data : data.toString('utf8'));
    queuedBytes += data.length;
    if (!paused && (queue.length >= queueMaxMessages || queuedBytes >= queueMaxBytes)) {
      paused = true;
      ws.pause();
    }
    wake();
  });

  function take(): string | Uint8Array | undefined {
    const message = queue.shift();
    if (message === undefined) return undefined;
    queuedBytes -= typeof message === 'string' ? Buffer.byteLength(message) : message.length;
    if (paused && queue.length === 0) resume();
    return message;
  }

  function resume(): void {
    paused = false;
    ws.resume();
  }

  async function* read(): AsyncGenerator<string | Uint8Array> {
    for (;;) {
      const message = take();
      if (message !== undefined) yield message;
      else if (ended) return;
      else await new Promise<void>((resolve) => (wake = resolve));
    }
  }

  return {
    messages: read(),
    get paused() {
      return paused;
    },
    end() {
      ended = true;
      if (paused) resume();
      wake();
    },
  };
}

interface Watch {
  readonly ping: Socket['ping'];
  /** Call after sending a message. */
  sent(): void;
  /** Call once the socket has closed. */
  stop(): void;
}

/** Pings the peer, and closes the socket if it does not respond. */
function watchPeer(ws: WebSocket, stream: Duplex, clock: Clock, isPaused: () => boolean): Watch {
  let heardAt = clock.monotonic();
  let sentAt = 0;
  let asking: ((isHeard: boolean) => void)[] = [];
  const answer = (isHeard: boolean): void => {
    const answered = asking;
    asking = [];
    for (const tell of answered) tell(isHeard);
  };
  const heard = (): void => {
    heardAt = clock.monotonic();
    if (asking.length > 0) answer(true);
  };
  // Count any data, because one message may outlast the deadline on a slow connection.
  stream.on('data', () => (heardAt = clock.monotonic()));
  for (const event of ['message', 'ping', 'pong'] as const) ws.on(event, heard);
  let timer: Timer | undefined;
  const beat = (): void => {
    if (isPaused()) heard();
    if (clock.monotonic() - heardAt > deadAfterMs) {
      ws.terminate();
      return;
    }
    // No ping is needed while messages flow in both directions.
    const isTalking = !isPaused() && clock.monotonic() - Math.min(heardAt, sentAt) < pingEveryMs / 2;
    if (ws.readyState === WebSocket.OPEN && !isTalking) ws.ping();
    timer = clock.after(toNextBeat(clock, pingEveryMs), beat);
  };
  timer = clock.after(pingEveryMs, beat);
  return {
    async ping() {
      if (ws.readyState !== WebSocket.OPEN) return false;
      // Reading is paused, so the pong would not be seen.
      if (isPaused()) return true;
      ws.ping();
      return await new Promise<boolean>((resolve) => asking.push(resolve));
    },
    sent() {
      sentAt = clock.monotonic();
    },
    stop() {
      timer?.cancel();
      answer(false);
    },
  };
}

/** Reserved close codes must not be sent. 1005 (no status) becomes 1000, and the others become 1011. */
function sendableCode(code: number): number {
  if (code === 1005) return 1000;
  const mayTravel = (code >= 1000 && code <= 1014 && code !== 1004 && code !== 1006) || code >= 3000;
  return mayTravel && code < 5000 ? code : 1011;
}

/** A close frame holds at most 123 bytes of reason. */
function clipCloseReason(reason: string): string {
  let clipped = reason;
  while (Buffer.byteLength(clipped) > 123) clipped = clipped.slice(0, -1);
  return clipped;
}

interface Target {
  readonly url: string;
  /** The address in error messages. */
  readonly address: string;
  readonly socketPath: string | undefined;
}

/** Throws `InvalidRequest` for anything but `ws://…` and `ws+unix:///path:/path`. */
function parseTarget(url: string): Target {
  const unix = /^ws\+unix:\/\/(\/.*?):(\/.*)$/.exec(url);
  if (unix) return { url: `ws://localhost${unix[2]}`, address: unix[1] ?? '', socketPath: unix[1] };
  if (!/^wss?:\/\//.test(url) || !URL.canParse(url)) {
    throw new SkepError('InvalidRequest', `"${url}" is not a WebSocket address`, {
      hint: 'use ws://host:port/path or ws+unix:///path/to.sock:/path',
    });
  }
  return { url, address: new URL(url).host, socketPath: undefined };
}

/**
 * Masking only protects proxies that inspect traffic, which is impossible over TLS or a local socket. A zero mask saves
 * both sides a pass over the data.
 */
const noMask = (mask: Buffer): void => void mask.fill(0);

/** Implements `Dial` from base/socket.ts, with a 15 s timeout. */
export const wsDial: Dial = async (url, { signal, headers = {}, tls, through }) => {
  const secure = tls && { ...tlsConnection(tls), ...(through && { socket: through }) };
  return await dialWith(url, signal, headers, secure).catch((error: unknown) => {
    through?.destroy();
    throw error;
  });
};

/** Like `wsDial`, with Node's own options for TLS. */
export const dialWith = (
  url: string,
  signal: AbortSignal,
  headers: Readonly<Record<string, string>>,
  tls: object | undefined,
): Promise<Socket> =>
  new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const target = parseTarget(url);
    const { socketPath } = target;
    const ws = new WebSocket(target.url, {
      maxPayload: maxPayloadBytes,
      perMessageDeflate: false,
      handshakeTimeout: handshakeDeadlineMs,
      headers,
      ...(tls === undefined ? {} : { ...tls, generateMask: noMask }),
      ...(socketPath === undefined
        ? {}
        : { createConnection: () => connect(socketPath), generateMask: noMask }),
    });
    const settled = (): void => signal.removeEventListener('abort', abort);
    const fail = (error: unknown): void => {
      settled();
      reject(signal.aborted ? (signal.reason as Error) : connectionError(error, target.address));
    };
    const abort = (): void => {
      ws.terminate();
      fail(signal.reason);
    };
    signal.addEventListener('abort', abort, { once: true });
    ws.on('error', fail);
    ws.on('unexpected-response', (_request, response) => {
      refusalOf(response, target.address).then(fail, fail);
    });
    ws.once('upgrade', ({ socket }) =>
      ws.once('open', () => {
        settled();
        ws.off('error', fail);
        resolve(wrapWebSocket(ws, socket, systemClock));
      }),
    );
  });

/** The error that a server sent instead of accepting the connection. */
async function refusalOf(response: IncomingMessage, address: string): Promise<SkepError> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > errorBodyMaxBytes) break;
    chunks.push(chunk);
  }
  const text = Buffer.concat(chunks).toString('utf8');
  try {
    const body: unknown = JSON.parse(text);
    if (typeof body === 'object' && body !== null && 'error' in body) return errorFromBody(body);
  } catch {
    // Not JSON, so this is not a Skep agent. Fall through to the generic error.
  }
  return new SkepError(
    'Unavailable',
    `${address} refused the connection with status ${response.statusCode}`,
    {
      hint: 'check that this is the address of a Skep agent',
    },
  );
}

/** One acceptor per message size limit. */
const acceptors = new Map<number, WebSocketServer>();

function acceptorFor(maxPayload: number): WebSocketServer {
  const known = acceptors.get(maxPayload);
  if (known !== undefined) return known;
  const made = new WebSocketServer({
    noServer: true,
    maxPayload,
    perMessageDeflate: false,
    clientTracking: false,
  });
  acceptors.set(maxPayload, made);
  return made;
}

/**
 * Completes a WebSocket request that the server has accepted. Rejects when it is not a WebSocket request.
 * @param maxMessageBytes a larger message ends the socket before it is read; never more than 16 MiB
 */
export function wsAccept(
  request: IncomingMessage,
  socket: Duplex,
  head: Buffer,
  maxMessageBytes: number = maxPayloadBytes,
): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const lost = (): void =>
      reject(new SkepError('Unavailable', 'the client disconnected during the WebSocket handshake'));
    socket.once('close', lost);
    const acceptor = acceptorFor(Math.min(maxMessageBytes, maxPayloadBytes));
    acceptor.handleUpgrade(request, socket, head, (ws) => {
      socket.off('close', lost);
      resolve(wrapWebSocket(ws, socket, systemClock, gathering(socket)));
    });
  });
}
