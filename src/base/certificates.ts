/**
 * The port for creating certificates (implemented in base/node/x509-maker.ts), and the rules for our side of a TLS
 * connection.
 */
import type { ConnectionOptions, PeerCertificate } from 'node:tls';
import { identityOfNames } from '../model/identity.ts';

export interface KeyPair {
  readonly certificate: string;
  readonly key: string;
}

export interface Subject {
  /** The subject's common name (CN). */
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

/** The validity period of a new certificate, backdated slightly to allow for clock skew. */
export const validityFrom = (now: number, lifeMs: number): Validity => ({
  notBefore: now - earlyMs,
  notAfter: now + lifeMs,
});

/**
 * The latest time at which a certificate with this `notBefore` could have been issued, allowing for rounding to
 * seconds.
 */
export const madeBy = (notBefore: number): number => notBefore + earlyMs + 999;

export interface Issued {
  /** The leaf certificate without its chain, as PEM. */
  readonly certificate: string;
  /** The serial number in hexadecimal, as Node prints it. */
  readonly serial: string;
}

export interface CertificateMaker {
  /** A self-signed CA with a fresh P-256 key. */
  authority(name: string, validity: Validity): Promise<KeyPair>;
  /** Makes a new P-256 key and a request signed with it, both as PEM. */
  request(name: string): Promise<{ readonly key: string; readonly request: string }>;
  /** Creates a certificate request for an existing key. */
  requestFor(name: string, key: string): Promise<string>;
  /**
   * Issues a certificate, using only the key from the request. Throws `InvalidRequest` if the request is malformed or
   * not signed by its own key.
   */
  issue(authority: KeyPair, request: string, subject: Subject, validity: Validity): Promise<Issued>;
  /** A list of revoked certificates, as DER. It is valid from `now`. */
  revocationList(authority: KeyPair, serials: readonly string[], now: number): Promise<Uint8Array>;
  /** SHA-256 of the request's public key, hexadecimal. Throws as `issue` does. */
  keyHash(request: string): Promise<string>;
  /** The RFC 9773 identifier of the first certificate in `pem`, or undefined if it has no authority key identifier. */
  renewalId(pem: string): Promise<string | undefined>;
  /** SHA-256 of a certificate, as join tokens pin it. */
  certificateHash(certificate: string): Uint8Array;
}

/** What one side of a TLS connection presents and trusts, as PEM. The certificate is followed by its CA's. */
export interface TlsMaterial {
  readonly ca: string;
  /** Omitted for a client without a certificate, which may only request the version and join. */
  readonly certificate?: string | undefined;
  readonly key?: string | undefined;
  /**
   * The certificates that a listener presents during a CA rotation. Clients that request no CA get the first. Defaults
   * to `certificate`.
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
 * Returns the TLS server name that selects a listener's certificate from a specific CA.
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
