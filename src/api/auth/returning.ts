/**
 * Decides whether a host whose certificate has expired may return without a token. It is an allow-list: the store must
 * list the host's key as that of a current member. So a revocation need not be remembered: it deletes that entry.
 */
import { SkepError } from '../../base/core/errors.ts';
import { type CertificateRecord, lifeMs } from '../../model/auth.ts';
import type { Millis } from '../../model/ids.ts';

/** What the store has about a host. */
export interface Listed {
  /** Its newest certificate. */
  readonly record: CertificateRecord;
  /** Nobody has removed or forgotten it. */
  readonly isMember: boolean;
}

export interface TrustNow {
  /** SHA-256 of each valid CA, hexadecimal. */
  readonly authorities: readonly string[];
  readonly restoredAt: Millis | undefined;
}

/** When its right to return ends. */
export const returnEndOf = ({ issuedAt }: CertificateRecord): Millis => issuedAt + lifeMs.absence;

export const isOfValidCa = ({ authority }: CertificateRecord, { authorities }: TrustNow): boolean =>
  authority !== undefined && authorities.includes(authority);

/** Undefined: it may return. */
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
  /** Hash of the key that it has proved to hold. */
  readonly keyHash: string;
  /** Whether the cluster counts it among its servers. */
  readonly isServer: boolean;
}

/** Throws the refusal. Whoever lacks the listed key learns nothing about the host. */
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
