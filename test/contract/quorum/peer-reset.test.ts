/** Tests resetting a peer's connections, with the real `ss` and loopback addresses. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { resetPeerConnections } from '../../../src/daemon/peer-reset.ts';
import { recordingLog } from '../../kit/recording-log.ts';
import { because, noRoot } from '../../kit/skips.ts';

const { signal } = new AbortController();

async function startEchoServer() {
  const server = createServer((socket) => socket.on('error', () => socket.destroy()).pipe(socket));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return { server, port: (server.address() as AddressInfo).port };
}

async function connectFrom(localAddress: string, port: number): Promise<Socket> {
  const socket = connect({ host: '127.0.0.1', port, localAddress }).on('error', () => socket.destroy());
  onTestFinished(() => void socket.destroy());
  await echo(socket);
  return socket;
}

async function echo(socket: Socket): Promise<string> {
  socket.write('ping');
  return String(await once(socket, 'data'));
}

test.skipIf(because(noRoot))(
  "ends a blocked write, and resets only that peer's connections to that port",
  async () => {
    const [etcd, other] = [await startEchoServer(), await startEchoServer()];
    const accepted = once(etcd.server, 'connection') as Promise<[Socket]>;
    (await connectFrom('127.0.0.2', etcd.port)).pause();
    const [toSilentPeer] = await accepted;
    const blockedWrite = new Promise((resolve) => toSilentPeer.write(Buffer.alloc(64 * 2 ** 20), resolve));
    const kept = [await connectFrom('127.0.0.3', etcd.port), await connectFrom('127.0.0.2', other.port)];
    const { log, lines } = recordingLog();

    await resetPeerConnections('https://127.0.0.2:7402', { port: etcd.port, log, signal });

    expect(lines).toEqual([]);
    await blockedWrite;
    expect(toSilentPeer.destroyed).toBe(true);
    expect(await Promise.all(kept.map(echo))).toEqual(['ping', 'ping']);
  },
);

test('logs a failure instead of blocking the removal', async () => {
  const { log, lines } = recordingLog();

  await resetPeerConnections('not a URL', { port: (await startEchoServer()).port, log, signal });

  expect(lines).toMatchObject([{ event: 'etcd.peer_not_reset' }]);
});
