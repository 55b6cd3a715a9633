/** TLS settings for the API: TLS 1.3 only, client certificates requested, no session resumption. */
import { constants, X509Certificate } from 'node:crypto';
import { createSecureContext, type SecureContextOptions, type TlsOptions } from 'node:tls';
import { caName, type ShownCertificate, type TlsMaterial, type TlsSource } from '../../base/certificates.ts';

/** Certificates and keys that can be renewed while the server runs. */
export interface RenewedTls extends TlsSource {
  /** Returns a function that removes the listener. */
  onChange(listener: () => void): () => void;
}

/** Clients that take longer to complete the handshake are disconnected. */
export const handshakeDeadlineMs = 10_000;

/**
 * Clients without a valid certificate can connect but have no permissions. This lets them get the version, join, or see
 * why they are rejected, which a failed handshake could not explain.
 */
export function tlsServerOptions(material: TlsMaterial): TlsOptions {
  return {
    ...contextOf(material, shownBy(material)[0]),
    requestCert: true,
    rejectUnauthorized: false,
    handshakeTimeout: handshakeDeadlineMs,
  };
}

/** Selects the certificate by SNI. A client can name a CA it trusts; otherwise it gets the default certificate. */
export function answerServerName(source: TlsSource): NonNullable<TlsOptions['SNICallback']> {
  return (serverName, answer) => {
    const material = source.current();
    const wanted = shownBy(material).find(({ authority }) => isNamed(authority, serverName));
    answer(null, wanted === undefined ? undefined : createSecureContext(contextOf(material, wanted)));
  };
}

function shownBy({ ca, certificate = '', key = '', shown }: TlsMaterial): readonly ShownCertificate[] {
  return shown ?? [{ certificate, key, authority: ca }];
}

const isNamed = (authority: string, serverName: string): boolean =>
  caSetIn(authority).some(
    (one) => caName(Buffer.from(one.fingerprint256.replaceAll(':', ''), 'hex')) === serverName,
  );

/** Parses all certificates in a PEM bundle. */
export function caSetIn(pem: string): X509Certificate[] {
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? [];
  return blocks.map((block) => new X509Certificate(block));
}

function contextOf({ ca }: TlsMaterial, shown: ShownCertificate | undefined): SecureContextOptions {
  return {
    ca,
    // The CA is sent too, because a new host compares it with its join token.
    cert: `${shown?.certificate ?? ''}${shown?.authority ?? ''}`,
    key: shown?.key,
    minVersion: 'TLSv1.3',
    // A resumed TLS session would keep an expired certificate alive.
    secureOptions: constants.SSL_OP_NO_TICKET,
  };
}
