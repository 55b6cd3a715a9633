/** Uses a registry set up like Harbor or GitLab: a private CA, a token service, and layers at another address. */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import type { RequestListener } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { registryCertificate } from '../../../test/kit/images/docker-registry.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { eventually } from '../../../test/kit/wait.ts';
import { silentLog } from '../../base/log.ts';
import type { Source } from '../../model/registry.ts';
import { dockerRuntime } from './docker-runtime.ts';
import { basicHeader } from './registry-client.ts';
import { openRelay } from './registry-relay.ts';

function certificates() {
  const folder = mkdtempSync(join(tmpdir(), 'skep-relay-'));
  const { certificate, key } = registryCertificate(folder);
  const read = (path: string) => readFileSync(path, 'utf8');
  const made = { cert: read(certificate), key: read(key), ca: read(join(folder, 'ca.pem')) };
  rmSync(folder, { recursive: true });
  return made;
}

const { ca, ...tls } = certificates();
const login = { username: 'ann', password: 'pä:ss' };

async function serve(answer: RequestListener): Promise<string> {
  const server = createServer(tls, answer);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function registry(scheme = 'https') {
  const valid = { token: 'first' };
  const layers = await serve(({ headers }, response) =>
    response.end(`${headers.range} ${headers.authorization}`),
  );
  const host: string = await serve(({ url, headers: { authorization } }, response) => {
    const challenge = `Bearer realm="${scheme}://${host}/token",service="s",scope="repository:a:pull"`;
    if (url === '/token?service=s&scope=repository%3Aa%3Apull' && authorization === basicHeader(login))
      response.end(JSON.stringify(valid));
    else if (authorization !== `Bearer ${valid.token}`)
      response.writeHead(401, { 'www-authenticate': challenge }).end();
    else response.writeHead(307, { location: `https://${layers}/1` }).end();
  });
  return { source: { host, ca, login }, valid };
}

function tested(source: Source, clock = virtualClock()): Promise<void> {
  const runtime = dockerRuntime({ dockerHost: 'unix:///none', clock, log: silentLog });
  return runtime.testSource(source, new AbortController());
}

test('the relay renews its token, omits it on redirects, and serves only the engine', async () => {
  const { source, valid } = await registry();
  const relay = await openRelay(source);
  onTestFinished(() => relay.close());
  const ask = (who = relay.login, method = 'GET') =>
    fetch(`http://${relay.host}/v2/a/blobs/1`, {
      method,
      headers: { authorization: basicHeader(who), range: 'bytes=5-' },
    });
  expect(await (await ask()).text()).toBe('bytes=5- undefined');
  valid.token = 'second';
  expect((await ask()).status).toBe(200);
  expect((await ask(login)).status).toBe(401);
  expect((await ask(relay.login, 'DELETE')).status).toBe(404);
});

test('testing credentials reports the reason for a failure', async () => {
  const { source } = await registry();
  await tested(source);
  await expect(tested({ ...source, login: { ...login, password: 'old' } })).rejects.toThrow(
    'rejected the credentials of ann',
  );
  await expect(tested({ ...source, ca: certificates().ca })).rejects.toThrow('by an unknown CA');
  await expect(tested((await registry('http')).source)).rejects.toThrow('requests credentials without TLS');
  const host = await serve((_, response) => response.setHeader('content-type', 'text/html').end('<html>'));
  await expect(tested({ ...source, host })).rejects.toThrow('an error page (HTTP status 200)');
});

test('testing credentials times out if the registry does not respond', async () => {
  const [clock, asked] = [virtualClock(), vi.fn<RequestListener>()];
  const failed = expect(tested({ host: await serve(asked), ca }, clock)).rejects.toThrow(
    'did not respond within 10 s',
  );
  await eventually(() => expect(asked).toHaveBeenCalled());
  await clock.advance(10_000);
  await failed;
});
