import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { free } from '../buffers.ts';
import { SkepError } from '../core/errors.ts';
import type { Socket } from '../socket.ts';
import { dialWith, wsAccept, wsDial } from './ws-socket.ts';

const signal = new AbortController().signal;
const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const clean of cleanups.splice(0).reverse()) await clean();
});

async function serve(
  listen: (server: Server) => void,
  server: Server = createServer(),
): Promise<{ server: Server; accepted: Promise<Socket> }> {
  const accepted = new Promise<Socket>((resolve, reject) => {
    server.on('upgrade', (request, socket, head) => {
      wsAccept(request, socket, head).then(resolve, reject);
    });
  });
  await new Promise<void>((resolve) => {
    server.once('listening', () => resolve());
    listen(server);
  });
  cleanups.push(() => server.close());
  return { server, accepted };
}

const transports = ['ws', 'wss'] as const;

/** `reads` collects what the server reads from the network. */
async function pair(
  transport: (typeof transports)[number] = 'ws',
): Promise<{ client: Socket; server: Socket; reads: Buffer[] }> {
  const psk = randomBytes(32);
  const tls = { minVersion: 'TLSv1.3', ciphers: 'TLS_AES_128_GCM_SHA256' } as const;
  const { server, accepted } = await serve(
    (http) => http.listen(0, '127.0.0.1'),
    transport === 'wss' ? createTlsServer({ ...tls, pskCallback: () => psk }) : createServer(),
  );
  const reads: Buffer[] = [];
  server.on('upgrade', (_request, stream) => stream.on('data', (read: Buffer) => reads.push(read)));

  const url = `${transport}://127.0.0.1:${(server.address() as AddressInfo).port}/x`;
  const secure = { ...tls, pskCallback: () => ({ psk, identity: 'test' }) };
  const client = await (transport === 'wss' ? dialWith(url, signal, {}, secure) : wsDial(url, { signal }));
  cleanups.push(() => client.close());
  return { client, server: await accepted, reads };
}

async function take(socket: Socket, count: number): Promise<(string | Uint8Array)[]> {
  const taken: (string | Uint8Array)[] = [];
  for await (const message of socket.messages) {
    taken.push(message);
    if (taken.length === count) break;
  }
  return taken;
}

test('delivers text and binary messages in order, preserving their type', async () => {
  const { client, server } = await pair();
  await client.send('hello');
  await client.send(new Uint8Array([0, 255]));
  expect(await take(server, 2)).toEqual(['hello', Buffer.from([0, 255])]);
});

test('a stalled reader applies backpressure without losing messages', async () => {
  const { client, server } = await pair();
  const chunk = new Uint8Array(256 * 1024);
  const total = 400;
  let sent = 0;
  const sending = (async () => {
    for (; sent < total; sent++) await client.send(chunk);
  })();
  let before = -1;
  await expect
    .poll(() => {
      const stuck = sent === before && sent > 0;
      before = sent;
      return stuck;
    })
    .toBe(true);
  expect(sent).toBeLessThan(total);
  expect(await take(server, total)).toHaveLength(total);
  await sending;
});

/** Returns the index of the first kept message that arrived damaged, or -1. Frees every other message. */
async function firstDamaged(sender: Socket, receiver: Socket): Promise<number> {
  const sizes = [1, 5_000, 200_000, 0, 16_384, 65_536, 30_000];
  const sent = Array.from({ length: 140 }, (_, place) => randomBytes(sizes[place % sizes.length] ?? 0));
  const sending = sent.flatMap((bytes, place) => [
    sender.send(bytes),
    ...(place % 9 === 0 ? [sender.ping()] : []),
  ]);

  const got: Uint8Array[] = [];
  for await (const message of receiver.messages as AsyncIterable<Uint8Array>) {
    if (got.push(message) % 2 === 0) free(message);
    if (got.length === sent.length) break;
  }
  await Promise.all(sending);

  return sent.findIndex((bytes, place) => place % 2 === 0 && !bytes.equals(got[place] ?? Buffer.of(0)));
}

// Node lets the reads of different TLS sockets share a buffer, so several connections run at once.
test.each(transports)(
  '%s: retained messages stay intact when their neighbours are freed',
  async (transport) => {
    const [first, second] = [await pair(transport), await pair(transport)];
    const damaged = await Promise.all([
      firstDamaged(first.client, first.server),
      firstDamaged(second.server, second.client),
    ]);
    expect(damaged).toEqual([-1, -1]);
  },
);

test.each(transports)('%s: most reads of large messages are freed', async (transport) => {
  const { client, server, reads } = await pair(transport);
  const [count, size] = [16, 2 ** 18];
  await Promise.all([
    ...Array.from({ length: count }, () => client.send(new Uint8Array(size))),
    take(server, count),
  ]);

  const unfreedBytes = reads.reduce((sum, { length }) => sum + length, 0);
  expect(reads.length).toBeGreaterThan(count);
  expect(unfreedBytes).toBeLessThan((count * size) / 3);
});

test('delivers messages that the peer sent before closing', async () => {
  const { client, server } = await pair();
  await client.send('last words');
  client.close(4001, 'done');
  expect(await server.closed).toEqual({ code: 4001, reason: 'done' });
  expect(await take(server, 2)).toEqual(['last words']);
});

test('send rejects on a closed socket', async () => {
  const { client, server } = await pair();
  client.close();
  await server.closed;
  await expect(server.send('x')).rejects.toMatchObject({ code: 'Unavailable' });
});

test('dials a Unix socket URL whose query contains a colon', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'skep-ws-'));
  cleanups.push(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'x.sock');
  const { server, accepted } = await serve((http) => http.listen(path));
  const url = new Promise<string | undefined>((resolve) => server.on('upgrade', ({ url }) => resolve(url)));
  const client = await wsDial(`ws+unix://${path}:/v1/x?arg=http://a:1`, { signal });
  cleanups.push(() => client.close());
  await accepted;
  expect(await url).toBe('/v1/x?arg=http://a:1');
});

test("throws the server's error when an upgrade is rejected", async () => {
  const server = createServer((_request, response) => {
    response.writeHead(409, { 'content-type': 'application/json' });
    response.end(
      JSON.stringify({ error: { code: 'NotRunning', message: 'web/0 is CRASHED', hint: 'wait' } }),
    );
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  cleanups.push(() => server.close());
  const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}/v1/streams`;
  const error = await wsDial(url, { signal }).catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(SkepError);
  expect(error).toMatchObject({ code: 'NotRunning', message: 'web/0 is CRASHED', hint: 'wait' });
});

test.each([
  ['ws+unix:///nonexistent/skep.sock:/v1/x', 'Unavailable', '/nonexistent/skep.sock'],
  ['ws://127.0.0.1:1/v1/x', 'Unavailable', '127.0.0.1:1'],
  ['http://127.0.0.1/', 'InvalidRequest', 'http://127.0.0.1/'],
])('dialling %s fails with %s', async (url, code, said) => {
  const error = (await wsDial(url, { signal }).catch((thrown: unknown) => thrown)) as SkepError;
  expect(error.code).toBe(code);
  expect(error.message).toContain(said);
  expect(error.hint).toBeTruthy();
});

test('aborting the dial rejects with the reason', async () => {
  const abort = new AbortController();
  const { server } = await serve((http) => http.listen(0, '127.0.0.1'));
  server.removeAllListeners('upgrade');
  server.on('upgrade', (_request, socket) => {
    cleanups.push(() => socket.destroy());
    abort.abort(new Error('enough'));
  });
  const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  await expect(wsDial(url, { signal: abort.signal })).rejects.toThrow('enough');
});
