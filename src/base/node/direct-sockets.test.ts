import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Socket } from '../socket.ts';
import { directSockets } from './direct-sockets.ts';
import { dialWith } from './ws-socket.ts';

const address = '127.0.0.1';
const { signal } = new AbortController();
const sockets = directSockets(0);

async function listening(usualPort = 0) {
  const listener = await directSockets(usualPort).listen(address);
  onTestFinished(() => listener.close());
  return { listener, target: { address, port: listener.port, key: listener.key } };
}

const next = async (socket: Socket | undefined) =>
  (await socket?.messages[Symbol.asyncIterator]().next())?.value;

test('the first peer with the key gets the socket, and then the port is closed', async () => {
  const { listener, target } = await listening();
  const socket = await sockets.dial(target, signal);
  await expect(sockets.dial(target, signal)).rejects.toMatchObject({ code: 'Unavailable' });
  await socket.send('there');
  await listener.take()?.send('back');
  expect([await next(listener.take()), await next(socket)]).toEqual(['there', 'back']);
  listener.close();
  await socket.closed;
});

test('rejects peers without the key, and still accepts the sender', async () => {
  const { target } = await listening();
  const silent = connect(target.port, address).on('error', () => undefined);
  onTestFinished(() => void silent.destroy());
  const { key } = (await listening()).target;
  await expect(sockets.dial({ ...target, key }, signal)).rejects.toThrow(String(target.port));
  const url = `wss://${address}:${target.port}/`;
  await expect(dialWith(url, signal, {}, { rejectUnauthorized: false })).rejects.toThrow(String(target.port));
  await sockets.dial(target, signal);
});

test('sends no request to a peer that presents a certificate instead of the key', async () => {
  const flags = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=other -keyout -';
  const pem = execFileSync('openssl', flags.split(' '), { stdio: 'pipe' });
  const onRequest = vi.fn();
  const server = createServer({ key: pem, cert: pem }).on('upgrade', onRequest).listen(0, address);
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  // Trusts the certificate as if a public CA had signed it.
  const trusted = getCACertificates();
  setDefaultCACertificates([pem.toString().slice(pem.indexOf('-----BEGIN CERTIFICATE'))]);
  onTestFinished(() => setDefaultCACertificates(trusted));
  const { port } = server.address() as AddressInfo;
  await expect(sockets.dial({ address, port, key: 'ab'.repeat(32) }, signal)).rejects.toThrow(
    'does not have the shared key',
  );
  expect(onRequest).not.toHaveBeenCalled();
});

test('uses another port for a concurrent copy', async () => {
  const { port } = (await listening()).target;
  const { target } = await listening(port);
  expect(target.port).not.toBe(port);
  await sockets.dial(target, signal);
});

test('take returns no socket before a peer connects, and stops listening', async () => {
  const { listener, target } = await listening();
  expect(listener.take()).toBeUndefined();
  await expect(sockets.dial(target, signal)).rejects.toMatchObject({ code: 'Unavailable' });
});
