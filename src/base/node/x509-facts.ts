/** Reads certificates with Node's own parser. */
import { createHash, X509Certificate } from 'node:crypto';
import { type Identity, identityOfNames } from '../../model/identity.ts';

export interface CertificateFacts {
  readonly serial: string;
  /** The certificate's subject, as `CN=…`. */
  readonly subject: string;
  readonly notBefore: number;
  readonly notAfter: number;
  readonly identity: Identity | undefined;
}

/** Reads the first certificate in the text. Throws when there is none. */
export function certificateFacts(pem: string): CertificateFacts {
  return factsOf(new X509Certificate(pem));
}

export function factsOf(certificate: X509Certificate): CertificateFacts {
  return {
    serial: certificate.serialNumber,
    subject: certificate.subject,
    notBefore: certificate.validFromDate.getTime(),
    notAfter: certificate.validToDate.getTime(),
    identity: identityOfNames(certificate.subjectAltName),
  };
}

/** Reads all certificates in a text, in their order. Throws for a broken one. */
export function certificatesIn(pem: string): X509Certificate[] {
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? [];
  return blocks.map((block) => new X509Certificate(block));
}

/** SHA-256 of a certificate, as in join tokens. */
export function certificateHash(pem: string): Uint8Array {
  return createHash('sha256').update(new X509Certificate(pem).raw).digest();
}
