/**
 * A loopback proxy for a single pull. Engines accept a private CA or plain HTTP only through their own settings, which
 * belong to the host's operator, but they do not require TLS on loopback.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { pipeline } from 'node:stream/promises';
import type { Source } from '../../model/registry.ts';
import { type LoopbackRegistry, listenOnLoopback } from './loopback-registry.ts';
import { RegistryClient } from './registry-client.ts';

const passedHeaders = ['content-type', 'content-length', 'content-range', 'docker-content-digest'];

type Listener = (line: object) => void;

export interface Relay extends LoopbackRegistry {
  /** The last error reaching the registry. The engine only sees that the relay failed. */
  failure(): unknown;
  /** Reports each layer's progress in the format of Docker's pull output. */
  watch(listener: Listener): void;
}

export async function openRelay(source: Source): Promise<Relay> {
  const client = new RegistryClient(source);
  let failure: unknown;
  let listener: Listener | undefined;
  const registry = await listenOnLoopback((request, response) => {
    if (!/^(?:GET|HEAD) \/v2\//.test(`${request.method} ${request.url}`))
      return void response.writeHead(404).end();
    passOn(client, request, response, listener).catch((error: unknown) => {
      if (response.headersSent || response.destroyed) return;
      failure = error;
      response.writeHead(502).end();
    });
  });
  return {
    ...registry,
    failure: () => failure,
    watch(next) {
      listener = next;
    },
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
