/** Tests how a cell checks a real registry for newer images. A proxy records each request. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createServer, type RequestListener, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { imageNews } from '../../../src/agent/docker/registry-watch.ts';
import { silentLog } from '../../../src/base/log.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import type { Source } from '../../../src/model/registry.ts';
import { type DockerRegistry, dockerRegistry, noRegistry } from '../../kit/images/docker-registry.ts';
import { because } from '../../kit/skips.ts';

const login = { username: 'ann', password: 'secret' };
const digestOf = (text: string): string => `sha256:${createHash('sha256').update(text).digest('hex')}`;
const mediaType = 'application/vnd.oci.image.index.v1+json';
/** An empty index is the smallest manifest that a tag can point to. */
const manifest = (name: string) =>
  JSON.stringify({ schemaVersion: 2, mediaType, manifests: [], annotations: { name } });
const of = (name: string): string => digestOf(manifest(name));

const ask = (image: string, sources: Source[], wantsMajor = false, more = {}) =>
  imageNews(
    { clock: systemClock, log: silentLog },
    { image, sources, wantsMajor, ...more },
    new AbortController().signal,
  );

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

describe.skipIf(because(noRegistry))('docker-registry', () => {
  let registry: DockerRegistry;
  beforeAll(async () => {
    registry = await dockerRegistry({ wantsLogin: true });
    const headers = { authorization: `Basic ${btoa('ann:secret')}`, 'content-type': mediaType };
    const tags = {
      '17.2': 'a',
      '17.4': 'b',
      '17.5-rc1': 'c',
      '17.6-alpine': 'd',
      '18.0': 'e',
      17: 'b',
      latest: 'b',
    };
    for (const [tag, name] of Object.entries(tags)) {
      const url = `http://${registry.host}/v2/db/manifests/${tag}`;
      expect((await fetch(url, { method: 'PUT', headers, body: manifest(name) })).status).toBe(201);
    }
  });
  afterAll(() => registry.close());

  async function counted() {
    const seen: string[] = [];
    const host = await serve((asked, answer) => {
      const { method, url, headers } = asked;
      if (headers.authorization) seen.push(`${method} ${url?.replace('/v2/db/', '')}`);
      request(`http://${registry.host}${url}`, { method, headers }, (real) =>
        real.pipe(answer.writeHead(real.statusCode ?? 0, real.headers)),
      ).end();
    });
    return { host, seen };
  }

  test('checks a version tag with two HEAD requests and a tag listing, without fetching a manifest', async () => {
    const { host, seen } = await counted();
    expect(await ask(`${host}/db:17.2`, [{ host, login }])).toEqual({
      digest: of('a'),
      later: { tag: '17.4', digest: of('b') },
    });
    expect(seen).toEqual(['HEAD manifests/17.2', 'GET tags/list?n=1000', 'HEAD manifests/17.4']);
  });

  test('checks a floating tag with one HEAD request, and more only to find the major version of latest', async () => {
    const { host, seen } = await counted();
    expect(await ask(`${host}/db:17`, [{ host, login }], true)).toEqual({ digest: of('b') });
    expect(await ask(`${host}/db`, [{ host, login }])).toEqual({ digest: of('b') });
    expect(seen.splice(0)).toEqual(['HEAD manifests/17', 'HEAD manifests/latest']);
    expect(await ask(`${host}/db`, [{ host, login }], true)).toEqual({ digest: of('b'), major: '17' });
    expect(seen.filter((line) => !line.startsWith('HEAD'))).toEqual(['GET tags/list?n=1000']);
  });

  test('finds a newer version even if the current tag was deleted', async () => {
    const { host } = registry;
    expect((await ask(`${host}/db:17.1`, [{ host, login }])).later).toEqual({ tag: '17.4', digest: of('b') });
  });

  test('tries the mirror first and falls back to the registry', async () => {
    const { host, seen } = await counted();
    const broken = await serve((_asked, answer) => answer.writeHead(500).end());
    const mirror = { host: registry.host, mirror: registry.host, login };
    expect((await ask(`${host}/db:17`, [mirror, { host, login }])).digest).toBe(of('b'));
    expect(seen).toEqual([]);
    expect(
      await ask(`${host}/db:17`, [
        { host: broken, mirror: broken },
        { host, login },
      ]),
    ).toEqual({ digest: of('b') });
  });

  test('reports invalid credentials without the password', async () => {
    const { host } = registry;
    const { failure } = await ask(`${host}/db:17`, [{ host, login: { ...login, password: 'wrong' } }]);
    expect(failure).toBe(
      `${host}: the request for the tag 17 failed with HTTP status 401 (valid credentials required)`,
    );
  });

  test('trusts the CA configured in the cluster', async () => {
    const secure = await dockerRegistry({ hasTls: true });
    onTestFinished(() => secure.close());
    const { host } = secure;
    expect((await ask(`${host}/db:17`, [{ host, ca: readFileSync(secure.ca, 'utf8') }])).failure).toMatch(
      /404/,
    );
    expect((await ask(`${host}/db:17`, [{ host, plainHttp: false }])).failure).toMatch(/certificate|CA/);
  });
});

test.each([
  [{ 'retry-after': '120' }, 120_000],
  [{ 'retry-after': '99999999999' }, 7 * 86_400_000],
  [{ 'retry-after': 'Fri, 01 Jan 2100 00:00:00 GMT' }, 7 * 86_400_000],
  [{}, 3_600_000],
])('status 429 with %j means a pause of %i ms', async (headers, retryAfterMs) => {
  const host = await serve((_asked, answer) => answer.writeHead(429, headers).end());
  expect(await ask(`${host}/db:17.2`, [])).toMatchObject({ retryAfterMs });
});

test.each([
  [3, { later: { tag: '17.3', digest: of('a') } }],
  [200, { later: { tag: '17.200', digest: of('a') } }],
  [Infinity, { failure: expect.stringContaining('too long: Skep stopped after 2000 pages') }],
])('handles a tag list of %d pages', async (pages, news) => {
  const host = await serve(({ method, url = '' }, answer) => {
    if (method === 'HEAD') return void answer.writeHead(200, { 'docker-content-digest': of('a') }).end();
    const page = Number(/last=(\d+)/.exec(url)?.[1] ?? 0) + 1;
    const link = page < pages ? { link: `</v2/db/tags/list?last=${page}>; rel="next"` } : {};
    answer.writeHead(200, link).end(JSON.stringify({ tags: [`17.${page}`] }));
  });
  expect(await ask(`${host}/db:17.1`, [])).toMatchObject({ digest: of('a'), ...news });
});

test('finds a version among 200,000 commit tags, over one connection', async () => {
  const ports = new Set<number | undefined>();
  const host = await serve(({ method, url = '', socket }, answer) => {
    if (method === 'HEAD') return void answer.writeHead(200, { 'docker-content-digest': of('a') }).end();
    ports.add(socket.remotePort);
    const page = Number(/last=(\d+)/.exec(url)?.[1] ?? 0) + 1;
    if (page > 200) return void answer.end('{"tags":["17.2"]}');
    const tags = Array.from({ length: 1_000 }, (_, at) => `commit-${page}-${at}`);
    answer
      .writeHead(200, { link: `</v2/db/tags/list?last=${page}>; rel="next"` })
      .end(JSON.stringify({ tags }));
  });
  expect((await ask(`${host}/db:17.1`, [])).later?.tag).toBe('17.2');
  expect(ports.size).toBe(1);
});

test('finds the version of latest despite many higher tags', async () => {
  const tags = [...Array.from({ length: 80 }, (_, patch) => `14.3.${patch}`), '20.04.1', '5.0.2', '5.0.3'];
  const host = await serve(({ url = '' }, answer) => {
    const digest = of(url.replace('latest', '5.0.3'));
    answer.writeHead(200, { 'docker-content-digest': digest }).end(JSON.stringify({ tags }));
  });
  expect((await ask(`${host}/db`, [], true)).major).toBe('5');
});

test("compares a moved tag only for the cells' platforms, and only once", async () => {
  let reads = 0;
  const host = await serve(({ method, url = '' }, answer) => {
    if (method === 'GET') reads += 1;
    const manifests = Object.entries({ amd64: of('same'), arm64: of(url) }).map(([architecture, digest]) => ({
      digest,
      platform: { os: 'linux', architecture },
    }));
    answer
      .writeHead(200, { 'docker-content-digest': of('new'), 'content-type': mediaType })
      .end(JSON.stringify({ manifests }));
  });
  const sameAs = async (platforms: string[], differsFrom?: string) =>
    (await ask(`${host}/db`, [], false, { platforms, running: [{ digest: of('old'), differsFrom }] })).sameAs;
  expect([await sameAs(['linux/arm64'], of('new')), reads]).toEqual([undefined, 0]);
  expect(await sameAs(['linux/x64'])).toEqual([of('old')]);
  expect(await sameAs(['linux/x64', 'linux/arm64'])).toEqual([]);
});
