/** A registry listener for a single pull or push. It uses loopback, where engines do not need TLS. */
import { randomUUID, timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Source } from '../../model/registry.ts';
import { basicHeader } from './registry-client.ts';

const connectionsMax = 64;

export interface LoopbackRegistry {
  /** The registry's address, as `127.0.0.1:PORT`. */
  readonly host: string;
  /** One-time credentials that keep out the host's other users. */
  readonly login: NonNullable<Source['login']>;
  /** Whether a client has authenticated. */
  wasReached(): boolean;
  close(): void;
}

export async function listenOnLoopback(answer: RequestListener): Promise<LoopbackRegistry> {
  const login = { username: 'skep', password: randomUUID() };
  const expected = Buffer.from(basicHeader(login));
  let wasReached = false;
  // A large layer can exceed Node's five-minute timeout. The engine call enforces the deadline instead.
  const server = createServer({ requestTimeout: 0, headersTimeout: 60_000 }, (request, response) => {
    const shown = Buffer.from(request.headers.authorization ?? '');
    response.setHeader('docker-distribution-api-version', 'registry/2.0');
    if (shown.length !== expected.length || !timingSafeEqual(shown, expected))
      return void response.writeHead(401, { 'www-authenticate': 'Basic realm="skep"' }).end();
    wasReached = true;
    answer(request, response);
  });
  server.maxConnections = connectionsMax;
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    host: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    login,
    wasReached: () => wasReached,
    close: () => server.close().closeAllConnections(),
  };
}
