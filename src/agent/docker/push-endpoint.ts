/** A minimal registry that accepts layers and a config. It rejects manifests, so no push completes. */
import { randomUUID } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Bytes } from './archive-files.ts';
import { type LoopbackRegistry, listenOnLoopback } from './loopback-registry.ts';

export interface PushTaker {
  /** Called on a blob request, which shows that the engine has found the image. */
  onBegun(): void;
  /** Whether the engine may skip this blob. */
  has(digest: string): boolean;
  take(upload: string, data: Bytes): Promise<void>;
  onError(error: unknown): void;
}

export function openPushEndpoint(taker: PushTaker): Promise<LoopbackRegistry> {
  return listenOnLoopback((request, response) => {
    answer(taker, request, response).catch(taker.onError);
  });
}

async function answer(taker: PushTaker, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { pathname: path, searchParams } = new URL(request.url ?? '', 'http://loopback');
  const end = (status: number, headers = {}) => void response.writeHead(status, headers).end();
  if (path === '/v2/') return end(200);
  const [, blob] = path.split('/blobs/');
  if (blob === undefined) return end(403);
  taker.onBegun();
  switch (request.method ?? '') {
    case 'HEAD':
      // The size is only used in the manifest.
      return taker.has(blob) ? end(200, { 'content-length': 1, 'docker-content-digest': blob }) : end(404);
    case 'POST':
      return end(202, { location: `${path}${randomUUID()}` });
    case 'PATCH': {
      const count = { bytes: 0 };
      await taker.take(blob, counted(request, count));
      return end(202, { location: path, range: `0-${count.bytes - 1}` });
    }
    case 'PUT':
      return end(201, { 'docker-content-digest': searchParams.get('digest') ?? '' });
    default:
      return end(405);
  }
}

async function* counted(source: Bytes, count: { bytes: number }): Bytes {
  for await (const data of source) {
    count.bytes += data.length;
    yield data;
  }
}
