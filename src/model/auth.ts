/**
 * Authentication records: CAs and their keys, join tokens, certificates, revocations and users. A server's state
 * replica holds only revocations and `trust`. CA keys never leave the signing server.
 */
import { z } from 'zod';
import { roleSchema, userRoles } from './identity.ts';
import { cellIdSchema } from './ids.ts';

// CA rotation has three phases. `spread`: hosts add the new CAs to those they trust. `reissue`: the new CAs reissue all
// certificates while both sets are trusted. `retire`: the old CAs are removed. Each phase starts a new trust epoch, and
// hosts renew certificates from older epochs.

export const trustPhases = ['spread', 'reissue', 'retire', 'steady'] as const;
export type TrustPhase = (typeof trustPhases)[number];

/**
 * The current rotation phase, shared by all servers. Contains no keys. Does not exist before the first rotation (epoch
 * 0).
 */
export const trustSchema = z.object({
  v: z.literal(1),
  epoch: z.number().int().min(1),
  phase: z.enum(trustPhases),
  /** Whether the rotation was cancelled, which keeps the old CAs. */
  isBack: z.boolean(),
  startedAt: z.number(),
  startedBy: z.string(),
  /** When this phase began. */
  at: z.number(),
});
export type Trust = Readonly<z.infer<typeof trustSchema>>;

/** A host's confirmation that it is using this epoch's certificates and has saved them to disk. */
export const trustConfirmationSchema = z.object({
  v: z.literal(1),
  name: z.string(),
  epoch: z.number().int().min(0),
  at: z.number(),
});

const pem = z.string().startsWith('-----BEGIN ');

/** One certificate authority. */
export const caSchema = z.object({
  certificate: pem,
  key: pem,
});
export type CaKeys = z.infer<typeof caSchema>;

/** `cluster` signs API certificates. `store` signs only etcd certificates, so users cannot access etcd. */
export const caSetSchema = z.object({
  v: z.literal(1),
  clusterId: z.string(),
  cluster: caSchema,
  store: caSchema,
  at: z.number(),
  /** The trust epoch. Omitted before the first rotation (epoch 0). */
  trust: z.number().int().optional(),
  /** The second pair of CAs during a rotation. */
  other: z.object({ cluster: caSchema, store: caSchema }).optional(),
  /** Whether `other` is the old pair, which is all that a host trusts if it has been offline. */
  otherIsOlder: z.boolean().optional(),
  /**
   * When the cluster was recovered onto new hosts. Included in each certificate, because the old hosts share the CA.
   */
  recoveredAt: z.number().optional(),
});
export type CaSet = z.infer<typeof caSetSchema>;

export const tokenRoles = ['server', 'cell'] as const;
export type TokenRole = (typeof tokenRoles)[number];

export const tokenSchema = z.object({
  v: z.literal(1),
  id: z.string(),
  /** SHA-256 of the secret, hexadecimal. The secret has 130 random bits, so a slower hash would add nothing. */
  secretHash: z.string(),
  role: z.enum(tokenRoles),
  createdAt: z.number(),
  createdBy: z.string(),
  expiresAt: z.number(),
  usesLeft: z.number().int().min(0),
  /** Hex SHA-256 of the CA that the token pins. */
  pin: z.string().optional(),
});
export type JoinToken = Readonly<z.infer<typeof tokenSchema>>;

/** A certificate that was issued. The record is kept until the certificate expires. */
export const certificateSchema = z.object({
  v: z.literal(1),
  serial: z.string(),
  name: cellIdSchema,
  roles: z.array(roleSchema),
  /** Set for application-scoped users. `roles` is then empty. */
  limit: z.object({ role: roleSchema, application: z.string() }).optional(),
  notAfter: z.number(),
  issuedAt: z.number(),
  issuedBy: z.string(),
  /**
   * SHA-256 of the public key. If a response is lost, the host retries with the same key and gets the same certificate.
   */
  keyHash: z.string(),
  /** Hex SHA-256 of the signing CA. Omitted in records from older releases. */
  authority: z.string().optional(),
  /** Serial of the etcd certificate issued with it. Servers only. */
  storeSerial: z.string().optional(),
});
export type CertificateRecord = Readonly<z.infer<typeof certificateSchema>>;

export const revocationSchema = z.object({
  v: z.literal(1),
  serial: z.string(),
  name: z.string(),
  at: z.number(),
  by: z.string(),
  /** Serial of the associated etcd certificate. */
  storeSerial: z.string().optional(),
  /** The certificate keeps agent access until this time, because the removed server is still a host in the cluster. */
  cellUntil: z.number().optional(),
});
export type Revocation = Readonly<z.infer<typeof revocationSchema>>;

/** Returns the access that a revoked certificate still grants at `now`. */
export function remainingAccess({ cellUntil }: Revocation, now: number): 'cell' | 'nothing' {
  return cellUntil !== undefined && now < cellUntil ? 'cell' : 'nothing';
}

export const userSchema = z.object({
  v: z.literal(1),
  name: cellIdSchema,
  role: z.enum(userRoles),
  console: z.boolean(),
  /** Limits the role to this application. Informational, because only the scope in the certificate is enforced. */
  application: z.string().optional(),
  createdAt: z.number(),
  createdBy: z.string(),
  expiresAt: z.number(),
  /** Whether the user can renew the certificate. Otherwise access ends at `expiresAt`. */
  renews: z.boolean().optional(),
});
export type User = Readonly<z.infer<typeof userSchema>>;

const dayMs = 24 * 60 * 60 * 1_000;

/** Certificate lifetimes, in ms. */
export const lifeMs = {
  authority: 3_650 * dayMs,
  host: 30 * dayMs,
  user: 90 * dayMs,
  /** The longest lifetime that an admin can choose. */
  userMax: 365 * dayMs,
  /** How long a former server can use its old certificate as a cell, in case the response with the new one was lost. */
  replaced: dayMs,
  /** How long after its last renewal a host may return with an expired certificate. */
  absence: 365 * dayMs,
} as const;

/** Remaining validity below which a certificate needs an operator's attention. */
export const certificateLateMs = {
  /** A year leaves plenty of time to rotate a CA. */
  authority: 365 * dayMs,
  /** Hosts renew with 10 of 30 days left, so at 8 days renewal has been failing for 2. */
  host: 8 * dayMs,
  /** Time left before an offline host can no longer reconnect. */
  absence: 30 * dayMs,
  user: 14 * dayMs,
} as const;

/** A certificate is renewed after two thirds of its life. */
export function isDue(notBefore: number, notAfter: number, now: number): boolean {
  return now >= notBefore + ((notAfter - notBefore) * 2) / 3;
}
