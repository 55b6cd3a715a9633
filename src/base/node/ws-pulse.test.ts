import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Duplex } from 'node:stream';
import { afterEach, expect, test } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { type VirtualClock, virtualClock } from '../../../test/kit/virtual-clock.ts';
import type { Socket } from '../socket.ts';
import { wrapWebSocket } from './ws-socket.ts';

let http: Server;
let stream: Duplex;
let peer: WebSocket;
afterEach(() => {
  peer.terminate();
  http.close();
});

/** One end under test with a virtual clock, and a bare peer that answers pings only when told to. */
async function connected(options: { answers: boolean }): Promise<{ socket: Socket; clock: VirtualClock }> {
  http = createServer();
  await new Promise<void>((resolve) => http.listen(0, '127.0.0.1', resolve));
  const clock = virtualClock();
  const acceptor = new WebSocketServer({ server: http });
  const accepted = new Promise<Socket>((resolve) =>
    acceptor.on('connection', (ws, { socket }) => resolve(wrapWebSocket(ws, (stream = socket), clock))),
  );
  peer = new WebSocket(`ws://127.0.0.1:${(http.address() as AddressInfo).port}`, {
    autoPong: options.answers,
  });
  await new Promise((resolve) => peer.on('open', resolve));
  return { socket: await accepted, clock };
}

const nextPing = () => new Promise((resolve) => peer.once('ping', resolve));

/** Advances the clock by one ping interval, waits for the ping and sends one back. */
async function beat(clock: VirtualClock): Promise<void> {
  const ping = nextPing();
  await clock.advance(5_000);
  await ping;
  await new Promise((resolve) => peer.ping(undefined, undefined, () => resolve(undefined)));
}

test('closes the socket after more than ten seconds of silence', async () => {
  const { socket, clock } = await connected({ answers: false });
  for (let i = 0; i < 2; i++) {
    const ping = nextPing();
    await clock.advance(5_000);
    await ping;
  }
  await clock.advance(5_000);
  expect((await socket.closed).code).toBe(1006);
  expect(clock.pendingTimers).toBe(0);
});

test("the peer's pings keep the socket alive", async () => {
  const { socket, clock } = await connected({ answers: false });
  let ended = false;
  void socket.closed.then(() => {
    ended = true;
  });
  for (let i = 0; i < 6; i++) {
    await beat(clock);
    const echo = new Promise((resolve) => peer.once('message', resolve));
    await socket.send('still here');
    await echo;
  }
  expect(ended).toBe(false);
});

test("a connection stays open for 30 s while a message's fragments keep arriving", async () => {
  const { socket, clock } = await connected({ answers: false });
  for (const part of 'slowly') {
    peer.send(part, { fin: false });
    await Promise.race([once(stream, 'data'), socket.closed]);
    await clock.advance(5_000);
  }
  peer.send('!');
  expect((await socket.messages[Symbol.asyncIterator]().next()).value).toBe('slowly!');
});

test.each([
  ['both ends are sending', true, 0],
  ['only the peer is sending', false, 2],
])('sends pings only if needed when %s', async (_, sends, expected) => {
  const { socket, clock } = await connected({ answers: false });
  const messages = socket.messages[Symbol.asyncIterator]();
  let pings = 0;
  peer.on('ping', () => pings++);
  for (let i = 0; i < 5; i++) {
    peer.send('here');
    await messages.next();
    if (sends) await socket.send('here too');
    await clock.advance(2_000);
  }
  socket.close();
  await socket.closed;
  expect(pings).toBe(expected);
});

test('does not time out the peer while reading is paused', async () => {
  const { socket, clock } = await connected({ answers: false });
  for (let i = 0; i < 200; i++) peer.send('x'.repeat(4_096));
  await new Promise((resolve) => setImmediate(resolve));
  const first = socket.messages[Symbol.asyncIterator]();
  await first.next();
  await expect.poll(() => peer.bufferedAmount).toBe(0);
  for (let i = 0; i < 6; i++) {
    const ping = nextPing();
    await clock.advance(5_000);
    await ping;
  }
  let count = 1;
  while (count < 200) {
    await first.next();
    count += 1;
  }
  expect(count).toBe(200);
});

test('ping resolves to true on a response and to false on close', async () => {
  const { socket } = await connected({ answers: true });
  expect(await socket.ping()).toBe(true);
  const { socket: silent } = await connected({ answers: false });
  const asked = silent.ping();
  peer.terminate();
  expect(await asked).toBe(false);
  expect(await silent.ping()).toBe(false);
});
