/** Reads Traefik's acme.json. Errors never quote the file, because it contains private keys. */

import { createReadStream } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { invalidRequest, messageOf } from '../../../base/core/errors.ts';
import { parseJson } from '../../../base/core/read-json.ts';
import { decodeText } from '../../../base/read-text.ts';

const maxMb = 32;

export interface StoredCertificate {
  /** The certificate's main domain and, if present, its resolver. */
  readonly label: string;
  readonly certificate: string;
  readonly key: string;
}

export async function readAcmeJson(path: string, signal: AbortSignal): Promise<StoredCertificate[]> {
  const end = maxMb * 2 ** 20;
  const bytes = await buffer(createReadStream(path, { end, signal })).catch((error: unknown) => {
    throw invalidRequest(`cannot read ${path}: ${messageOf(error)}`);
  });
  if (bytes.length > end) throw invalidRequest(`${path} is larger than ${maxMb} MiB`);
  const where = "use the file from Traefik's `storage` setting, on the host where Traefik runs";
  const text = decodeText(bytes, path);
  if (text.trim() === '') throw invalidRequest(`${path} is empty`, where);
  const data = parseJson(text);
  if (data === undefined)
    throw invalidRequest(`${path} is truncated or is not valid JSON`, 'copy the whole file again');
  // Traefik 1 stores one list of certificates. Later versions store one per resolver.
  const resolvers = Object.entries(data ?? {});
  const all = [...storedIn(data, ''), ...resolvers.flatMap(([name, one]) => storedIn(one, ` (${name})`))];
  if (all.length === 0) throw invalidRequest(`no Traefik certificates found in ${path}`, where);
  return all;
}

/** Case-insensitive lookup, since capitalization differs between Traefik versions. */
function field(data: unknown, name: string): unknown {
  if (typeof data !== 'object' || data === null) return undefined;
  return Object.entries(data).find(([key]) => key.toLowerCase() === name)?.[1];
}

const pemOf = (base64: unknown): string =>
  typeof base64 === 'string' ? Buffer.from(base64, 'base64').toString('latin1') : '';

function storedIn(store: unknown, resolver: string): StoredCertificate[] {
  // Before Traefik 1.6, the list and the key pair were nested one level deeper.
  const list = field(store, 'certificates') ?? field(field(store, 'domainscertificate'), 'certs');
  return (Array.isArray(list) ? list : []).map((entry: unknown, at) => {
    const main = field(field(entry, 'domain') ?? field(entry, 'domains'), 'main');
    const inner = field(entry, 'certificate');
    const pair = typeof inner === 'object' ? inner : entry;
    return {
      label: `${typeof main === 'string' ? main.slice(0, 253) : `entry ${at + 1}`}${resolver}`,
      certificate: pemOf(field(pair, 'certificate')),
      key: pemOf(field(pair, 'key') ?? field(pair, 'privatekey')),
    };
  });
}
