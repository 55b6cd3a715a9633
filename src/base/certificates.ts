/**
 * How certificates are made and shown: a port for making them (the adapter is base/node/x509-maker.ts), and the rules
 * for our end of a TLS connection.
 */
import type { ConnectionOptions, PeerCertificate } from 'node:tls';
import { identityOfNames } from '../model/identity.ts';

export interface KeyPair {
  readonly certificate: string;
  readonly key: string;
}

export interface Subject {
  /** CN. */
  readonly name: string;
  /** `skep://…`. Certificates for etcd have none, because etcd checks only addresses. */
  readonly uri?: string | undefined;
  readonly addresses: readonly string[];
  readonly hostNames: readonly string[];
}

export interface Validity {
  /** Milliseconds since 1970. Certificates hold whole seconds. */
  readonly notBefore: number;
  readonly notAfter: number;
}

const earlyMs = 5 * 60_000;

/** When a new certificate is valid. It begins a little before it was made, because the clocks of hosts differ. */
export const validityFrom = (now: number, lifeMs: number): Validity => ({
  notBefore: now - earlyMs,
  notAfter: now + lifeMs,
});

/** The latest time at which a certificate with this beginning was made. It holds whole seconds. */
export const madeBy = (notBefore: number): number => notBefore + earlyMs + 999;

export interface Issued {
  /** The leaf alone, PEM. */
  readonly certificate: string;
  /** Hexadecimal, as Node prints it. */
  readonly serial: string;
}

export interface CertificateMaker {
  /** A self-signed CA with a fresh P-256 key. */
  authority(name: string, validity: Validity): Promise<KeyPair>;
  /** Makes a new P-256 key and a request signed with it, both as PEM. */
  request(name: string): Promise<{ readonly key: string; readonly request: string }>;
  /** The request for a key that exists. */
  requestFor(name: string, key: string): Promise<string>;
  /**
   * Signs a certificate. It takes only the key from the request. Throws `InvalidRequest` for text that is no request,
   * or that its own key has not signed.
   */
  issue(authority: KeyPair, request: string, subject: Subject, validity: Validity): Promise<Issued>;
  /** A list of revoked certificates, as DER. It is valid from `now`. */
  revocationList(authority: KeyPair, serials: readonly string[], now: number): Promise<Uint8Array>;
  /** SHA-256 of the request's public key, hexadecimal. Throws as `issue` does. */
  keyHash(request: string): Promise<string>;
  /** The name of the first certificate in the text, as RFC 9773 makes it. Undefined: it does not name its CA's key. */
  renewalId(pem: string): Promise<string | undefined>;
  /** SHA-256 of a certificate, as join tokens pin it. */
  certificateHash(certificate: string): Uint8Array;
}

/**
 * What one end of a TLS connection shows and trusts, as PEM. The certificate is followed by that of its CA.
 */
export interface TlsMaterial {
  readonly ca: string;
  /** Absent at a client without a certificate: it may only ask for the version, and join. */
  readonly certificate?: string | undefined;
  readonly key?: string | undefined;
  /**
   * What a listener shows while the CAs are being replaced. Clients that name no CA get the first.
   * Absent: the one above.
   */
  readonly shown?: readonly ShownCertificate[] | undefined;
  /** The TLS server name. A host that joins uses it to name the CA that it knows: see `caName`. */
  readonly serverName?: string | undefined;
}

export interface ShownCertificate {
  readonly certificate: string;
  readonly key: string;
  /** The certificate of the CA that signed it, as PEM. */
  readonly authority: string;
}

/**
 * The server name that asks a listener for its certificate of one CA.
 * @param hash SHA-256 of the CA's certificate
 */
export const caName = (hash: Uint8Array): string =>
  `${[...hash.subarray(0, 16)].map((byte) => byte.toString(16).padStart(2, '0')).join('')}.authority.skep.internal`;

/** Certificates that may be renewed while they are in use. */
export interface TlsSource {
  current(): TlsMaterial;
}

/**
 * The other end must be a server: cells and users also have certificates of the cluster's CA. Its address does
 * not matter, because a server may move.
 */
function checkServer(_host: string, { subjectaltname }: PeerCertificate): Error | undefined {
  const identity = identityOfNames(subjectaltname);
  if (identity?.roles.includes('server') === true) return undefined;
  const who =
    identity === undefined ? 'an unknown identity' : `${identity.name} (${identity.roles.join('+')})`;
  return Object.assign(new Error(`its certificate belongs to ${who}, which is not a server`), {
    code: 'ERR_TLS_CERT_ALTNAME_INVALID',
  });
}

/** Options for `tls.connect`. Reads the source each time, because certificates are renewed. */
export function tlsConnection(source: TlsSource): ConnectionOptions {
  const { ca, certificate, key, serverName } = source.current();
  return {
    ca,
    ...(certificate === undefined || key === undefined ? {} : { cert: certificate, key }),
    ...(serverName === undefined ? {} : { servername: serverName }),
    minVersion: 'TLSv1.3',
    rejectUnauthorized: true,
    checkServerIdentity: checkServer,
  };
}
