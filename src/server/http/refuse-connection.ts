/**
 * Handles connections that do not speak TLS or HTTP correctly, or show no certificate. They get an understandable
 * answer, a line in the log, and cannot use up all connections.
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

// The first byte shows whether a client speaks TLS. If it does not, it probably speaks HTTP, so it gets the reason as
// an HTTP answer. Otherwise its connection would just end.

/** The first byte of a TLS handshake. */
const handshakeRecord = 0x16;

interface FirstByteOptions {
  /** A client that sends nothing for so long is disconnected. */
  readonly deadlineMs: number;
  /** Answers a client that does not speak TLS, and ends the connection. */
  refuse(connection: Socket): void;
}

/** Passes on only connections that begin with TLS. */
function sortByFirstByte(server: TlsServer, { deadlineMs, refuse }: FirstByteOptions): void {
  const handshakes = server.listeners('connection') as ((connection: Socket) => void)[];
  server.removeAllListeners('connection');
  server.on('connection', (connection: Socket) => {
    const giveUp = (): void => void connection.destroy();
    connection.setTimeout(deadlineMs, giveUp);
    // Without a listener, the error of a client that resets the connection would end the process.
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

// Only a limited number of connections without a certificate is kept. So nobody can block the others with thousands of
// silent connections.

/** A new host, or a user without a certificate, needs such a connection for one second. */
const strangersMax = 1_024;

interface Strangers {
  /**
   * Adds a connection without a certificate. If there are too many, the oldest connection of the busiest address ends.
   */
  add(connection: Socket): void;
  /** The connection has shown a valid certificate and no longer counts. */
  trust(connection: Pick<Socket, 'remoteAddress' | 'remotePort'>): void;
  readonly count: number;
}

/** @param ended called for each connection that had to end */
export function strangers(ended: (from: string) => void, max: number = strangersMax): Strangers {
  /** By address, then by port, the oldest first. */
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

/** Answers in HTTP and ends the connection. */
function refuse(refusals: RefusalLog, connection: Duplex, refusal: SkepError): void {
  // Further data of this client cannot be HTTP either.
  if (refused.has(connection)) return;
  refused.add(connection);
  const from = connection instanceof Socket ? connection.remoteAddress : undefined;
  note(refusals, refusal.code, from, refusal.message);
  const timer = setTimeout(() => connection.destroy(), lingerMs);
  connection.once('close', () => clearTimeout(timer));
  connection.end(httpRefusal(refusal));
  connection.resume();
}

/** Refuses requests that are not HTTP, too large or too slow. */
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

/** Translates an error of Node. */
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
  server.on('tlsClientError', (error, socket) => {
    note(refusals, 'Unauthenticated', socket.remoteAddress, `the TLS handshake failed: ${error.message}`);
    socket.destroy();
  });
  sortByFirstByte(server, {
    deadlineMs: handshakeDeadlineMs,
    refuse: (connection) => refuse(refusals, connection, notTls),
  });
}

/** A client counts until it has shown a valid certificate. Without TLS it counts until its first request. */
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
