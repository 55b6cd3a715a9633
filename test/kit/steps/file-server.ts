/** A web server on loopback for downloads and uploads. It records each request. */
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type ServerResponse } from 'node:http';
import { createServer as createTlsServer, type ServerOptions } from 'node:https';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';

interface Request {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
  readonly response: ServerResponse;
}

type Answer = Buffer | ((response: ServerResponse) => unknown);

export const sumOf = (content: Buffer, algorithm = 'sha256'): string =>
  `${algorithm}:${hash(algorithm, content)}`;

export async function fileServer(tls?: ServerOptions) {
  const answers = new Map<string, Answer>();
  const requests: Request[] = [];
  const server = tls ? createTlsServer(tls) : createServer();
  server.on('request', (request, response: ServerResponse) => {
    const { method = '', url = '', headers } = request;
    const answer = (body: Buffer): unknown => {
      requests.push({ method, url, headers, body: body.toString(), response });
      const given = answers.get(url.split('?')[0] ?? '');
      if (given === undefined) return response.writeHead(404).end();
      if (!Buffer.isBuffer(given)) return given(response);
      const etag = `"${sumOf(given)}"`;
      if (headers['if-none-match'] === etag) return response.writeHead(304).end();
      return response.writeHead(200, { etag, 'content-length': given.length }).end(given);
    };
    buffer(request).then(answer, () => undefined);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    host,
    /** Serves `answer` at `path`, and returns the URL. */
    serve(path: string, answer: Answer): string {
      answers.set(path, answer);
      return `${tls ? 'https' : 'http'}://${host}${path}`;
    },
    requestsOf: (path: string) => requests.filter(({ url }) => url.split('?')[0] === path),
    close: (): void => {
      server.closeAllConnections();
      server.close();
    },
  };
}

export type FileServer = Awaited<ReturnType<typeof fileServer>>;
