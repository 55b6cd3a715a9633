/**
 * An engine takes a private CA or plain HTTP only from its own settings, which belong to the operator of the host. But it
 * talks to loopback without TLS. So the agent listens there for one pull, and passes the requests on.
 */
import { randomUUID, timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { pipeline } from 'node:stream/promises';
import type { Source } from '../../model/registry.ts';
import { basicHeader, RegistryClient } from './registry-client.ts';

const connectionsMax = 64;
const passedHeaders = ['content-type', 'content-length', 'content-range', 'docker-content-digest'];

type Listener = (line: object) => void;

export interface Relay {
  /** `127.0.0.1:PORT` */
  readonly host: string;
  /** Made up for this relay, so that other users of the host cannot read from the registry. */
  readonly login: NonNullable<Source['login']>;
  /** Why the registry last gave no answer. The engine knows only that the relay failed. */
  failure(): unknown;
  /** Tells how far each layer is, in the lines that Docker sends during a pull. */
  watch(listener: Listener): void;
  close(): void;
}

export async function openRelay(source: Source): Promise<Relay> {
  const client = new RegistryClient(source);
  const login = { username: 'skep', password: randomUUID() };
  const expected = Buffer.from(basicHeader(login));
  let failure: unknown;
  let listener: Listener | undefined;
  const server = createServer((request, response) => {
    const shown = Buffer.from(request.headers.authorization ?? '');
    response.setHeader('docker-distribution-api-version', 'registry/2.0');
    if (shown.length !== expected.length || !timingSafeEqual(shown, expected))
      return void response.writeHead(401, { 'www-authenticate': 'Basic realm="skep"' }).end();
    if (!/^(?:GET|HEAD) \/v2\//.test(`${request.method} ${request.url}`))
      return void response.writeHead(404).end();
    passOn(client, request, response, listener).catch((error: unknown) => {
      if (response.headersSent || response.destroyed) return;
      failure = error;
      response.writeHead(502).end();
    });
  });
  server.maxConnections = connectionsMax;
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    host: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    login,
    failure: () => failure,
    watch(next) {
      listener = next;
    },
    close: () => server.close().closeAllConnections(),
  };
}

async function passOn(
  client: RegistryClient,
  request: IncomingMessage,
  response: ServerResponse,
  listener: Listener | undefined,
) {
  const over = new AbortController();
  response.once('close', () => over.abort());
  const { url = '', method } = request;
  const { accept, range } = request.headers;
  const answer = await client.ask(url, { method, headers: { accept, range }, signal: over.signal });
  const headers = Object.entries(answer.headers).filter(([name]) => passedHeaders.includes(name));
  if (listener !== undefined && url.includes('/blobs/')) tellLayer(url, answer, listener);
  await pipeline(answer, response.writeHead(answer.statusCode ?? 502, Object.fromEntries(headers)));
}

function tellLayer(id: string, answer: IncomingMessage, listener: Listener): void {
  const progressDetail = { current: 0, total: Number(answer.headers['content-length']) };
  const take = ({ length }: { readonly length: number }): void => {
    progressDetail.current += length;
    listener({ id, status: 'Downloading', progressDetail });
  };
  take({ length: 0 });
  answer.on('data', take).on('end', () => listener({ id, status: 'Pull complete' }));
}
