/** Tests engines that fail to return a config. See test/contract/runtime-docker-layers.test.ts for a working one. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { createServer as createHttp2Server, type ServerHttp2Stream } from 'node:http2';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { silentLog as log } from '../../base/log.ts';
import { systemClock as clock } from '../../base/node/system-clock.ts';
import { connectEngine } from './engine.ts';
import { askConfig } from './image-config.ts';

/** @param resolve handles the config request. Omit it for an engine without a builder */
async function ask(resolve?: (stream: ServerHttp2Stream) => void, signal = new AbortController().signal) {
  const folder = mkdtempSync(join(tmpdir(), 'skep-builder-'));
  const path = join(folder, 'socket');
  const server = createServer((_, answer) => answer.writeHead(404).end());
  const builder = createHttp2Server().on('stream', (stream: ServerHttp2Stream, headers) => {
    stream.on('error', () => undefined).respond();
    if (headers[':path']?.endsWith('/ResolveImageConfig')) resolve?.(stream);
  });
  if (resolve !== undefined) {
    server.on('upgrade', (_, socket) => {
      const answer = 'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\n';
      socket.write(answer, () => builder.emit('connection', socket));
    });
  }
  await once(server.listen(path), 'listening');
  onTestFinished(() => {
    server.close();
    rmSync(folder, { recursive: true });
  });
  return await askConfig(connectEngine({ address: { kind: 'socket', path }, clock, log }), 'web:1', signal);
}

test('extracts the config from a response with other fields', async () => {
  const config = Buffer.alloc(300, 'config');
  const message = Buffer.concat([
    Buffer.from('00000001350a016412ac02', 'hex'),
    config,
    Buffer.from('1a0172', 'hex'),
  ]);
  expect(await ask((stream) => stream.end(message))).toEqual(config);
});

test.each<[string, Parameters<typeof ask>[0]]>([
  ['404', undefined],
  ['returned no image configuration', (stream) => stream.end()],
  ['too large', (stream) => stream.end(Buffer.alloc(9_000_000))],
  ['config of image web:1', (stream) => stream.session?.destroy()],
])('fails when the engine returns no config: %s', async (reason, resolve) => {
  await expect(ask(resolve)).rejects.toThrow(reason);
});

test('Ctrl-C cancels the wait for an unresponsive builder', async () => {
  const stop = new AbortController();
  await expect(ask(() => stop.abort(new Error('stopped')), stop.signal)).rejects.toThrow('stopped');
});
