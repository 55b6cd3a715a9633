import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { HttpClient, readBody } from '../../../src/base/outgoing/http.ts';

/** Returns a function that makes a request to a server that drops the connection on the given requests. */
async function droppingServer(dropped: readonly number[]): Promise<() => Promise<string>> {
  let count = 0;
  const server = createServer((request, response) => {
    count += 1;
    if (dropped.includes(count)) request.socket.destroy();
    else response.end(`request ${count}`);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');

  const client = new HttpClient({});
  onTestFinished(() => {
    client.close();
    server.close();
  });

  const url = new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const { signal } = new AbortController();
  return async () => (await readBody(await client.send(url, { signal }), 100)).text;
}

test('a request is retried when the peer closes a reused connection', async () => {
  const get = await droppingServer([2]);
  expect([await get(), await get()]).toEqual(['request 1', 'request 3']);
});

test('a failure on a new connection is not retried', async () => {
  const get = await droppingServer([2, 3]);
  await get();
  await expect(get()).rejects.toMatchObject({ code: 'ECONNRESET' });
});
