/** Authentication records. They are always read from the store, never from the replica. */
import { z } from 'zod';
import { SkepError } from '../../base/core/errors.ts';
import { parseJson } from '../../base/core/read-json.ts';
import {
  type CaSet,
  type CertificateRecord,
  caSetSchema,
  certificateSchema,
  tokenSchema,
  userSchema,
} from '../../model/auth.ts';
import type { Put, StoredRecord } from '../../store/bbs.ts';
import {
  caSetKey,
  certificatePrefix,
  hostPrefix,
  memberPrefix,
  revokedKey,
  tokenPrefix,
  userPrefix,
} from '../../store/core/keys.ts';
import type { ApiContext } from '../context.ts';

export const certificateKey = (serial: string): string => `${certificatePrefix}${serial}`;
export const hostKey = (name: string): string => `${hostPrefix}${name}`;
export const memberKey = (name: string): string => `${memberPrefix}${name}`;
export const tokenKey = (id: string): string => `${tokenPrefix}${id}`;
export const userKey = (name: string): string => `${userPrefix}${name}`;

/** Returns undefined if there is no record. Throws `Internal` if it is unreadable, without including its content. */
export function read<S extends z.ZodType>(
  schema: S,
  record: StoredRecord | undefined,
): z.output<S> | undefined {
  if (record === undefined) return undefined;
  const json = parseJson(record.value);
  const parsed = schema.safeParse(json);
  if (parsed.success) return parsed.data;
  throw new SkepError('Internal', `record ${record.key} cannot be read`, {
    hint: `to delete the record: etcdctl del ${record.key} (see docs/reference/hosts.md, Servers)`,
  });
}

export const putJson = (key: string, value: object): Put => ({ key, value: JSON.stringify(value) });

export const memberPut = (name: string): Put => putJson(memberKey(name), {});

/** Stores the record of a host's certificate twice: by its serial number, and as the newest of its name. */
export const recordPuts = (record: CertificateRecord): Put[] => [
  putJson(certificateKey(record.serial), record),
  putJson(hostKey(record.name), record),
  memberPut(record.name),
];

export const parseHost = (record: StoredRecord | undefined) => read(certificateSchema, record);
export const parseToken = (record: StoredRecord | undefined) => read(tokenSchema, record);
export const parseUser = (record: StoredRecord | undefined) => read(userSchema, record);

/** All records with this prefix. */
export async function listRecords<S extends z.ZodType>(
  { bbs }: Pick<ApiContext, 'bbs'>,
  prefix: string,
  schema: S,
  signal: AbortSignal,
): Promise<z.output<S>[]> {
  const { records } = await bbs.list(prefix, { signal });
  return records.flatMap((record) => read(schema, record) ?? []);
}

/** Reads the CAs with their keys. They are read for each signature and never cached. */
export async function readCaSet({ bbs }: Pick<ApiContext, 'bbs'>, signal: AbortSignal): Promise<CaSet> {
  const { records } = await bbs.read([caSetKey], { signal });
  const found = read(caSetSchema, records[0]);
  if (found !== undefined) return found;
  throw new SkepError(
    'InvalidRequest',
    'certificates, users and tokens are unavailable because this cluster runs without TLS',
    {
      hint: 'TLS is enabled unless a cluster is created with "insecure: true". This cannot be changed later',
    },
  );
}

/**
 * Throws `Busy` when the CAs changed since they were read. Otherwise the server could hand out a certificate of
 * a CA that is no longer valid.
 */
export function assertUnchanged(record: StoredRecord | undefined, { trust }: CaSet): void {
  if (read(caSetSchema, record)?.trust === trust) return;
  throw new SkepError('Busy', "the cluster's CA certificates changed during the request", {
    hint: 'try again',
  });
}

export const allCertificates = (context: Pick<ApiContext, 'bbs'>, signal: AbortSignal) =>
  listRecords(context, certificatePrefix, certificateSchema, signal);

/** Includes each host's newest certificate, however long ago it expired. */
export async function listedCertificates(
  context: Pick<ApiContext, 'bbs'>,
  signal: AbortSignal,
): Promise<CertificateRecord[]> {
  const newest = await listRecords(context, hostPrefix, certificateSchema, signal);
  const all = [...newest, ...(await allCertificates(context, signal))];
  return [...new Map(all.map((one) => [one.serial, one])).values()];
}

/**
 * The keys of expired certificates. They are deleted with the next write. So are their revocations, which no longer
 * matter: see api/auth/returning.ts.
 */
export function expiredKeys(certificates: readonly CertificateRecord[], now: number): string[] {
  return certificates
    .filter(({ notAfter }) => notAfter < now)
    .flatMap(({ serial }) => [certificateKey(serial), revokedKey(serial)]);
}
