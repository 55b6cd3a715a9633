/** Uses real HTTP on loopback. A local socket stands in for the process that connects from a container. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { httpProxy } from '../../../test/kit/http-proxy.ts';
import { tarOf } from '../../../test/kit/steps/archives.ts';
import { type FileServer, fileServer, sumOf } from '../../../test/kit/steps/file-server.ts';
import { until } from '../../../test/kit/wait.ts';
import { systemClock as clock } from '../../base/node/system-clock.ts';
import type { DownloadStep } from '../../model/step-tree.ts';
import type { ProcessStream } from '../runtime.ts';
import { containerHttp } from './container-http.ts';
import { requestFailure } from './core/step-error.ts';
import type { StepPlace } from './ports.ts';
import type { Call } from './runner.ts';
import { Transfers, transferLimits } from './transfers.ts';

let files: FileServer;
let directory: string;
beforeEach(async () => {
  files = await fileServer();
  directory = mkdtempSync(join(tmpdir(), 'skep-transfers-'));
});
afterEach(() => {
  files.close();
  rmSync(directory, { recursive: true });
});

/** The container `walled` has no network access, and `files.test` resolves only inside containers. */
async function start(
  { containerId, signal }: Call,
  [, host = '', port]: readonly string[],
): Promise<ProcessStream> {
  const socket = connect({ host: host.replace('files.test', '127.0.0.1'), port: Number(port), signal }).on(
    'error',
    () => undefined,
  );
  async function* output(): AsyncGenerator<object, void, void> {
    if (containerId === 'walled') return yield { stream: 'stderr', data: Buffer.from('nc: timed out') };
    await once(socket, 'connect');
    yield { stream: 'stdout', data: Buffer.from('+') };
    for await (const data of socket) yield { stream: 'stdout', data };
  }
  const write = async (data: Uint8Array) => void socket.write(data);
  return { output: output(), write, endInput: () => socket.destroy() } as unknown as ProcessStream;
}

function cell(limits: Partial<typeof transferLimits> = {}) {
  const [work, cache] = [join(directory, 'work'), join(directory, 'cache')];
  for (const path of [work, cache]) mkdirSync(path);
  const unpacked: string[] = [];
  const claimed = new Set<string | undefined>();
  const runner = {
    async call({ input }: Call, verb: string, number?: string) {
      if (input && verb === 'unpack')
        unpacked.push(/content \w+/.exec((await buffer(input)).toString())?.[0] ?? '');
      return verb === 'claim' && !claimed.has(number) && claimed.add(number) ? 'first' : '';
    },
    async *output() {
      yield Buffer.from('report');
    },
  };
  const http = (id: string) => containerHttp({ start }, clock, id);
  const transfers = new Transfers({
    runner,
    http,
    clock,
    work,
    cache,
    limits: { ...transferLimits, retryMs: 1, ...limits },
  });
  const place = {
    containerId: 'c',
    number: 0,
    application: 'shop',
    diskMb: 1,
    signal: new AbortController().signal,
  };
  return {
    unpacked,
    left: () => [...readdirSync(work), ...readdirSync(cache).filter((name) => !name.includes('.'))],
    download: (from: string, { checksum, ...given }: Partial<StepPlace & DownloadStep> = {}) =>
      transfers.download({ ...place, ...given }, { kind: 'download', from, to: '/app', checksum }),
    upload: (to: string) => transfers.upload(place, { kind: 'upload', from: '/out', to, method: 'PUT' }),
  };
}

const archive = (name: string) => tarOf([{ name: 'file', content: `content ${name}` }]);
const statuses = (path: string) => files.requestsOf(path).map(({ response }) => response.statusCode);

test('[diego 35] caches by application, URL and checksum, and revalidates with the server', async () => {
  const { download, unpacked } = cell();
  const url = files.serve('/a', await archive('one'));
  await Promise.all([download(url), download(url)]);
  await download(url, { application: 'blog' });
  await download(url, { checksum: sumOf(await archive('one')) });
  await download(files.serve('/a', await archive('two')));
  expect(statuses('/a')).toEqual([200, 304, 200, 200, 200]);
  expect(unpacked.map((one) => one.slice(-3))).toEqual(['one', 'one', 'one', 'one', 'two']);
});

test("downloads, uploads and callbacks connect from the container, and not through the host's proxy", async () => {
  const proxy = await httpProxy();
  const { download, upload } = cell();
  const named = (url: string) => url.replace('127.0.0.1', 'files.test');
  await download(named(files.serve('/a', await archive('one'))));
  await upload(named(files.serve('/up', (response) => response.end())));
  const url = named(files.serve('/done', (response) => response.end()));
  const callback = {
    url,
    method: 'POST',
    headers: {},
    silenceMs: 60_000,
    signal: new AbortController().signal,
  } as const;
  await containerHttp({ start }, clock, 'c')(callback, async () => undefined);
  expect([['/a', '/up', '/done'].flatMap(statuses), proxy.requests]).toEqual([[200, 200, 200], []]);
});

test('a cache hit requires the same access as a download', async () => {
  const { download, unpacked } = cell();
  const [url, checksum] = [files.serve('/a', await archive('one')), sumOf(await archive('one'))];
  await download(url, { checksum });
  await expect(download(url, { checksum, containerId: 'walled' })).rejects.toThrow('cannot connect');
  files.serve('/a', (response) => response.writeHead(403).end());
  await expect(download(url, { checksum })).rejects.toThrow('responded with status 403');
  expect(unpacked).toHaveLength(1);
  files.serve('/a', (response) => response.writeHead(200).write('the cell does not wait for this'));
  await download(url, { checksum });
  expect(unpacked).toEqual(['content one', 'content one']);
});

test.each([true, false])(
  'downloads again if the cached copy is corrupt (with checksum: %s)',
  async (hasSum) => {
    const { download, unpacked, left } = cell();
    const whole = await archive('one');
    const [url, checksum] = [files.serve('/a', whole), hasSum ? sumOf(whole) : undefined];
    await download(url, { checksum });
    writeFileSync(
      join(directory, 'cache', left()[0] ?? ''),
      hasSum ? await archive('rot') : whole.subarray(0, 515),
    );
    await download(url, { checksum });
    await download(url, { checksum });
    expect([statuses('/a'), [...new Set(unpacked)]]).toEqual([[200, 200, 304], ['content one']]);
  },
);

test('the cache stays within its size limit', async () => {
  const { download, left } = cell({ cacheMb: 5_000 / 2 ** 20 });
  for (const name of ['a', 'b', 'c', 'd']) await download(files.serve(`/${name}`, await archive(name)));
  expect(left()).toHaveLength(2);
});

test('[diego 34] fails on a checksum mismatch without extracting or caching anything', async () => {
  const { download, unpacked, left } = cell();
  const checksum = sumOf(Buffer.from('other'), 'md5');
  await expect(download(files.serve('/a', await archive('one')), { checksum })).rejects.toThrow(
    'checksum mismatch',
  );
  expect([unpacked, left()]).toEqual([[], []]);
});

test('[diego 175] a server that misbehaves fails the download, and no error shows the URL', async () => {
  const { download, left } = cell();
  const flood = (response: NodeJS.WritableStream): void => {
    response.write(Buffer.alloc(65_536), (error) => error ?? flood(response));
  };
  const errorOf = (path: string, answer: Parameters<FileServer['serve']>[1]) =>
    download(`${files.serve(path, answer).replace('//', '//ann:s3cret@')}?token=s3cret`).catch(
      ({ message }: Error) => message.replace(files.host, 'HOST'),
    );
  expect([
    await errorOf('/endless', flood),
    await errorOf('/huge', (response) => response.writeHead(200, { 'content-length': 2 ** 40 }).write('x')),
    await errorOf('/short', (response) =>
      response.writeHead(200, { 'content-length': 9 }).write('x', () => response.destroy()),
    ),
    await errorOf('/circle', (response) => response.writeHead(302, { location: '/circle?s3cret' }).end()),
    await errorOf('/file', (response) => response.writeHead(302, { location: 'file:///s3cret' }).end()),
    await errorOf('/busy', (response) => response.writeHead(503).end('s3cret')),
  ]).toEqual([
    'its size is more than the limit of 1 MiB',
    'its size is more than the limit of 1 MiB',
    expect.stringMatching(/^the connection to HOST closed unexpectedly/),
    'it was redirected more than 5 times',
    'its URL is not a valid HTTP or HTTPS URL',
    'HOST responded with status 503',
  ]);
  expect([statuses('/busy'), left()]).toEqual([[503, 503, 503], []]);
  expect(files.requestsOf('/busy')[0]?.headers.authorization).toBe(`Basic ${btoa('ann:s3cret')}`);
});

test('sends no request to a server with an untrusted certificate', async () => {
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', '-'];
  const pem = execFileSync('openssl', ['req', '-x509', ...key, '-subj', '/CN=files'], { stdio: 'pipe' });
  const secure = await fileServer({ key: pem, cert: pem });
  onTestFinished(secure.close);
  await expect(cell().download(secure.serve('/a', await archive('a')))).rejects.toThrow('SELF_SIGNED_CERT');
  expect(secure.requestsOf('/a')).toEqual([]);
});

test('a server that never answers fails the download', async () => {
  const url = files.serve('/never', () => undefined);
  await expect(cell({ silenceMs: 30 }).download(url)).rejects.toThrow('sent nothing for 30ms');
});

test('times out a download that trickles forever', async () => {
  const url = files.serve('/slow', (response) => {
    const timer = setInterval(() => response.write('x'), 5);
    response.on('close', () => clearInterval(timer));
  });
  await expect(cell({ totalMs: 100 }).download(url)).rejects.toThrow('took longer than 100ms');
});

test('[diego 175] limits concurrent downloads, and can cancel both queued and active ones', async () => {
  const { download } = cell({ atOnce: 1 });
  const [first, second] = [new AbortController(), new AbortController()];
  const fetching = download(
    files.serve('/a', (response) => response.write('x')),
    { signal: first.signal },
  );
  await until(() => files.requestsOf('/a').length > 0);
  const waiting = download(files.serve('/b', await archive('b')), { signal: second.signal });
  await clock.sleep(20, first.signal);
  second.abort(new Error('second'));
  await expect(waiting).rejects.toThrow('second');
  first.abort(new Error('first'));
  await expect(fetching).rejects.toThrow('first');
  expect(files.requestsOf('/b')).toEqual([]);
});

test('a stalled server does not block downloads from another', async () => {
  const { download } = cell();
  const [other, stop] = [await fileServer(), new AbortController()];
  onTestFinished(() => other.close());
  const url = other.serve('/stalls', (response) => response.write('x'));
  const stalled = [1, 2, 3, 4, 5].map((one) => download(`${url}?${one}`, { signal: stop.signal }));
  await until(() => other.requestsOf('/stalls').length >= 3);
  await download(files.serve('/a', await archive('a')));
  expect(other.requestsOf('/stalls')).toHaveLength(3);
  stop.abort();
  await Promise.allSettled(stalled);
});

test('retries an upload after status 500, but not when delivery is uncertain', async () => {
  const { upload } = cell();
  const url = files.serve('/up', (response) =>
    files.requestsOf('/up').length === 1 ? response.writeHead(500).end() : response.destroy(),
  );
  await expect(upload(url)).rejects.toThrow('closed unexpectedly');
  await expect(upload(url)).rejects.toThrow('the file may not have been delivered');
  const sent = { method: 'PUT', body: 'report', headers: { 'content-length': '6' } };
  expect(files.requestsOf('/up')).toMatchObject([sent, sent]);
});

test('accepts response lines without CR, as curl does', async () => {
  const url = files.serve('/cgi', (response) => response.socket?.end('HTTP/1.1 200 OK\r\n\n'));
  expect(await cell().upload(url)).toBe(6);
});

test('gives a clear error for HTTPS to a port without TLS', async () => {
  const url = files.serve('/a', await archive('one')).replace('http:', 'https:');
  await expect(cell().download(url)).rejects.toThrow(`${files.host} responded without TLS`);
});

test('mentions egress rules only for a connection failure in a container that has them', async () => {
  const { download } = cell();
  const url = files.serve('/a', (response) => response.writeHead(403).end());
  const [blocked, refused] = await Promise.all(
    ['walled', 'c'].map((containerId) => download(url, { containerId }).catch((error: unknown) => error)),
  );
  const limited = { egress: [] };
  expect(requestFailure(blocked, limited)).toMatch(
    'timed out (its egress rules may be blocking the connection)',
  );
  expect(requestFailure(blocked, {})).toMatch(/timed out$/);
  expect(requestFailure(refused, limited)).toMatch(/status 403$/);
});
