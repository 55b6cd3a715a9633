/** Tests that the fuzzer only retries a request if its connection was closed for being idle. */
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, test } from 'vitest';
import { type RawHttp, rawHttp } from '../kit/raw-http.ts';
import { holderOf, testCaSet } from '../kit/tls-server.ts';
import { Lines } from './lines.ts';
import type { SpoiledRequest } from './requests.ts';

const request: SpoiledRequest = {
  method: 'GET',
  bytes: Buffer.from('GET / HTTP/1.1\r\nhost: skep\r\n\r\n'),
  changed: [],
  breaksFraming: false,
};

let close = async (): Promise<void> => undefined;
afterEach(() => close());

/**
 * Starts a server that advertises a keep-alive timeout, answers the first request on each connection and closes it on
 * the second, optionally mid-response. With `broken`, it closes every connection after the first without responding.
 */
async function endingServer(options: { keep?: string; begins?: boolean; broken?: boolean }) {
  const now = Date.now();
  const authorities = await testCaSet('skep-test', now);
  const { ca, certificate, key } = (await holderOf(authorities, now, 'host-a', ['server'])).current();
  const served = new Map<unknown, number>();
  const server = createServer({ cert: certificate, key }, ({ socket }, response) => {
    const before = served.get(socket) ?? 0;
    served.set(socket, before + 1);
    const isFirst = before === 0 && !(options.broken === true && served.size > 1);
    if (isFirst) {
      const keep = options.keep === undefined ? {} : { 'keep-alive': `timeout=${options.keep}` };
      response.writeHead(200, { connection: 'keep-alive', 'content-length': 2, ...keep }).end('ok');
    } else if (options.begins === true) socket.end('HTTP/1.1 2');
    else socket.destroy();
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const lines = new Lines();
  close = async () => {
    lines.close();
    server.closeAllConnections();
    server.close();
    await once(server, 'close');
  };
  const { port } = server.address() as AddressInfo;
  let opened = 0;
  const open = (): Promise<RawHttp> => {
    opened += 1;
    return rawHttp(`127.0.0.1:${port}`, { current: () => ({ ca }) } as never);
  };
  const ask = async () => (await lines.ask('vera', open, request))?.status;
  return { ask, opened: () => opened };
}

test('retries on a new connection after a keep-alive timeout', async () => {
  const { ask, opened } = await endingServer({ keep: '0' });
  expect(await ask()).toBe(200);
  expect(await ask()).toBe(200);
  expect(opened()).toBe(2);
});

test('retries only once, and reports it if the new connection closes too', async () => {
  const { ask, opened } = await endingServer({ keep: '0', broken: true });
  expect(await ask()).toBe(200);
  expect(await ask()).toBeUndefined();
  expect(opened()).toBe(2);
});

test.each([
  ['before the keep-alive timeout', { keep: '3600' }],
  ['by a server that announces no keep-alive timeout', {}],
  ['in the middle of a response', { keep: '0', begins: true }],
])('reports a connection closed %s without retrying', async (_name, options) => {
  const { ask, opened } = await endingServer(options);
  expect(await ask()).toBe(200);
  expect(await ask()).toBeUndefined();
  expect(opened()).toBe(1);
});
