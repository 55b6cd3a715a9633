/** Tests callbacks from a real container to misbehaving receivers, reached on loopback through host networking. */

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { getCACertificates, setDefaultCACertificates, type TLSSocket } from 'node:tls';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { sendRound } from '../../../src/agent/workloads/callback.ts';
import { reachSchema } from '../../../src/api/cells/callback-shapes.ts';
import { systemClock as clock } from '../../../src/base/node/system-clock.ts';
import { callbackRules } from '../../../src/model/task-callback.ts';
import { askCell } from '../../../src/server/ask-cell.ts';
import { type Containers, dockerContainers } from '../../kit/cells/docker.ts';
import { type DockerCell, dockerCell } from '../../kit/steps/docker-cell.ts';
import { type FileServer, fileServer } from '../../kit/steps/file-server.ts';
import { virtualClock } from '../../kit/virtual-clock.ts';
import { until } from '../../kit/wait.ts';

const { signal } = new AbortController();
const body = '{"result":"ä"}';
let cell: DockerCell;
let receiver: FileServer;
let containers: Containers;

beforeAll(async () => {
  [cell, receiver] = await Promise.all([dockerCell(), fileServer()]);
  containers = await dockerContainers(cell.runtime);
  await until(() => cell.servers.presence);
});
afterAll(async () => {
  receiver.close();
  await Promise.all([cell.close(), containers.removeAll()]);
});

function ask(url: string, rules: object = { networkMode: 'host' }) {
  const asking = {
    clock,
    dispatcher: { openStream: (_cell: string, request: never) => cell.servers.open(request) },
  };
  const task = reachSchema.parse({ guid: 'job', ...rules });
  return askCell(asking as never, cell.cellId, 'callback', { task, url, body }, signal, 120_000);
}

test('[diego 68] sends a callback over HTTPS without a client certificate', async () => {
  const make =
    'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - -subj /CN=receiver -addext subjectAltName=IP:127.0.0.1';
  const key = execFileSync('openssl', make.split(' '), { stdio: 'pipe' }).toString();
  const cert = key.slice(key.indexOf('-----BEGIN CERTIFICATE'));
  const before = getCACertificates('default');
  setDefaultCACertificates([cert]);
  const secure = await fileServer({ key, cert, requestCert: true, rejectUnauthorized: false });
  onTestFinished(() => {
    secure.close();
    setDefaultCACertificates(before);
  });
  let shown: object | undefined;
  const url = secure.serve('/done', (response) => {
    shown = (response.socket as TLSSocket).getPeerCertificate();
    response.end();
  });
  expect(await ask(url)).toEqual({ kind: 'answered', status: 200 });
  expect(shown).toEqual({});
  expect(secure.requestsOf('/done')).toMatchObject([
    { method: 'POST', body, headers: { 'content-type': 'application/json' } },
  ]);
});

test('a redirect is not followed', async () => {
  const location = receiver.serve('/elsewhere', Buffer.from(''));
  const url = receiver.serve('/moved', (response) => response.writeHead(307, { location }).end());
  expect(await ask(url)).toEqual({ kind: 'answered', status: 307 });
  expect(receiver.requestsOf('/elsewhere')).toEqual([]);
});

test('uses the status of an endless response and closes it', async () => {
  const url = receiver.serve('/endless', (response) => {
    const more = () => response.write(Buffer.alloc(2 ** 20));
    response.on('drain', more);
    more();
  });
  expect(await ask(url)).toEqual({ kind: 'answered', status: 200 });
  await until(() => receiver.requestsOf('/endless')[0]?.response.destroyed);
});

test("cannot reach the host's loopback, and leaks no secret in the error", async () => {
  const reason = `the container cannot connect to ${receiver.host}: connection refused`;
  expect(await ask(`${receiver.serve('/host', Buffer.from(''))}?key=hunter2`, {})).toEqual({
    kind: 'failed',
    reason,
  });
  expect(receiver.requestsOf('/host')).toEqual([]);
});

test.each([
  ['never responds', ''],
  ['never finishes its headers', 'x'],
])('retries a receiver that %s, then gives up', async (_what, drip) => {
  let [requests, open] = [0, 0];
  const server = createServer((socket) => {
    open += 1;
    socket.once('data', () => [(requests += 1), drip && socket.write('HTTP/1.1 200 OK\r\nx: ')]);
    const timer = setInterval(() => socket.bytesWritten > 0 && socket.write(drip), 50);
    socket.on('error', () => undefined).on('close', () => [(open -= 1), clearInterval(timer)]);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const tools = await cell.tools();
  const spec = tools.asSleeper(containers.spec([], { options: { networkMode: 'host' } }), 600);
  const id = await cell.runtime.create(spec, { signal });
  await cell.runtime.start(id, { signal });
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  // Advance the clock only after each request arrives, so a slow engine does not matter.
  const time = virtualClock();
  const round = sendRound(tools.http(id), time, { url, body }, signal);
  for (const count of [1, 2, 3]) {
    await until(() => requests === count);
    await time.advance(callbackRules.tryMs);
    await until(() => open === 0);
    await time.advance(callbackRules.pauseMs);
  }
  expect(await round).toEqual({ kind: 'failed', reason: 'the endpoint did not respond within 10 s' });
});
