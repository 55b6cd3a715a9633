/**
 * A registry on loopback, which Docker trusts without TLS. It serves one tiny image, records requests, and can fail or
 * stall. For `page/STATUS` it returns an error page.
 */
import { createHash, randomUUID } from 'node:crypto';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { gzipSync } from 'node:zlib';
import { pack } from 'tar-stream';

export interface Registry {
  /** The served image, as `127.0.0.1:port/name:tag`. */
  readonly image: string;
  /** The registry's address, as `127.0.0.1:port`. */
  readonly host: string;
  /** Returns the number of layer downloads. */
  readonly layerFetches: () => number;
  /** The requests received, such as `HEAD /v2/team/tiny/manifests/1`. */
  readonly requests: readonly string[];
  /** Makes the registry respond to all further requests with this status. */
  failWith(status: number): void;
  /** Points the tag at a new image, and resolves with its digest. */
  renew(): Promise<string>;
  close(): Promise<void>;
}

interface Blob {
  readonly digest: string;
  readonly body: Buffer;
  readonly type: string;
}

const manifestType = 'application/vnd.docker.distribution.manifest.v2+json';
const architectures: Readonly<Record<string, string>> = { x64: 'amd64', arm64: 'arm64' };

interface Oddities {
  /** The OCI architecture name. The image's only file is not a valid executable on any architecture. */
  readonly architecture?: string;
  /** Layers are held back until this resolves. */
  readonly layersAfter?: Promise<void>;
  /** Archives of extra layers beneath the image's own. */
  readonly below?: readonly Buffer[];
  /** Send only three quarters of each layer in `below`, and keep the connection open. */
  readonly stalls?: boolean;
  /** Extra image config, such as `Volumes`. */
  readonly settings?: object;
  /** Whether the tag points to an OCI index that contains the image. */
  readonly isIndex?: boolean;
  /** The required credentials, as `user:password`. */
  readonly login?: string;
}

const errorPage =
  '<!DOCTYPE html><html><body>Unauthorized use is logged. No space left on device.</body></html>';

export async function startRegistry(oddities: Oddities = {}): Promise<Registry> {
  const { layersAfter, stalls, login } = oddities;
  let made = await tinyImage(oddities);
  let failure: number | undefined;
  const requests: string[] = [];
  let layerFetches = 0;
  const server = createServer((request: IncomingMessage, response: ServerResponse) => {
    const path = request.url ?? '';
    const { manifest, index, config, layer, below } = made;
    requests.push(`${request.method} ${path}`);
    if (failure !== undefined) return void response.writeHead(failure).end();
    if (login !== undefined && request.headers.authorization !== `Basic ${btoa(login)}`)
      return refuse(
        response.setHeader('www-authenticate', 'Basic realm="test"'),
        401,
        'UNAUTHORIZED',
        'authentication required',
      );
    if (path === '/v2/') return void response.writeHead(200).end('{}');
    if (path === '/v2/team/private/manifests/1')
      return refuse(response, 401, 'UNAUTHORIZED', 'authentication required');
    const status = /^\/v2\/page\/(\d+)\//.exec(path)?.[1];
    if (status)
      return void response.writeHead(Number(status), { 'content-type': 'text/html' }).end(errorPage);
    const blob = [manifest, index, config, layer, ...below].find(
      ({ digest }) =>
        path === `/v2/team/tiny/blobs/${digest}` || path === `/v2/team/tiny/manifests/${digest}`,
    );
    const found = path === '/v2/team/tiny/manifests/1' ? (oddities.isIndex ? index : manifest) : blob;
    if (found === undefined) return refuse(response, 404, 'MANIFEST_UNKNOWN', 'manifest unknown');
    if (found === layer && request.method === 'GET') layerFetches += 1;
    response.writeHead(200, {
      'content-type': found.type,
      'content-length': found.body.length,
      'docker-content-digest': found.digest,
    });
    if (stalls && below.includes(found) && request.method === 'GET')
      return void response.write(found.body.subarray(0, found.body.length * 0.75));
    const end = () => response.end(request.method === 'HEAD' ? undefined : found.body);
    void Promise.resolve(found === layer ? layersAfter : undefined).then(end);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    image: `${host}/team/tiny:1`,
    host,
    layerFetches: () => layerFetches,
    requests,
    failWith(status) {
      failure = status;
    },
    async renew() {
      made = await tinyImage(oddities);
      return made.manifest.digest;
    },
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

function refuse(response: ServerResponse, status: number, code: string, message: string): void {
  response.writeHead(status, { 'content-type': 'application/json' });
  response.end(JSON.stringify({ errors: [{ code, message }] }));
}

async function tinyImage({
  architecture = architectures[process.arch] ?? process.arch,
  below = [],
  settings,
}: Oddities) {
  // Unique content, so that no pull is satisfied by an image from an earlier run.
  const content = `made by ${process.pid} as ${randomUUID()}\n`;
  const archive = pack();
  archive.entry({ name: 'marker', mode: 0o755 }, content);
  archive.finalize();
  const parts: Uint8Array[] = [];
  for await (const part of archive) parts.push(part as Uint8Array);
  const tar = Buffer.concat(parts);
  const packed = (data: Buffer) => blob(gzipSync(data), 'application/vnd.docker.image.rootfs.diff.tar.gzip');
  const [layer, lower] = [packed(tar), below.map(packed)];
  const config = blob(
    JSON.stringify({
      architecture,
      os: 'linux',
      config: { Cmd: ['/marker'], ...settings },
      rootfs: { type: 'layers', diff_ids: [...below, tar].map(digestOf) },
    }),
    'application/vnd.docker.container.image.v1+json',
  );
  const describe = ({ type, body, digest }: Blob) => ({ mediaType: type, size: body.length, digest });
  const manifest = blob(
    JSON.stringify({
      schemaVersion: 2,
      mediaType: manifestType,
      config: describe(config),
      layers: [...lower, layer].map(describe),
    }),
    manifestType,
  );
  const mediaType = 'application/vnd.oci.image.index.v1+json';
  const manifests = [{ ...describe(manifest), platform: { os: 'linux', architecture } }];
  const index = blob(JSON.stringify({ schemaVersion: 2, mediaType, manifests }), mediaType);
  return { manifest, index, config, layer, below: lower };
}

function blob(content: string | Buffer, type: string): Blob {
  const body = Buffer.from(content);
  return { digest: digestOf(body), body, type };
}

const digestOf = (body: Buffer): string => `sha256:${createHash('sha256').update(body).digest('hex')}`;
