/** Checks certificates and their key, and puts them into the order that HAProxy needs. */
import { createHash, createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import type { KeyPair } from '../../../base/certificates.ts';
import { invalidRequest, messageOf } from '../../../base/core/errors.ts';
import { routeHostSchema } from '../../../model/route.ts';
import type { HeldCertificate } from '../../../model/route-certificate.ts';

export interface Chain {
  readonly held: HeldCertificate;
  /** The chain, and then the key. */
  readonly pem: string;
  readonly lacksIssuer: boolean;
}

export function readCertificates(text: string, field: string): X509Certificate[] {
  // Match unterminated blocks too, so that a truncated file is rejected.
  const blocks = text.match(/-----BEGIN CERTIFICATE-----[^-]*(-----END CERTIFICATE-----)?/g) ?? [''];
  try {
    return blocks.map((block) => new X509Certificate(block));
  } catch {
    throw invalidRequest(
      `the ${field} is corrupt or not in PEM format`,
      'the certificate must start with -----BEGIN CERTIFICATE----- and end with -----END CERTIFICATE-----',
    );
  }
}

function readKey(text: string): KeyObject {
  if (text.includes('ENCRYPTED'))
    throw invalidRequest(
      'the key is protected by a passphrase',
      'remove the passphrase: openssl pkey -in KEY -out NEW-KEY',
    );
  try {
    return createPrivateKey(text);
  } catch {
    throw invalidRequest(
      'the key is corrupt or not in PEM format',
      'the key must start with a line such as -----BEGIN PRIVATE KEY-----',
    );
  }
}

const commonName = (names = ''): string => /^CN=(.*)$/m.exec(names)?.[1] ?? names.replaceAll('\n', ', ');

export function readChain(pair: KeyPair, source: string, now: number): Chain {
  const all = readCertificates(pair.certificate, 'certificate').sort(
    (a, b) => +b.validToDate - +a.validToDate,
  );
  const key = readKey(pair.key);
  const leaf = all.find((each) => each.checkPrivateKey(key));
  if (leaf === undefined)
    throw invalidRequest(
      'the key does not match the certificate',
      'use the private key that belongs to this certificate',
    );
  const [notBefore, notAfter] = [+leaf.validFromDate, +leaf.validToDate];
  if (notAfter <= now)
    throw invalidRequest(`the certificate expired on ${leaf.validTo}`, 'obtain a new certificate');
  if (notBefore > now + 300_000)
    throw invalidRequest(
      `the certificate is not valid before ${leaf.validFrom}`,
      "add the certificate once it is valid, or check the server's clock",
    );
  const chain = new Set([leaf]);
  for (const last of chain) for (const each of all) if (last.checkIssued(each)) chain.add(each);
  const cert = [...new Set([...chain].map(String))].join('');
  const keyText = String(key.export({ type: 'pkcs8', format: 'pem' }));
  try {
    // Validates as strictly as HAProxy on Debian. Without `ca`, Node would load all public CAs and keep them in memory.
    createSecureContext({ ca: [], cert, key: keyText, ciphers: 'DEFAULT:@SECLEVEL=2' });
  } catch (error) {
    throw invalidRequest(
      `the certificate cannot be used for TLS: ${messageOf(error).split('::').at(-1)}`,
      'use a SHA-256 certificate with an RSA 2048 or ECDSA key',
    );
  }
  const fingerprint = createHash('sha256').update(cert).digest('hex');
  return {
    held: { source, hosts: hostsOf(leaf), fingerprint, issuer: commonName(leaf.issuer), notBefore, notAfter },
    pem: cert + keyText,
    lacksIssuer: chain.size === 1 && leaf.issuer !== leaf.subject,
  };
}

/** Returns the certificate's hosts, shortest first, so that its replacement gets the same name. */
function hostsOf({ subjectAltName = '' }: X509Certificate): string[] {
  const hosts = subjectAltName
    .split(', ')
    .map((name) => name.replace(/^(DNS|IP Address):/, '').toLowerCase())
    .filter((name) => routeHostSchema.safeParse(name).success);
  if (hosts.length > 0) return [...new Set(hosts)].sort().sort((a, b) => a.length - b.length);
  throw invalidRequest(
    'the certificate has no hostname in its subjectAltName, so browsers will reject it',
    "if you generate the certificate with 'openssl req', add: -addext subjectAltName=DNS:HOST",
  );
}
