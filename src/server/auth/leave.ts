/**
 * Updates a demoted server's certificates. Its etcd certificates are revoked, and the others stay valid because it
 * still runs containers.
 */

import { serverCertificatesOf } from '../../api/auth/joining.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { type CertificateRecord, certificateSchema, lifeMs, type Revocation } from '../../model/auth.ts';
import type { Comparison, Put, StoredRecord } from '../../store/bbs.ts';
import { certificatePrefix, revokedKey } from '../../store/core/keys.ts';
import type { ApiContext } from '../context.ts';
import { decodeRecord, put } from '../write.ts';
import { hostKey, read } from './records.ts';

/** Written in the same transaction that completes the removal. */
export interface Leaving {
  readonly compare: readonly Comparison[];
  readonly puts: readonly Put[];
  /** Serial numbers of the certificates that are no longer valid for a server. */
  readonly serials: readonly string[];
}

/**
 * Returns the writes that revoke a removed server's certificates for server use, if it has any. Throws `Unavailable`
 * without a quorum.
 * @param by who removed the server
 */
export async function leavingOf(
  context: Pick<ApiContext, 'bbs' | 'clock' | 'log'>,
  server: string,
  { by, signal }: { readonly by: string; readonly signal: AbortSignal },
): Promise<Leaving> {
  const { bbs, clock } = context;
  const now = clock.now();
  // Read this before the certificates. If a certificate is issued in between, the record changes and the transaction
  // fails.
  const host = (await bbs.read([hostKey(server)], { signal })).records[0];
  const held = serverCertificatesOf(server, await readable(context, signal), now);
  const keys = held.map(({ serial }) => revokedKey(serial));
  const { records } = await bbs.read(keys, { signal });
  const fresh = held.filter((_, place) => records[place] === undefined);
  return {
    compare: [
      { key: hostKey(server), revision: host?.revision ?? 0 },
      // A concurrent full revocation takes precedence.
      ...fresh.map(({ serial }) => ({ key: revokedKey(serial), revision: 0 })),
    ],
    puts: fresh.map((record) => leavingPut(record, { at: now, by, cellUntil: record.notAfter })),
    serials: fresh.map(({ serial }) => serial),
  };
}

/**
 * For a former server that requests a cell certificate. The old one stays valid for a day in case the response is lost,
 * unless it was fully revoked.
 * @param records the revocations of `held`, in the same order
 */
export function replacedPuts(
  held: readonly CertificateRecord[],
  records: readonly (StoredRecord | undefined)[],
  { by, now }: { readonly by: string; readonly now: number },
): Put[] {
  return held.flatMap((record, place) => {
    const before = decodeRecord('revoked', records[place]);
    if (before !== undefined && before.cellUntil === undefined) return [];
    const cellUntil = Math.min(now + lifeMs.replaced, before?.cellUntil ?? record.notAfter);
    return [leavingPut(record, { at: before?.at ?? now, by: before?.by ?? by, cellUntil })];
  });
}

function leavingPut(
  { serial, name, storeSerial }: CertificateRecord,
  how: Pick<Revocation, 'at' | 'by' | 'cellUntil'>,
): Put {
  const revocation: Revocation = { v: 1, serial, name, ...how };
  return put(revokedKey(serial), storeSerial === undefined ? revocation : { ...revocation, storeSerial });
}

/** Skips records that cannot be read, and logs them. Otherwise a dead server could never be removed. */
async function readable(
  { bbs, log }: Pick<ApiContext, 'bbs' | 'log'>,
  signal: AbortSignal,
): Promise<CertificateRecord[]> {
  const { records } = await bbs.list(certificatePrefix, { signal });
  return records.flatMap((record) => {
    try {
      return read(certificateSchema, record) ?? [];
    } catch (error) {
      if (!(error instanceof SkepError)) throw error;
      log.warn('auth.certificate_unreadable', { reason: messageOf(error) });
      return [];
    }
  });
}
