/**
 * Decides whether a host with an expired certificate may rejoin without a token. The store acts as an allowlist of
 * current members' keys. Revoking a host deletes its entry, so revocations need not be retained.
 */
import { SkepError } from '../../base/core/errors.ts';
import { type CertificateRecord, lifeMs } from '../../model/auth.ts';
import type { Millis } from '../../model/ids.ts';

/** The stored state of a host. */
export interface Listed {
  /** The host's newest certificate. */
  readonly record: CertificateRecord;
  /** The host has not been removed or forgotten. */
  readonly isMember: boolean;
}

export interface TrustNow {
  /** SHA-256 of each valid CA, hexadecimal. */
  readonly authorities: readonly string[];
  readonly restoredAt: Millis | undefined;
}

/** The deadline for rejoining without a token. */
export const returnEndOf = ({ issuedAt }: CertificateRecord): Millis => issuedAt + lifeMs.absence;

export const isOfValidCa = ({ authority }: CertificateRecord, { authorities }: TrustNow): boolean =>
  authority !== undefined && authorities.includes(authority);

/** Returns why the host may not rejoin, or undefined if it may. */
export function whyNoReturn({ record, isMember }: Listed, trust: TrustNow, now: Millis): string | undefined {
  if (!isMember) return 'the host is no longer a cluster member';
  if (!isOfValidCa(record, trust)) return 'the CAs were rotated while the host was down';
  // The restored store lacks the revocations that came after its backup.
  if (record.issuedAt <= (trust.restoredAt ?? -Infinity))
    return 'the cluster state was restored after its last certificate renewal';
  if (now >= returnEndOf(record)) return 'its certificate was last renewed more than a year ago';
  return undefined;
}

export const addAgain = (name: string): string => `skep host add root@${name}`;

export interface Returner {
  readonly name: string;
  /** Hash of the key that the host proved it holds. */
  readonly keyHash: string;
  /** Whether the host is one of the cluster's servers. */
  readonly isServer: boolean;
}

/** Throws unless the host may rejoin. A caller without the listed key learns nothing about the host. */
export function checkReturn(
  { name, keyHash, isServer }: Returner,
  listed: Listed | undefined,
  trust: TrustNow,
  now: Millis,
): void {
  const why =
    listed?.record.keyHash === keyHash
      ? whyNoReturn(listed, trust, now)
      : 'the cluster does not recognise its key, which may have been revoked or removed';
  if (why !== undefined) {
    throw new SkepError('Unauthenticated', `${name} cannot rejoin automatically: ${why}`, {
      hint: `an admin can add the host again without losing its data: ${addAgain(name)}`,
    });
  }
  if (isServer) {
    throw new SkepError('ResourceConflict', `${name} is a server and renews its own certificate`, {
      hint: `the certificate will be renewed once etcd reconnects to the other servers. To let the server rejoin as a regular host: skep server rm ${name}`,
    });
  }
}
