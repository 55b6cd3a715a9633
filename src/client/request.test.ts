/** Tests responses on the local socket, which Skep parses without Node's HTTP client. */
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { requestJson } from './request.ts';

/** @param answer the raw response, or undefined to never respond */
async function ask(answer: string | undefined, signal = new AbortController().signal) {
  const folder = mkdtempSync(join(tmpdir(), 'skep-request-'));
  const socketPath = join(folder, 'socket');
  const server = createServer((socket) => {
    socket.on('error', () => undefined).once('data', () => answer === undefined || socket.end(answer));
  });
  onTestFinished(() => {
    server.close();
    rmSync(folder, { recursive: true, force: true });
  });
  await new Promise<void>((resolve) => server.listen(socketPath, resolve));
  const endpoint = { address: 'the socket', connection: { socketPath }, socketBase: '' };
  return await requestJson(endpoint, { method: 'GET', path: '/v1/status', body: undefined }, {}, signal);
}

test('parses the body and case-insensitive headers', async () => {
  const answer = await ask(
    'HTTP/1.1 200 OK\r\nSkep-Stale: cut%20off: 3\r\nContent-Length: 11\r\n\r\n{"a":"€"}',
  );
  expect(answer).toEqual({ body: { a: '€' }, stale: 'cut off: 3', trust: 0, servers: [] });
});

test.each([
  ['', 'the connection to the socket failed'],
  ['HTTP/1.1 200 OK\r\ncontent-le', 'the connection to the socket failed'],
  ['HTTP/1.1 200 OK\r\ncontent-length: 3\r\n\r\n12', 'the connection to the socket failed'],
  ['HTTP/1.1 200 OK\r\n\r\n<html>', 'does not appear to be a Skep agent'],
  ['SSH-2.0\r\n\r\n{}', 'does not appear to be a Skep agent'],
  ['HTTP/1.1 404 Not Found\r\n\r\n{"error":{"code":"ResourceNotFound","message":"no web"}}', 'no web'],
])('rejects the response %j', async (answer, message) => {
  await expect(ask(answer)).rejects.toThrow(message);
});

test('rejects a response over the size limit', async () => {
  await expect(ask(`HTTP/1.1 200 OK\r\n\r\n${' '.repeat(2 ** 26)}1`)).rejects.toMatchObject({
    code: 'TooLarge',
  });
});

test('stops waiting when the signal aborts', async () => {
  await expect(ask(undefined, AbortSignal.timeout(50))).rejects.toMatchObject({ name: 'TimeoutError' });
});
