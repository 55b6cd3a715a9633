/** Reads certificates and keys in the formats that CAs and Windows produce. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { invalidRequest, messageOf, SkepError } from '../../../base/core/errors.ts';

const maxBytes = 131_072;
/** The PKCS #7 OID prefix. The next byte distinguishes a PFX (1) from a certificate list (2). */
const pkcs7 = '06092a864886f70d0107';

export interface PemBlocks {
  readonly certificates: string[];
  readonly keys: string[];
}

export async function readPemFile(path: string, signal: AbortSignal): Promise<PemBlocks> {
  const bytes = await buffer(createReadStream(path, { end: maxBytes, signal })).catch((error: unknown) => {
    throw invalidRequest(`cannot read ${path}: ${messageOf(error)}`);
  });
  if (bytes.length > maxBytes) throw invalidRequest(`${path} is too large to be a certificate or key`);
  // PEM is ASCII, so dropping other bytes handles UTF-16 and byte order marks, even in concatenated files.
  const ascii = bytes.toString('latin1').replace(/[^ -~\r\n]/g, '');
  const text = (ascii.includes('-----BEGIN ') ? ascii : fromDer(bytes, path)).replace(/\s+/g, (gap) =>
    /[\r\n]/.test(gap) ? '\n' : ' ',
  );
  if (text.includes('-----BEGIN PKCS7')) throw pkcs7Refusal(path, '');
  const blocks = [...text.matchAll(/-----BEGIN ([A-Z0-9 ]+)-----.*?-----END \1-----/gs)];
  if (blocks.length < text.split('-----BEGIN ').length - 1)
    throw invalidRequest(`${path} is truncated: missing -----END …----- line`, 'copy the whole file again');
  const named = (end: string) =>
    blocks.flatMap(([block, label]) => (label?.endsWith(end) ? `${block}\n` : []));
  const found = { certificates: named('CERTIFICATE'), keys: named('PRIVATE KEY') };
  if (found.certificates.length + found.keys.length > 0) return found;
  const what = blocks[0] === undefined ? '' : ` (it contains a ${blocks[0][1]?.toLowerCase()})`;
  throw invalidRequest(
    `no certificate or private key found in ${path}${what}`,
    'use files in PEM or DER format',
  );
}

const pkcs7Refusal = (path: string, form: string): SkepError =>
  invalidRequest(
    `${path} is a PKCS #7 file`,
    `convert the file to PEM: openssl pkcs7 -print_certs${form} -in FILE -out chain.pem`,
  );

function fromDer(key: Buffer, path: string): string {
  const start = key.toString('hex', 0, 32);
  if (start.includes(`${pkcs7}02`)) throw pkcs7Refusal(path, ' -inform DER');
  if (start.includes(`${pkcs7}01`))
    throw invalidRequest(
      `${path} is a PFX file (PKCS #12)`,
      'convert the file to PEM, then add site.pem: openssl pkcs12 -legacy -nodes -in FILE -out site.pem',
    );
  for (const type of ['x509', 'pkcs8', 'pkcs1', 'sec1'] as const) {
    try {
      if (type === 'x509') return String(new X509Certificate(key));
      return String(createPrivateKey({ key, format: 'der', type }).export({ type: 'pkcs8', format: 'pem' }));
    } catch {
      // DER has no type label, so try the next type.
    }
  }
  return '';
}
