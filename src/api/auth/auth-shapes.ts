/** Request and response schemas for the access control routes. */

import { z } from 'zod';
import { applicationNameSchema } from '../../model/application.ts';
import { certificateSchema, tokenRoles, tokenSchema, trustPhases, userSchema } from '../../model/auth.ts';
import { roleSchema, userRoles } from '../../model/identity.ts';
import { cellIdSchema } from '../../model/ids.ts';
import { meshJoinRequestSchema } from '../mesh/mesh-joining.ts';
import { meshListSchema } from '../mesh/mesh-list.ts';

const dayMs = 24 * 60 * 60 * 1_000;
const pem = z.string().max(16_384).startsWith('-----BEGIN ', 'must be in PEM format');
/** All of the host's addresses, to include in its certificates. */
const addresses = z
  .array(z.string().regex(/^[0-9a-fA-F.:]{2,45}$/, 'must be an IP address'))
  .min(1)
  .max(64);

export const joinRequestSchema = z.strictObject({
  /** The id in the join token. */
  tokenId: z.string().max(64),
  /** The secret in the join token. */
  secret: z.string().max(128),
  /** Requested role. */
  role: z.enum(tokenRoles),
  /** Name of the host. */
  name: cellIdSchema,
  addresses,
  /** Certificate requests, PEM. */
  request: pem,
  /** Certificate request for etcd. Sent only by servers. */
  storeRequest: pem.optional(),
  /** Sent only by hosts configured for a mesh. */
  mesh: meshJoinRequestSchema.optional(),
});
export type JoinRequest = z.infer<typeof joinRequestSchema>;

/** The certificates issued to a host when it joins or renews. */
export const hostCertificatesSchema = z.object({
  clusterId: z.string(),
  /** The cluster CA and the certificate that it signed, as PEM. */
  ca: z.string(),
  certificate: z.string(),
  /** The etcd CA and certificate. Issued only to servers. */
  store: z.object({ ca: z.string(), certificate: z.string() }).optional(),
  /** The trust epoch of these certificates. Defaults to 0. */
  trust: z.number().int().optional(),
  /** When joining a mesh, all of the mesh's hosts, including the new one. */
  mesh: meshListSchema.optional(),
});
export type IssuedHost = z.infer<typeof hostCertificatesSchema>;

export const renewRequestSchema = z.strictObject({
  addresses,
  /** A certificate request, as PEM. */
  request: pem,
  /** Certificate request for etcd. Sent only by servers. */
  storeRequest: pem.optional(),
});

export const tokenRequestSchema = z.strictObject({
  /** Role that the token grants. */
  role: z.enum(tokenRoles),
  /** Lifetime in ms. */
  ttlMs: z
    .number()
    .int()
    .min(60_000, 'must be at least a minute')
    .max(30 * dayMs, 'must be at most 30 days'),
  /** The number of hosts that can join with the token. */
  uses: z.number().int().min(1).max(1_000),
});

export const tokenViewSchema = tokenSchema.omit({ secretHash: true });

export const userRequestSchema = z.strictObject({
  /** Name of the user. */
  name: cellIdSchema,
  /** The user's role. */
  role: z.enum(userRoles),
  /** Also grants shell access to containers. */
  console: z.boolean(),
  /** Limits a viewer or an operator to this application. */
  application: applicationNameSchema.optional(),
  /** Certificate lifetime in ms. */
  ttlMs: z
    .number()
    .int()
    .min(60_000, 'must be at least a minute')
    .max(365 * dayMs, 'must be at most 365 days'),
  /** A certificate request, as PEM. */
  request: pem,
  /** Allows renewal. Otherwise, access ends when the certificate expires. */
  renews: z.boolean().default(false),
});

export const enterRequestSchema = z.strictObject({
  /** A certificate request, as PEM. */
  request: pem,
});

export const userCertificateSchema = z.object({
  clusterId: z.string(),
  ca: z.string(),
  certificate: z.string(),
  /** API addresses of the servers. */
  servers: z.array(z.string()),
  /** The trust epoch of this certificate. Defaults to 0. */
  trust: z.number().int().optional(),
  endsAt: z.number(),
  /** When to renew the certificate. If omitted, access ends when it expires. */
  renewAt: z.number().optional(),
});

export const userViewSchema = userSchema.extend({ serials: z.array(z.string()) });
export const certificateViewSchema = certificateSchema.extend({
  revokedAt: z.number().optional(),
  /** Renewal time in ms since 1970. Omitted if the certificate will not be renewed. */
  renewsAt: z.number().optional(),
  /** True if the holder has a newer certificate. */
  isReplaced: z.boolean(),
  /** The signing CA: `current`, `previous` (no longer valid) or, during a rotation, `older` or `newer`. */
  authorityName: z.enum(['current', 'older', 'newer', 'previous', 'unknown']),
});
export type CertificateView = z.infer<typeof certificateViewSchema>;

/** The progress of a CA rotation, and what it is waiting for. */
export const rotationSchema = z.object({
  phase: z.enum(trustPhases),
  isBack: z.boolean(),
  epoch: z.number(),
  startedAt: z.number().optional(),
  startedBy: z.string().optional(),
  /** When this phase began. */
  at: z.number().optional(),
  /** SHA-256 of the current signing CA, in hex. */
  authority: z.string(),
  next: z.enum(['wait', 'reissue', 'finish', 'end', 'nothing']),
  /** Servers and online hosts that have not confirmed this phase. */
  waitsFor: z.array(z.string()),
  /** Offline hosts that have not confirmed this phase. */
  away: z.array(z.string()),
  /** Users with a certificate of the CA that `finish` removes. */
  users: z.array(z.string()),
  /** Join tokens for that CA. */
  tokens: z.array(z.string()),
});
export type Rotation = z.infer<typeof rotationSchema>;

export const whoSchema = z.object({
  name: z.string(),
  roles: z.array(roleSchema),
  /** Set if the user is restricted to one application. */
  application: z.string().optional(),
  how: z.enum(['certificate', 'socket', 'open', 'nothing']),
});
