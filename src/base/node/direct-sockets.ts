/**
 * A direct socket between two cells for one copy. Both sides authenticate with a per-copy TLS 1.3 pre-shared key,
 * because certificates would admit every cell in the cluster.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Server } from 'node:https';
import type { AddressInfo, Socket as Connection } from 'node:net';
import { withPort } from '../../model/address.ts';
import { copyPort } from '../../model/reserved-ports.ts';
import { errnoOf } from '../core/errno.ts';
import type { DirectSockets, Socket } from '../socket.ts';
import { dialWith, wsAccept } from './ws-socket.ts';

/** OpenSSL supports these pre-shared keys only with SHA-256. */
const tls = { minVersion: 'TLSv1.3', ciphers: 'TLS_AES_128_GCM_SHA256' } as const;
const connectionsMax = 16;
const handshakeTimeout = 5_000;
/** Spans several packets, so a path that drops large packets fails before the copy depends on it. */
const trialBytes = 16 * 1024;

const firstMessage = (socket: Socket) => socket.messages[Symbol.asyncIterator]().next();

/** @param usualPort the preferred port. A concurrent listener uses any free port */
export const directSockets = (usualPort = copyPort): DirectSockets => ({
  async listen(address) {
    const key = randomBytes(32);
    const server = createServer({ ...tls, handshakeTimeout, pskCallback: () => key });
    server.maxConnections = connectionsMax;
    const connections = new Set<Connection>();
    server.on('connection', (one: Connection) =>
      connections.add(one.once('close', () => connections.delete(one))),
    );
    let accepted: Socket | undefined;
    const greet = async (socket: Socket): Promise<void> => {
      const trial = await firstMessage(socket);
      if (trial.done === true || accepted !== undefined) return socket.close();
      accepted = socket;
      server.close();
      await socket.send(trial.value);
    };
    server.on('upgrade', (request, stream, head) => {
      wsAccept(request, stream, head)
        .then(greet)
        .catch(() => stream.destroy());
    });
    await bind(server, address, usualPort).catch(async (error: unknown) => {
      if (errnoOf(error) !== 'EADDRINUSE') throw error;
      await bind(server, address, 0);
    });
    // Without a listener, a failed accept would end the process.
    server.on('error', () => undefined);
    return {
      port: (server.address() as AddressInfo).port,
      key: key.toString('hex'),
      take() {
        server.close();
        return accepted;
      },
      close() {
        server.close();
        for (const one of connections) one.destroy();
      },
    };
  },
  async dial({ address, port, key }, signal) {
    const socket = await dialWith(
      `wss://${withPort(address, port)}/`,
      signal,
      {},
      {
        ...tls,
        pskCallback: () => ({ psk: Buffer.from(key, 'hex'), identity: 'copy' }),
        // Node calls this only if the peer presents a certificate instead of the key.
        checkServerIdentity: () => new Error('the peer does not have the shared key'),
      },
    );
    const close = (): void => socket.close();
    signal.addEventListener('abort', close);
    try {
      await socket.send(new Uint8Array(trialBytes));
      if ((await firstMessage(socket)).done === true) throw new Error('no response');
      return socket;
    } finally {
      signal.removeEventListener('abort', close);
    }
  },
});

async function bind(server: Server, host: string, port: number): Promise<void> {
  await once(server.listen({ host, port }), 'listening');
}
