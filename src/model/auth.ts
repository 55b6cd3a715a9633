/**
 * Records about trust: CAs with their keys, join tokens, certificates, revocations and users. A server's copy
 * of the state holds only the revocations and `trust`. The keys of the CAs never leave the server that signs.
 */
import { z } from 'zod';
import { roleSchema, userRoles } from './identity.ts';
import { cellIdSchema } from './ids.ts';

// Replacing the CAs takes three phases. `spread`: every host learns to trust the new ones beside the old.
// `reissue`: the new ones sign all certificates again, and both count. `retire`: the old ones are gone. Each phase has
// a new trust epoch, and a host with certificates of an older epoch renews them.

export const trustPhases = ['spread', 'reissue', 'retire', 'steady'] as const;
export type TrustPhase = (typeof trustPhases)[number];

/** The phase that all servers follow. It holds no keys. Absent: the CAs were never replaced, epoch 0. */
export const trustSchema = z.object({
  v: z.literal(1),
  epoch: z.number().int().min(1),
  phase: z.enum(trustPhases),
  /** Somebody cancelled the change, so the old CAs stay. */
  isBack: z.boolean(),
  startedAt: z.number(),
  startedBy: z.string(),
  /** When this phase began. */
  at: z.number(),
});
export type Trust = Readonly<z.infer<typeof trustSchema>>;

/** A host confirms: it uses certificates of this epoch, and has them on disk. */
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

/** `cluster` signs certificates for the API. `store` signs only those for etcd, so that no user can open etcd. */
export const caSetSchema = z.object({
  v: z.literal(1),
  clusterId: z.string(),
  cluster: caSchema,
  store: caSchema,
  at: z.number(),
  /** The trust epoch. Absent: 0, they were never replaced. */
  trust: z.number().int().optional(),
  /** The second pair of CAs while they are being replaced. */
  other: z.object({ cluster: caSchema, store: caSchema }).optional(),
  /** `true`: `other` is the old pair. A host that was away still trusts only this one. */
  otherIsOlder: z.boolean().optional(),
  /** When the cluster came back on new hosts. Each certificate names it, because the old hosts have the same CA. */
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
  /** SHA-256 of the CA that the token names, hexadecimal. */
  pin: z.string().optional(),
});
export type JoinToken = Readonly<z.infer<typeof tokenSchema>>;

/** A certificate that was issued. The record is kept until the certificate expires. */
export const certificateSchema = z.object({
  v: z.literal(1),
  serial: z.string(),
  name: cellIdSchema,
  roles: z.array(roleSchema),
  /** Of a user for one application. `roles` is then empty, so that an older release can read the record. */
  limit: z.object({ role: roleSchema, application: z.string() }).optional(),
  notAfter: z.number(),
  issuedAt: z.number(),
  issuedBy: z.string(),
  /**
   * SHA-256 of the public key. A host that lost the answer asks again with the same key and gets the same certificate.
   */
  keyHash: z.string(),
  /** SHA-256 of the CA that signed, hexadecimal. Absent in records of older releases. */
  authority: z.string().optional(),
  /** Serial of the certificate for etcd that was issued with it. Only servers have one. */
  storeSerial: z.string().optional(),
});
export type CertificateRecord = Readonly<z.infer<typeof certificateSchema>>;

export const revocationSchema = z.object({
  v: z.literal(1),
  serial: z.string(),
  name: z.string(),
  at: z.number(),
  by: z.string(),
  /** Serial of the certificate for etcd that belongs to it. */
  storeSerial: z.string().optional(),
  /** Until then it still counts as a cell's certificate: the server was removed, but its host is still a cell. */
  cellUntil: z.number().optional(),
});
export type Revocation = Readonly<z.infer<typeof revocationSchema>>;

/** What a revoked certificate still counts as at `now`. */
export function remainingAccess({ cellUntil }: Revocation, now: number): 'cell' | 'nothing' {
  return cellUntil !== undefined && now < cellUntil ? 'cell' : 'nothing';
}

export const userSchema = z.object({
  v: z.literal(1),
  name: cellIdSchema,
  role: z.enum(userRoles),
  console: z.boolean(),
  /** The role counts only in this application. The certificate says so too, and only that decides. */
  application: z.string().optional(),
  createdAt: z.number(),
  createdBy: z.string(),
  expiresAt: z.number(),
  /** `true`: the user can renew the certificate. Otherwise access ends at `expiresAt`. */
  renews: z.boolean().optional(),
});
export type User = Readonly<z.infer<typeof userSchema>>;

const dayMs = 24 * 60 * 60 * 1_000;

/** How long certificates live, in milliseconds. */
export const lifeMs = {
  authority: 3_650 * dayMs,
  host: 30 * dayMs,
  user: 90 * dayMs,
  /** The longest that an admin may choose. */
  userMax: 365 * dayMs,
  /** How long a former server may use its old certificate as a cell. It may have lost the answer with the new one. */
  replaced: dayMs,
  /** How long after its last renewal a host may return with an expired certificate. */
  absence: 365 * dayMs,
} as const;

/** With less time left than this, a certificate needs an operator. */
export const certificateLateMs = {
  /** One year is enough to replace a CA without haste. */
  authority: 365 * dayMs,
  /** A host renews when ten of its thirty days are left. At eight days the renewal has failed for two. */
  host: 8 * dayMs,
  /** Before an absent host loses its right to return. */
  absence: 30 * dayMs,
  user: 14 * dayMs,
} as const;

/** A certificate is renewed after two thirds of its life. */
export function isDue(notBefore: number, notAfter: number, now: number): boolean {
  return now >= notBefore + ((notAfter - notBefore) * 2) / 3;
}
