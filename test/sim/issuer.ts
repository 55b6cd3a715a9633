/**
 * A synchronous certificate issuer for the simulation's internal CA. The real one uses other threads, which the virtual
 * clock does not wait for. The certificates are valid X.509, because the keeper parses them.
 */
import { createPublicKey, generateKeyPairSync, sign, X509Certificate } from 'node:crypto';
import type { CertificateMaker, Subject, Validity } from '../../src/base/certificates.ts';
import type { Acme } from '../../src/server/routes/https/acme.ts';

const absent = (): never => {
  throw new Error('the simulation has only the internal CA');
};

export const noAcme: Acme = {
  addresses: absent,
  knock: absent,
  renewalWindow: absent,
  checkProvider: absent,
  order: absent,
};

export const instantMaker: CertificateMaker = {
  async authority(name, validity) {
    const key = newKey();
    return { key, certificate: signed({ name, key }, key, { name, hostNames: [name] }, validity) };
  },
  async request() {
    const key = newKey();
    return { key, request: key };
  },
  async issue({ certificate, key }, request, subject, validity) {
    const name = new X509Certificate(certificate).subject.slice('CN='.length);
    return { certificate: signed({ name, key }, request, subject, validity), serial: '01' };
  },
  requestFor: absent,
  revocationList: absent,
  keyHash: absent,
  renewalId: absent,
  certificateHash: absent,
};

const newKey = (): string =>
  String(generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }));

/** Encodes a value as DER. */
function der(tag: number, ...parts: Buffer[]): Buffer {
  const body = Buffer.concat(parts);
  const { length } = body;
  const size = length < 128 ? [length] : length < 256 ? [0x81, length] : [0x82, length >> 8, length & 255];
  return Buffer.concat([Buffer.from([tag, ...size]), body]);
}

const sequence = (...parts: Buffer[]) => der(0x30, ...parts);
const integer = (value: number) => der(0x02, Buffer.from([value]));
const oid = (hex: string) => der(0x06, Buffer.from(hex, 'hex'));
const [ed25519, commonName, subjectAltName] = [oid('2b6570'), oid('550403'), oid('551d11')];
const nameOf = (name: string) => sequence(der(0x31, sequence(commonName, der(0x0c, Buffer.from(name)))));
const timeOf = (ms: number) =>
  der(0x17, Buffer.from(`${new Date(ms).toISOString().replace(/\D/g, '').slice(2, 14)}Z`));

/** Builds a signed certificate as described in RFC 5280, section 4.1. */
function signed(
  issuer: { readonly name: string; readonly key: string },
  key: string,
  { name, hostNames }: Pick<Subject, 'name' | 'hostNames'>,
  { notBefore, notAfter }: Validity,
): string {
  const hosts = sequence(...hostNames.map((host) => der(0x82, Buffer.from(host))));
  const body = sequence(
    der(0xa0, integer(2)),
    integer(1),
    sequence(ed25519),
    nameOf(issuer.name),
    sequence(timeOf(notBefore), timeOf(notAfter)),
    nameOf(name),
    createPublicKey(key).export({ type: 'spki', format: 'der' }),
    der(0xa3, sequence(sequence(subjectAltName, der(0x04, hosts)))),
  );
  const signature = der(0x03, Buffer.from([0]), sign(null, body, issuer.key));
  return String(new X509Certificate(sequence(body, sequence(ed25519), signature)));
}
