/** Access control routes: joining, tokens, users, certificates and CAs. */
import { z } from 'zod';
import { applicationNameSchema } from '../../model/application.ts';
import { grantListsSchema } from '../../model/grants.ts';
import { paths } from '../paths.ts';
import {
  certificateViewSchema,
  enterRequestSchema,
  hostCertificatesSchema,
  joinRequestSchema,
  renewRequestSchema,
  rotationSchema,
  tokenRequestSchema,
  tokenViewSchema,
  userCertificateSchema,
  userRequestSchema,
  userViewSchema,
  whoSchema,
} from './auth-shapes.ts';

const written = z.object({ revision: z.number() });

export const authRoutes = {
  /**
   * Starts authentication on the local socket. Write `ticket` to `file`, then include the ticket in all later
   * requests.
   */
  challenge: { ...paths.challenge, response: z.object({ file: z.string(), ticket: z.string() }) },
  /** Returns your identity and roles. */
  whoAmI: { ...paths.whoAmI, response: whoSchema },
  /** Exchanges a join token for host certificates. */
  join: { ...paths.join, body: joinRequestSchema, response: hostCertificatesSchema },
  /** Issues certificates for a host's new keys, with the same name and roles. */
  renewCertificate: {
    ...paths.renewCertificate,
    body: renewRequestSchema,
    response: hostCertificatesSchema,
  },
  /**
   * Exchanges an expired certificate for a regular host certificate with the same key, which must belong to a
   * current member.
   */
  returnHost: {
    ...paths.returnHost,
    body: renewRequestSchema.omit({ storeRequest: true }),
    response: hostCertificatesSchema,
  },
  /** Creates a join token. Its secret is returned only once. */
  createToken: {
    ...paths.createToken,
    body: tokenRequestSchema,
    response: z.object({ token: z.string(), record: tokenViewSchema, servers: z.array(z.string()) }),
  },
  /** Lists join tokens without their secrets. */
  listTokens: { ...paths.listTokens, response: z.object({ rows: z.array(tokenViewSchema) }) },
  /** Revokes a join token. */
  revokeToken: { ...paths.revokeToken, params: z.object({ id: z.string() }), response: written },
  /**
   * Issues a certificate to a local socket client so that it can fail over to another server. `pass` is omitted if
   * TLS is disabled.
   */
  enter: {
    ...paths.enter,
    body: enterRequestSchema,
    response: z.object({ pass: userCertificateSchema.optional() }),
  },
  /** Creates a user and signs their certificate. */
  addUser: { ...paths.addUser, body: userRequestSchema, response: userCertificateSchema },
  /** Lists users and their certificate expiry times. */
  listUsers: { ...paths.listUsers, response: z.object({ rows: z.array(userViewSchema) }) },
  /** Revokes a user's access immediately. */
  revokeUser: { ...paths.revokeUser, params: z.object({ name: z.string() }), response: written },
  /** Lists the shared resources that an application's users may use. */
  getGrants: {
    ...paths.getGrants,
    params: z.object({ name: applicationNameSchema }),
    response: z.object({ grants: grantListsSchema }),
  },
  /** Adds or revokes grants. Running services are not affected. */
  changeGrants: {
    ...paths.changeGrants,
    params: z.object({ name: applicationNameSchema }),
    body: z.strictObject({
      /** Grants to add. */
      add: grantListsSchema.prefault({}),
      /** Grants to revoke. */
      remove: grantListsSchema.prefault({}),
    }),
    response: z.object({ grants: grantListsSchema }),
  },
  /** Lists the certificates issued by the cluster. */
  listCertificates: {
    ...paths.listCertificates,
    response: z.object({ rows: z.array(certificateViewSchema) }),
  },
  /** Issues a certificate for a user's new key, with the same name and roles. */
  renewUser: {
    ...paths.renewUser,
    body: enterRequestSchema,
    response: userCertificateSchema,
  },
  /** Confirms that a host is using the new CAs. */
  confirmTrust: {
    ...paths.confirmTrust,
    body: z.strictObject({
      /** Rotation step (trust epoch) of the CAs being confirmed. */
      epoch: z.number().int().min(0),
    }),
    response: written,
  },
  /** Returns the progress of a CA rotation, including any pending hosts. */
  getRotation: { ...paths.getRotation, response: rotationSchema },
  /** Starts a CA rotation. */
  startRotation: { ...paths.startRotation, response: written },
  /**
   * Invalidates the old CAs. Fails if a host still uses them, unless `force` is set. `tokens` reports the deleted
   * join tokens.
   */
  finishRotation: {
    ...paths.finishRotation,
    body: z.strictObject({
      /** Finishes even if a host still uses the old CAs. */
      force: z.boolean(),
    }),
    response: written.extend({ tokens: z.array(z.string()) }),
  },
  /** Rolls back to the old CAs. */
  abortRotation: { ...paths.abortRotation, response: written },
  /** Immediately revokes a certificate by serial number, or all of a host's certificates. */
  revokeCertificates: {
    ...paths.revokeCertificates,
    params: z.object({ which: z.string() }),
    /** Revoking a server also removes it from etcd. `force` works as in `removeServer`. */
    query: z.strictObject({
      /** As in `removeServer`. */
      force: z.stringbool().default(false),
    }),
    response: z.object({ revision: z.number(), serials: z.array(z.string()), wasServer: z.boolean() }),
  },
} as const;
