import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, get, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { PassThrough } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { virtualClock } from '../../test/kit/virtual-clock.ts';
import { free, freeCovered, freeing, gathered, gatheredBody } from './buffers.ts';

const size = 64 * 1024;

test.each([
  ['a whole buffer', 0, size, true],
  ['the data of a frame', 1, size, true],
  ['the end of a buffer', 2, size, false],
  ['the beginning of a buffer', 0, size - 1, false],
])('%s (%i to %i) is freed: %s', (_name, from, to, isFreed) => {
  const whole = new Uint8Array(size);
  const bytes = whole.subarray(from, to);
  free(bytes);
  free(bytes);
  expect(whole.length).toBe(isFreed ? 0 : size);
});

test.each([
  ['all four quarters', [0, 1, 2, 3], true],
  ['all but the first quarter', [1, 2, 3], false],
  ['all but a middle quarter', [0, 1, 3], false],
  ['all but the last quarter', [0, 1, 2], false],
])('a buffer whose reads cover %s (%j) is freed: %s', (_name, quarters, isFreed) => {
  const whole = new Uint8Array(size);
  const reads = quarters.map((at) => whole.subarray((at * size) / 4, ((at + 1) * size) / 4));
  freeCovered(reads);
  freeCovered(reads);
  expect(whole.length).toBe(isFreed ? 0 : size);
});

test('does not free the current chunk when the reader stops early', async () => {
  const chunks = [new Uint8Array(size), new Uint8Array(size)];
  for await (const chunk of freeing(PassThrough.from(chunks))) if (chunk === chunks[1]) break;
  expect(chunks.map(({ length }) => length)).toEqual([0, size]);
});

test('applies backpressure for a slow reader and delivers all data in order', async () => {
  const stream = new PassThrough();
  const parts = Array.from({ length: 40 }, (_, place) => Buffer.alloc(size / 4, place));
  const all = Buffer.concat(parts);
  for (const part of parts) stream.write(part);
  stream.end();
  const got: Buffer[] = [];
  for await (const chunk of gathered(stream)) {
    await setImmediate();
    got.push(Buffer.from(chunk));
  }
  expect(Buffer.concat(got).equals(all)).toBe(true);
  expect(Math.max(...got.map(({ length }) => length))).toBe(4 * size);
});

test.each([
  [new Error('reset'), 'reset'],
  [undefined, 'Premature close'],
])('yields a single byte immediately, and throws if the stream is destroyed with %s', async (error, said) => {
  const stream = new PassThrough();
  const chunks = gathered(stream);
  stream.write('a');
  expect(String((await chunks.next()).value)).toBe('a');
  stream.destroy(error);
  await expect(chunks.next()).rejects.toThrow(said);
});

test('flushes partial chunks when given a clock', async () => {
  const [stream, clock] = [new PassThrough(), virtualClock()];
  const chunks = gathered(stream, 4 * size, clock);
  stream.write('a');
  expect((await chunks.next()).value).toHaveLength(1);
  const next = chunks.next();
  for (const waitMs of [1, 100]) {
    stream.write(Buffer.alloc(size));
    await setImmediate();
    await clock.advance(waitMs);
  }
  expect((await next).value).toHaveLength(2 * size);
});

test('gatheredBody yields the whole body in large chunks and removes its socket listener', async () => {
  const body = randomBytes(40 * size + 5);
  const server = createServer((_request, response) => response.end(body)).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const asked = get({ host: '127.0.0.1', port: (server.address() as AddressInfo).port });
  const [response] = (await once(asked, 'response')) as [IncomingMessage];
  const { socket } = response;
  const got = [];
  for await (const chunk of gatheredBody(response, 8 * size)) got.push(chunk);
  expect(Buffer.concat(got).equals(body)).toBe(true);
  expect(got.length).toBeLessThanOrEqual(6);
  expect(socket.listeners('data')).not.toContain(free);
});
