import { describe, expect, test } from 'vitest';
import { socketPair } from '../../test/kit/socket-pair.ts';
import { virtualClock } from '../../test/kit/virtual-clock.ts';
import { SkepError } from '../base/core/errors.ts';
import { silentLog } from '../base/log.ts';
import type { Socket } from '../base/socket.ts';
import { readStream } from '../client/stream.ts';
import { connectSockets, serveWithArguments } from './connect-sockets.ts';

const settle = () => new Promise((resolve) => setImmediate(resolve));

function joined(maxQueued = 64) {
  const client = socketPair({ maxQueued });
  const cell = socketPair({ maxQueued });
  const done = connectSockets(client.right, cell.right, silentLog);
  return { client, cell, done };
}

test('delivers pending messages before forwarding the close code and reason', async () => {
  const { client, cell, done } = joined();
  for (let i = 0; i < 10; i++) await cell.left.send(`line ${i}`);
  cell.left.close(4001, 'exited');
  const seen: unknown[] = [];
  for await (const message of client.left.messages) seen.push(message);
  expect(seen).toHaveLength(10);
  expect(await client.left.closed).toEqual({ code: 4001, reason: 'exited' });
  await done;
});

test('a client that does not read applies backpressure to the cell', async () => {
  const { client, cell, done } = joined(1);
  let sent = 0;
  const sending = (async () => {
    for (; sent < 100; sent++) await cell.left.send(new Uint8Array(1));
  })();
  for (let i = 0; i < 20; i++) await settle();
  expect(sent).toBeLessThan(10);
  let seen = 0;
  for await (const _message of client.left.messages) {
    seen += 1;
    if (seen === 100) break;
  }
  await sending;
  client.left.close();
  await done;
});

test("losing the client closes the cell's socket, even with messages pending", async () => {
  const { client, cell, done } = joined(1);
  const sending = (async () => {
    for (;;) await cell.left.send('x');
  })();
  await settle();
  client.cut();
  await expect(sending).rejects.toMatchObject({ code: 'Unavailable' });
  await cell.left.closed;
  await done;
});

describe('late arguments', () => {
  /** Returns the response after the client sends `first`, or sends nothing for `waitMs`. */
  async function toldAfter(first: string | Uint8Array | undefined, waitMs = 0): Promise<unknown> {
    const { left, right } = socketPair();
    const clock = virtualClock();
    const refuse = (): Promise<Socket> => Promise.reject(new SkepError('Busy', 'too many streams'));
    const serving = serveWithArguments({ clock, log: silentLog }, right, refuse);
    if (first !== undefined) await left.send(first);
    await clock.advance(waitMs);
    await serving;
    for await (const message of readStream(left))
      return message.kind === 'control' ? message.control : message;
    return undefined;
  }

  test.each<[string, string | Uint8Array | undefined, string]>([
    ['not an array', '"date"', 'InvalidRequest'],
    ['not JSON', 'date', 'InvalidRequest'],
    ['input', Uint8Array.of(0, 65), 'InvalidRequest'],
    ['nothing', undefined, 'Timeout'],
    ['a command that the cell refuses', '["date"]', 'Busy'],
  ])('returns an error for arguments that are %s', async (_, first, code) => {
    expect(await toldAfter(first, 10_000)).toMatchObject({ kind: 'error', code });
  });
});
