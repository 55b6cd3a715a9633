/**
 * Handles connections with bad TLS, bad HTTP or no certificate: sends a clear error, logs it and stops them from
 * exhausting the server's connections.
 */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { Server as TlsServer } from 'node:https';
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { type ErrorCode, SkepError } from '../../base/core/errors.ts';
import type { RefusalLog } from './refusal-log.ts';
import { handshakeDeadlineMs } from './tls-options.ts';
import { httpRefusal } from './upgrade.ts';

// The first byte shows whether a client uses TLS. If not, it is probably plain HTTP, so it gets an HTTP error instead
// of an unexplained disconnect.

/** The first byte of a TLS handshake. */
const handshakeRecord = 0x16;

interface FirstByteOptions {
  /** Timeout for the client's first byte. */
  readonly deadlineMs: number;
  /** Sends an error to a non-TLS client and closes the connection. */
  refuse(connection: Socket): void;
}

/** Accepts only connections that start with a TLS handshake. */
function sortByFirstByte(server: TlsServer, { deadlineMs, refuse }: FirstByteOptions): void {
  const handshakes = server.listeners('connection') as ((connection: Socket) => void)[];
  server.removeAllListeners('connection');
  server.on('connection', (connection: Socket) => {
    const giveUp = (): void => void connection.destroy();
    connection.setTimeout(deadlineMs, giveUp);
    // Without an error listener, a connection reset would crash the process.
    const lost = (): void => void connection.destroy();
    connection.on('error', lost);
    connection.once('readable', () => {
      const begin = connection.read() as Buffer | null;
      if (begin === null) return giveUp();
      connection.setTimeout(0);
      connection.off('timeout', giveUp);
      if (begin[0] !== handshakeRecord) return refuse(connection);
      connection.off('error', lost);
      connection.unshift(begin);
      for (const handshake of handshakes) handshake.call(server, connection);
    });
  });
}

// Unauthenticated connections are capped, so thousands of idle ones cannot lock out other clients.

/** A new host or a user without a certificate needs one for only about a second. */
const strangersMax = 1_024;

interface Strangers {
  /** Tracks an unauthenticated connection. At the limit, closes the oldest connection from the busiest address. */
  add(connection: Socket): void;
  /** Exempts a connection that has presented a valid certificate. */
  trust(connection: Pick<Socket, 'remoteAddress' | 'remotePort'>): void;
  readonly count: number;
}

/** @param ended called for each evicted connection */
export function strangers(ended: (from: string) => void, max: number = strangersMax): Strangers {
  /** Connections keyed by address and then by port, oldest first. */
  const byAddress = new Map<string, Map<number, Socket>>();
  let count = 0;

  function drop(address: string, port: number): void {
    const ports = byAddress.get(address);
    if (ports?.delete(port) !== true) return;
    count -= 1;
    if (ports.size === 0) byAddress.delete(address);
  }

  function endOne(): void {
    const [address, ports] = [...byAddress].reduce((most, one) => (one[1].size > most[1].size ? one : most));
    const [port, oldest] = ports.entries().next().value ?? [];
    if (port === undefined || oldest === undefined) return;
    drop(address, port);
    oldest.destroy();
    ended(address);
  }

  return {
    add(connection) {
      const { remoteAddress: address, remotePort: port } = connection;
      // The connection has already ended.
      if (address === undefined || port === undefined) return;
      if (count >= max) endOne();
      const ports = byAddress.get(address) ?? new Map<number, Socket>();
      byAddress.set(address, ports);
      ports.set(port, connection);
      count += 1;
      connection.once('close', () => {
        if (byAddress.get(address)?.get(port) === connection) drop(address, port);
      });
    },
    trust({ remoteAddress: address, remotePort: port }) {
      if (address !== undefined && port !== undefined) drop(address, port);
    },
    get count() {
      return count;
    },
  };
}

const notTls = new SkepError('InvalidRequest', 'this port requires TLS 1.3', {
  hint: "add --context NAME to connect with your client certificate (see 'skep ctx ls'). Other clients must use https:// or wss:// with a certificate",
});

function note(refusals: RefusalLog, code: ErrorCode, from: string | undefined, reason: string): void {
  refusals.note({ code, from, what: 'a connection', reason });
}

/** A client that is still sending gets this much time to read the answer. */
const lingerMs = 1_000;
const refused = new WeakSet<Duplex>();

/** Sends an HTTP error and closes the connection. */
function refuse(refusals: RefusalLog, connection: Duplex, refusal: SkepError): void {
  // Further data from this client triggers more parse errors, so respond only once.
  if (refused.has(connection)) return;
  refused.add(connection);
  const from = connection instanceof Socket ? connection.remoteAddress : undefined;
  note(refusals, refusal.code, from, refusal.message);
  const timer = setTimeout(() => connection.destroy(), lingerMs);
  connection.once('close', () => clearTimeout(timer));
  connection.end(httpRefusal(refusal));
  connection.resume();
}

/** Rejects malformed, oversized and slow requests. */
export function refuseBadHttp(server: Server, refusals: RefusalLog): void {
  server.on('checkExpectation', (request: IncomingMessage, response: ServerResponse) => {
    const refusal = new SkepError('InvalidRequest', `"expect: ${request.headers.expect}" is not supported`);
    note(refusals, refusal.code, request.socket.remoteAddress, refusal.message);
    const headers = { 'content-type': 'application/json; charset=utf-8', connection: 'close' };
    response.writeHead(refusal.status, headers).end(JSON.stringify({ error: refusal.toBody() }));
  });
  server.on('clientError', (error: NodeJS.ErrnoException, connection) => {
    const isGone = error.code === 'ECONNRESET' || !connection.writable;
    if (isGone && !refused.has(connection)) connection.destroy();
    else refuse(refusals, connection, badHttp(error));
  });
}

/** Converts a Node HTTP error to a `SkepError`. */
function badHttp({ code, message }: NodeJS.ErrnoException): SkepError {
  if (code === 'HPE_HEADER_OVERFLOW') {
    return new SkepError('TooLarge', 'the request headers are larger than 16 KiB');
  }
  if (code === 'ERR_HTTP_REQUEST_TIMEOUT') {
    return new SkepError('Timeout', 'timed out reading the request');
  }
  return new SkepError('InvalidRequest', `invalid HTTP request: ${message}`);
}

/** Refuses clients that do not speak TLS, and logs failed handshakes. */
export function refuseBadTls(server: TlsServer, refusals: RefusalLog): void {
  server.on('tlsClientError', ({ code, message }: NodeJS.ErrnoException, socket) => {
    // A client that disconnects, such as an agent that timed out, was not refused.
    const from = socket.remoteAddress ?? 'an unknown address';
    if (code !== 'ECONNRESET')
      note(refusals, 'Unauthenticated', from, `the TLS handshake failed: ${message}`);
    socket.destroy();
  });
  sortByFirstByte(server, {
    deadlineMs: handshakeDeadlineMs,
    refuse: (connection) => refuse(refusals, connection, notTls),
  });
}

/**
 * Limits unauthenticated connections. Each counts until it presents a valid certificate or, without TLS, until its
 * first request.
 */
export function boundStrangers(server: Server, refusals: RefusalLog): void {
  const known = strangers((from) =>
    note(refusals, 'Busy', from, 'too many unauthenticated connections; the oldest one was closed'),
  );
  server.on('connection', (connection: Socket) => known.add(connection));
  if (server instanceof TlsServer) {
    server.on('secureConnection', (connection: TLSSocket) => {
      if (connection.authorized) known.trust(connection);
    });
  } else {
    server.on('request', ({ socket }) => known.trust(socket));
    server.on('upgrade', ({ socket }) => known.trust(socket));
  }
}
