/** Checks whether a cluster's servers are alive, without presenting a certificate or sending a request. */
import { createConnection } from 'node:net';
import { connect } from 'node:tls';
import { splitPort } from '../../../model/address.ts';
import { identityOfNames } from '../../../model/identity.ts';

const connectDeadlineMs = 3_000;
/** Longer, because something is listening and may just be busy. */
const handshakeDeadlineMs = 10_000;

/** Reads the cluster ID without validating the certificate, since a server with an expired one is still alive. */
function clusterAt(address: string): Promise<string | undefined> {
  const place = splitPort(address);
  if (place === undefined) return Promise.resolve(undefined);
  return new Promise((resolve) => {
    const socket = connect({ ...place, rejectUnauthorized: false });
    // After the event loop stalls, timers fire before pending I/O, so let the I/O run first.
    const silent = setTimeout(
      () => setImmediate(() => socket.connecting && socket.destroy()),
      connectDeadlineMs,
    );
    const late = setTimeout(() => socket.destroy(), handshakeDeadlineMs);
    socket.once('secureConnect', () => {
      resolve(identityOfNames(socket.getPeerX509Certificate()?.subjectAltName)?.clusterId);
      socket.destroy();
    });
    socket.on('error', () => undefined);
    socket.once('close', () => {
      clearTimeout(silent);
      clearTimeout(late);
      resolve(undefined);
    });
  });
}

export async function answering(clusterId: string, addresses: readonly string[]): Promise<string[]> {
  const found = await Promise.all(addresses.map(clusterAt));
  return addresses.filter((_, place) => found[place] === clusterId);
}

/** Returns the addresses that accept a TCP connection. */
export async function listening(addresses: readonly string[]): Promise<string[]> {
  const accepts = (address: string) =>
    new Promise<string[]>((resolve) => {
      const place = splitPort(address);
      if (place === undefined) return resolve([]);
      const socket = createConnection({ ...place, timeout: connectDeadlineMs }, () => {
        resolve([address]);
        socket.destroy();
      });
      socket.on('timeout', () => setImmediate(() => socket.destroy()));
      socket.on('error', () => undefined).on('close', () => resolve([]));
    });
  return (await Promise.all(addresses.map(accepts))).flat();
}
