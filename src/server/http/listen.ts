/** Opens the API on the local socket and on a TCP port. */

import { createServer, type Server } from 'node:http';
import { createServer as createTlsServer, type Server as TlsServer } from 'node:https';
import type { AddressInfo, Socket as NetSocket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import type { Clock, Timer } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import { withPort } from '../../model/address.ts';
import type { Replica } from '../../store/replica.ts';
import type { Api } from './app.ts';
import { hasLapsed, isOfDropped, markLocal } from './identify.ts';
import { boundStrangers, refuseBadHttp, refuseBadTls } from './refuse-connection.ts';
import { answerServerName, caSetIn, type RenewedTls, tlsServerOptions } from './tls-options.ts';
import { listening, listenUnix } from './unix-socket.ts';

export interface ListenOptions {
  readonly socketPath?: string | undefined;
  /** Members of this group can use the socket. If there is no such group, only root can. */
  readonly socketGroup: string;
  readonly host: string;
  /** Use 0 to let the kernel choose a port. */
  readonly port: number;
  readonly log: Log;
  /** If unset, the TCP listener is plain HTTP on loopback only. */
  readonly tls?: TlsListening | undefined;
}

export interface TlsListening {
  readonly source: RenewedTls;
  readonly replica: Replica;
  readonly clock: Clock;
}

export interface Listening {
  /** The TCP address: `host:port`. */
  readonly address: string;
  /** Stops accepting connections, closes existing ones and closes the API. */
  close(): Promise<void>;
}

const requestDeadlineMs = 30_000;

/**
 * Throws `ResourceConflict` when the port is in use, or another agent uses the socket. Throws `InvalidConfig` when one
 * of them cannot be opened. A socket that no agent uses any more is replaced.
 */
export async function listenApi(api: Api, options: ListenOptions): Promise<Listening> {
  await api.app.ready();
  const servers: Server[] = [];
  const connections = new Set<NetSocket>();
  let stopGuard = (): void => undefined;
  const close = async (): Promise<void> => {
    stopGuard();
    const closing = servers.map(closeServer);
    await api.close();
    // Any remaining connection is unresponsive and must not block shutdown.
    for (const connection of connections) connection.destroy();
    await Promise.all(closing);
  };
  try {
    const tcp = options.tls === undefined ? plainServer(api) : tlsServer(api, options.tls.source);
    boundStrangers(tcp, api.refusals);
    serve(tcp, api, connections);
    if (options.tls !== undefined) stopGuard = guardConnections(connections, options.tls, options.log);
    await listenTcp(tcp, options);
    servers.push(tcp);
    if (options.socketPath !== undefined) {
      const unix = plainServer(api);
      unix.on('connection', markLocal);
      serve(unix, api, connections);
      await listenUnix(unix, options.socketPath, options);
      servers.push(unix);
    }
    const { port } = tcp.address() as AddressInfo;
    return { address: withPort(options.host, port), close };
  } catch (error) {
    await close();
    throw error;
  }
}

const limits = {
  requestTimeout: requestDeadlineMs,
  headersTimeout: requestDeadlineMs / 2,
  connectionsCheckingInterval: 5_000,
};

function plainServer(api: Api): Server {
  return createServer(limits, (request, response) => api.app.routing(request, response));
}

function tlsServer(api: Api, source: RenewedTls): TlsServer {
  const handle: Parameters<typeof createTlsServer>[1] = (request, response) =>
    api.app.routing(request, response);
  const options = { ...tlsServerOptions(source.current()), SNICallback: answerServerName(source) };
  const server = createTlsServer({ ...limits, ...options }, handle);
  const stop = source.onChange(() => server.setSecureContext(tlsServerOptions(source.current())));
  server.once('close', stop);
  refuseBadTls(server, api.refusals);
  return server;
}

function serve(server: Server, api: Api, connections: Set<NetSocket>): void {
  for (const event of ['connection', 'secureConnection']) {
    server.on(event, (connection: NetSocket | TLSSocket) => {
      connections.add(connection);
      connection.once('close', () => connections.delete(connection));
    });
  }
  server.on('upgrade', (request, connection, head) => api.upgrade(request, connection, head));
  refuseBadHttp(server, api.refusals);
}

/** How often connections are checked for expired certificates. */
const guardEveryMs = 30_000;

/** Ends connections whose certificate was revoked or has expired. Returns a function that stops the check. */
function guardConnections(
  connections: ReadonlySet<NetSocket>,
  { source, replica, clock }: TlsListening,
  log: Log,
): () => void {
  let trusted = caSetIn(source.current().ca);
  const look = (): void => {
    for (const connection of connections) {
      if (!hasLapsed(replica.state, connection, clock.now()) && !isOfDropped(connection, trusted)) continue;
      log.warn('api.connection_ended', {
        from: connection.remoteAddress,
        reason: 'its certificate is no longer valid',
      });
      connection.destroy();
    }
  };
  let timer: Timer;
  const beat = (): void => {
    look();
    timer = clock.after(guardEveryMs, beat);
  };
  timer = clock.after(guardEveryMs, beat);
  const unsubscribe = replica.subscribe((touched) => {
    if (touched.revoked || touched.all) look();
  });
  const stopTrust = source.onChange(() => {
    trusted = caSetIn(source.current().ca);
    look();
  });
  return () => {
    timer.cancel();
    unsubscribe();
    stopTrust();
  };
}

function closeServer(server: Server): Promise<void> {
  return new Promise((resolve) => server.close(() => resolve()));
}

async function listenTcp(server: Server, { host, port }: ListenOptions): Promise<void> {
  try {
    await listening(server, () => server.listen(port, host));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'EADDRINUSE') {
      throw new SkepError('ResourceConflict', `port ${port} on ${host} is in use by another process`, {
        field: 'port',
        hint: `find the process with \`ss -ltnp 'sport = :${port}'\` and stop it, or configure another port for this agent`,
        cause: error,
      });
    }
    throw new SkepError('InvalidConfig', `cannot listen on ${withPort(host, port)}: ${messageOf(error)}`, {
      field: 'host',
      hint: "use one of this host's addresses, as listed by 'ip address'",
      cause: error,
    });
  }
}
