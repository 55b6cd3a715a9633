/**
 * Tests that slow clients (trickled requests, partial handshakes or upgrades, or no data) are disconnected and do not
 * block others. Takes as long as the longest timeout.
 */
import { connect as connectTcp, type Socket } from 'node:net';
import { connect, type TLSSocket } from 'node:tls';
import { expect, test } from 'vitest';
import { startTlsServer } from '../kit/tls-server.ts';
import { eventually } from '../kit/wait.ts';

/** The start of a TLS record whose declared length never arrives. */
const halfHandshake = Buffer.from('1603010200010001fc0303', 'hex');

/** Openings for clients that stall before completing the handshake. The other clients stall after it. */
const untold = [undefined, halfHandshake, Buffer.from([0x16])] as const;
const headers = 'GET /v1/status HTTP/1.1\r\nhost: a\r\nx-slow: ';
const body = 'POST /v1/lrps HTTP/1.1\r\nhost: a\r\ncontent-length: 1000000\r\n\r\n{';
const upgrade = 'GET /v1/view HTTP/1.1\r\nhost: a\r\nconnection: upgrade\r\nupgrade: websocket\r\nx-slow: ';

test('disconnects every kind of slow client and keeps serving others', async () => {
  const server = await startTlsServer();
  const port = Number(server.listening.address.split(':')[1]);
  const holder = await server.holder('oscar', ['operator']);
  const { ca, certificate, key } = holder.current();
  const slow = new Set<Socket | TLSSocket>();
  let opened = 0;
  const keep = (socket: Socket | TLSSocket): void => {
    opened += 1;
    slow.add(socket);
    socket.on('error', () => undefined);
    socket.on('close', () => slow.delete(socket));
    // An unread response would keep the connection open for a while.
    socket.resume();
  };
  for (const begin of untold.flatMap((one) => Array.from({ length: 20 }, () => one))) {
    const socket = connectTcp(port, '127.0.0.1', () => begin !== undefined && socket.write(begin));
    keep(socket);
  }
  const options = {
    host: '127.0.0.1',
    port,
    ca,
    cert: certificate,
    key,
    checkServerIdentity: () => undefined,
  };
  for (const begin of [headers, body, upgrade].flatMap((one) => Array.from({ length: 30 }, () => one))) {
    const socket = connect(options);
    socket.write(begin);
    keep(socket);
  }
  const dribble = setInterval(() => {
    for (const socket of slow) if ('encrypted' in socket && socket.writable) socket.write('.');
  }, 200);
  try {
    expect(opened).toBe(150);
    const limits = { signal: new AbortController().signal };
    expect(await server.client(holder).call('version', {}, limits)).toMatchObject({ server: 'host-a' });
    await eventually('all are let go', async () => {
      await server.client(holder).call('version', {}, limits);
      if (slow.size > 0) throw new Error(`${slow.size} of ${opened} are open`);
    });
  } finally {
    clearInterval(dribble);
    for (const socket of slow) socket.destroy();
    await server.close();
  }
});

test('a flood of unauthenticated connections does not lock out other clients', async () => {
  const server = await startTlsServer();
  const port = Number(server.listening.address.split(':')[1]);
  const idle = new Set<Socket>();
  try {
    for (let wave = 0; wave < 6; wave++) {
      const opening = Array.from({ length: 250 }, async () => {
        const socket = connectTcp(port, '127.0.0.1');
        idle.add(socket);
        socket.on('close', () => idle.delete(socket));
        await new Promise<void>((resolve) => {
          socket.once('connect', resolve);
          socket.once('error', () => resolve());
        });
      });
      await Promise.all(opening);
    }
    const limits = { signal: new AbortController().signal };
    const holder = await server.holder('oscar', ['operator']);
    expect(await server.client(holder).call('status', {}, limits)).toMatchObject({ server: 'host-a' });
    await eventually('no more than 1,024 are left', async () => {
      if (idle.size > 1_024) throw new Error(`${idle.size}`);
    });
    expect(idle.size).toBeGreaterThan(900);
  } finally {
    for (const socket of idle) socket.destroy();
    await server.close();
  }
});
