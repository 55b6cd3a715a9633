/**
 * The subset of S3 that restic uses, on loopback. Its single bucket does not exist initially. Authentication checks
 * only the key ID.
 */
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';

type Answer = [status: number, body: string | Buffer, headers?: Record<string, string>];

const refusal = (status: number, code: string, message: string): Answer => [
  status,
  `<Error><Code>${code}</Code><Message>${message}</Message></Error>`,
];

/** Without TLS, clients sign each chunk of an upload. */
function unchunked(body: Buffer): Buffer {
  const chunks: Buffer[] = [];
  for (let at = 0, size = 1; size > 0; at += size + 2) {
    size = Number.parseInt(body.toString('latin1', at, at + 10), 16);
    at = body.indexOf('\r\n', at) + 2;
    chunks.push(body.subarray(at, at + size));
  }
  return Buffer.concat(chunks);
}

function listing(objects: Map<string, Buffer>, prefix: string): string {
  const entries = [...objects]
    .filter(([key]) => key.startsWith(prefix))
    .map(([key, { length }]) => `<Contents><Key>${key}</Key><Size>${length}</Size></Contents>`);
  return `<ListBucketResult>${entries.join('')}</ListBucketResult>`;
}

export async function fakeS3(keyId: string, quotaBytes = Infinity) {
  const objects = new Map<string, Buffer>();
  let hasBucket = false;
  const answer = ({ method, url = '', headers }: IncomingMessage, body: Buffer): Answer => {
    if (!headers.authorization?.includes(`Credential=${keyId}/`))
      return refusal(403, 'SignatureDoesNotMatch', 'The request signature we calculated does not match');
    const { pathname, searchParams } = new URL(url, 'http://localhost');
    const key = pathname.split('/').slice(2).join('/');
    hasBucket ||= method === 'PUT' && key === '';
    if (!hasBucket) return refusal(404, 'NoSuchBucket', 'The specified bucket does not exist');
    if (searchParams.has('location')) return [200, '<LocationConstraint></LocationConstraint>'];
    if (key === '') return [200, listing(objects, searchParams.get('prefix') ?? '')];
    if (method === 'DELETE') return [objects.delete(key) ? 204 : 404, ''];
    if (
      method === 'PUT' &&
      [...objects.values(), body].reduce((sum, { length }) => sum + length, 0) > quotaBytes
    )
      return refusal(400, 'XMinioAdminBucketQuotaExceeded', 'Bucket quota exceeded');
    if (method === 'PUT') objects.set(key, headers['x-amz-decoded-content-length'] ? unchunked(body) : body);
    const object = objects.get(key);
    if (object === undefined) return refusal(404, 'NoSuchKey', 'The specified key does not exist.');
    const facts = { etag: `"${hash('md5', object)}"`, 'last-modified': new Date(0).toUTCString() };
    if (method === 'PUT') return [200, '', facts];
    const [, from, to] = /(\d+)-(\d*)/.exec(headers.range ?? '') ?? [];
    if (from === undefined) return [200, object, facts];
    return [206, object.subarray(Number(from), to ? Number(to) + 1 : undefined), facts];
  };
  const server = createServer((request, response) => {
    void buffer(request).then((body) => {
      const [status, text, headers] = answer(request, body);
      return response.writeHead(status, { ...headers, 'content-length': text.length }).end(text);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const close = () => new Promise<void>((resolve) => server.close(() => resolve()).closeAllConnections());
  onTestFinished(close);
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, close };
}
