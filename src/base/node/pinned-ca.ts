/**
 * Fetches the cluster CA's certificate from a server that this host does not trust yet. Accepts only the CA whose hash
 * is in the join token, so a man in the middle never receives the secret.
 */

import { createHash, timingSafeEqual } from 'node:crypto';
import { connect, type DetailedPeerCertificate } from 'node:tls';
import { splitPort } from '../../model/address.ts';
import { caName } from '../certificates.ts';
import { connectionError } from '../connection-error.ts';
import { SkepError } from '../core/errors.ts';

const deadlineMs = 5_000;
/** The limit on chain length. Skep's own chains have two certificates: the server's and its CA's. */
const chainMax = 4;

/**
 * Returns the CA's certificate as PEM.
 * @throws SkepError `Unauthenticated` for another cluster's server, or `Unavailable` if there is no response
 */
export function fetchCa(address: string, pin: Uint8Array, signal: AbortSignal): Promise<string> {
  const { host, port } = splitPort(address) ?? { host: address, port: 443 };
  return new Promise((resolve, reject) => {
    const socket = connect({
      host,
      port,
      // During a CA rotation, a server has certificates from both CAs. This selects the pinned one.
      servername: caName(pin),
      minVersion: 'TLSv1.3',
      // The pin is checked below, and no data is sent.
      rejectUnauthorized: false,
      timeout: deadlineMs,
      signal,
    } as Parameters<typeof connect>[0] & object);
    const fail = (error: unknown): void => {
      socket.destroy();
      reject(signal.aborted ? (signal.reason as Error) : connectionError(error, address));
    };
    socket.once('error', fail);
    socket.once('timeout', () => fail(new Error(`TLS handshake timed out after ${deadlineMs / 1_000} s`)));
    socket.once('secureConnect', () => {
      const found = pinned(socket.getPeerCertificate(true), pin);
      socket.destroy();
      if (found === undefined) reject(notPinned(address));
      else resolve(found);
    });
  });
}

function pinned(leaf: DetailedPeerCertificate, pin: Uint8Array): string | undefined {
  let certificate: DetailedPeerCertificate | undefined = leaf;
  for (let depth = 0; certificate?.raw !== undefined && depth < chainMax; depth++) {
    const hash = createHash('sha256').update(certificate.raw).digest();
    if (hash.length === pin.length && timingSafeEqual(hash, pin)) {
      const lines = certificate.raw.toString('base64').match(/.{1,64}/g) ?? [];
      return `-----BEGIN CERTIFICATE-----\n${lines.join('\n')}\n-----END CERTIFICATE-----\n`;
    }
    if (certificate.issuerCertificate === certificate) return undefined;
    certificate = certificate.issuerCertificate;
  }
  return undefined;
}

function notPinned(address: string): SkepError {
  return new SkepError(
    'Unauthenticated',
    `the server at ${address} does not belong to the cluster that issued this token`,
    {
      hint: "check the server's address. If the CAs were rotated ('skep cert rotate-ca') after the token was issued, create a new token. Otherwise, someone may be intercepting the connection. The token was not sent",
    },
  );
}
