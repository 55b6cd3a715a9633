/** Tests failover between servers that refuse connections or hang. */
import { createServer, type Server, type Socket } from 'node:net';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type ApiServer, startApiServer } from '../../test/kit/api-server.ts';
import { type VirtualClock, virtualClock } from '../../test/kit/virtual-clock.ts';
import { eventually } from '../../test/kit/wait.ts';
import { wsDial } from '../base/node/ws-socket.ts';
import { type Client, createClient } from './client.ts';

const refusing = '127.0.0.1:1';
const { signal } = new AbortController();

let good: ApiServer;
let hung: Server;
const held: Socket[] = [];
let clock: VirtualClock;

beforeEach(async () => {
  good = await startApiServer();
  clock = virtualClock();
  hung = createServer((socket) => held.push(socket));
  await new Promise<void>((resolve) => hung.listen(0, '127.0.0.1', resolve));
});
afterEach(async () => {
  for (const socket of held.splice(0)) socket.destroy();
  hung.close();
  await good.close();
});

const hungAddress = (): string => {
  const address = hung.address();
  return typeof address === 'object' && address !== null ? `127.0.0.1:${address.port}` : '';
};
const clientOf = (...servers: string[]): Client => createClient({ servers, dial: wsDial, clock });
const connections = (count: number): Promise<void> => eventually(() => expect(held).toHaveLength(count));

test('skips a hung server after two seconds, and avoids it on the next call', async () => {
  const client = clientOf(hungAddress(), good.tcpClient.address);
  const answer = client.call('version', {}, { signal });
  await connections(1);
  await clock.advance(300);
  await connections(2);
  await clock.advance(1_999);
  expect(client.address).toBe(hungAddress());
  await clock.advance(1);
  expect(await answer).toMatchObject({ server: 'host-a' });
  expect(client.address).toBe(good.tcpClient.address);
  await client.call('version', {}, { signal });
  expect(held).toHaveLength(2);
});

test('a read costs one request, however many servers there are', async () => {
  const lines: string[] = [];
  hung.on('connection', (socket: Socket) =>
    socket.once('data', (data) => {
      lines.push(String(data).split(' HTTP')[0] ?? '');
      socket.end('HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n{}');
    }),
  );
  await clientOf(hungAddress(), good.tcpClient.address).call('status', {}, { signal });
  expect(lines).toEqual(['GET /v1/status']);
});

test('never sends a write to a hung server', async () => {
  const client = clientOf(hungAddress(), good.tcpClient.address);
  const written: string[] = [];
  hung.on('connection', (socket: Socket) => socket.on('data', (data) => written.push(String(data))));
  const answer = client.call(
    'upsertDomain',
    { params: { name: 'shop' }, body: { ttlSeconds: 60 } },
    { signal },
  );
  await connections(1);
  await clock.advance(2_000);
  await answer.catch(() => undefined);
  expect(written.join('')).toMatch(/^GET \/v1\/version /);
});

test("reports every server's error if none responds", async () => {
  const client = clientOf(refusing, hungAddress());
  const answer = client.call('version', {}, { signal });
  const told = expect(answer).rejects.toMatchObject({
    code: 'Unavailable',
    message: expect.stringMatching(/cannot connect to 127.0.0.1:1: .*; .* did not respond within 8 s/),
  });
  await connections(1);
  await clock.advance(8_000);
  await told;
});

test('switches servers on the call after a failure', async () => {
  const other = await startApiServer();
  const client = clientOf(other.tcpClient.address, good.tcpClient.address);
  await client.call('version', {}, { signal });
  await other.close();
  await expect(client.call('version', {}, { signal })).rejects.toMatchObject({ code: 'Unavailable' });
  expect(await client.call('version', {}, { signal })).toMatchObject({ server: 'host-a' });
});

test('returns a slow read without waiting for the server probe', async () => {
  const client = clientOf(hungAddress(), good.tcpClient.address);
  const answer = client.call('version', {}, { signal });
  await connections(1);
  await clock.advance(300);
  await connections(2);
  held[0]?.end('HTTP/1.1 200 OK\r\n\r\n{"server":"slow"}');
  expect(await answer).toEqual({ server: 'slow' });
});

test('a change succeeds if every server takes more than two seconds to respond', async () => {
  const client = clientOf(hungAddress(), hungAddress());
  const answer = client.call(
    'upsertDomain',
    { params: { name: 'shop' }, body: { ttlSeconds: 60 } },
    { signal },
  );
  await connections(1);
  await clock.advance(5_000);
  await connections(2);

  held[0]?.end('HTTP/1.1 200 OK\r\n\r\n{}');
  await connections(3);
  held[2]?.end('HTTP/1.1 200 OK\r\n\r\n{"revision":7}');
  expect(await answer).toEqual({ revision: 7 });
});
