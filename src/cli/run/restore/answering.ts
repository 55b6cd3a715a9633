/** Finds out whether servers of a cluster are alive. It shows no certificate, and sends no request. */
import { createConnection } from 'node:net';
import { connect } from 'node:tls';
import { splitPort } from '../../../model/address.ts';
import { identityOfNames } from '../../../model/identity.ts';

const connectDeadlineMs = 3_000;
/** Something listens there, and it may be busy. */
const handshakeDeadlineMs = 10_000;

/** A server whose certificate has expired is alive too, so only the name in it counts. */
function clusterAt(address: string): Promise<string | undefined> {
  const place = splitPort(address);
  if (place === undefined) return Promise.resolve(undefined);
  return new Promise((resolve) => {
    const socket = connect({ ...place, rejectUnauthorized: false });
    // After other work has held this process up, timers come before what has arrived meanwhile.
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

/** Those of the addresses that accept a TCP connection. */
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
