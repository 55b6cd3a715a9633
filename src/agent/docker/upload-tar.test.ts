import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import type { Engine } from './engine.ts';
import { uploadTar } from './upload-tar.ts';

test('closes the connection after an upload', async () => {
  const server = createServer({ keepAliveTimeout: 0 }, (request, answer) => {
    request.resume().on('end', () => answer.end('loaded'));
  }).listen(0, '127.0.0.1');
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  await once(server, 'listening');
  const connected = once(server, 'connection') as Promise<[Socket]>;
  const engine = {
    address: { kind: 'tcp', host: '127.0.0.1', port: (server.address() as AddressInfo).port },
  } as Engine;
  const upload = {
    method: 'POST',
    path: '/',
    read: async (answer: Readable) => void (await text(answer)),
  } as const;
  await uploadTar(engine, upload, Readable.from([Buffer.from('tar')]), new AbortController().signal);
  const [socket] = await connected;
  await expect.poll(() => socket.destroyed).toBe(true);
});
