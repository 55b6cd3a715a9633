/** The routes about access: joining, tokens, users, certificates and CAs. */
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
   * Begins the proof of a user on the local socket. The process creates `file` with `ticket` in it, and sends the
   * ticket with all other calls.
   */
  challenge: { ...paths.challenge, response: z.object({ file: z.string(), ticket: z.string() }) },
  /** Who you are for the cluster, and your roles. */
  whoAmI: { ...paths.whoAmI, response: whoSchema },
  /** A new host gets its certificates for a join token. */
  join: { ...paths.join, body: joinRequestSchema, response: hostCertificatesSchema },
  /** A host gets new certificates for new keys, with the same name and roles. */
  renewCertificate: {
    ...paths.renewCertificate,
    body: renewRequestSchema,
    response: hostCertificatesSchema,
  },
  /**
   * A host that shows an expired certificate gets that of a cell, for the same key. The store must list this key as
   * that of a current member.
   */
  returnHost: {
    ...paths.returnHost,
    body: renewRequestSchema.omit({ storeRequest: true }),
    response: hostCertificatesSchema,
  },
  /** Makes a join token. Only this answer contains its secret. */
  createToken: {
    ...paths.createToken,
    body: tokenRequestSchema,
    response: z.object({ token: z.string(), record: tokenViewSchema, servers: z.array(z.string()) }),
  },
  /** Join tokens, without their secrets. */
  listTokens: { ...paths.listTokens, response: z.object({ rows: z.array(tokenViewSchema) }) },
  /** Ends a join token. */
  revokeToken: { ...paths.revokeToken, params: z.object({ id: z.string() }), response: written },
  /**
   * Gives a program on the local socket a certificate, so that it can continue on another server. No `pass` in a
   * cluster without TLS.
   */
  enter: {
    ...paths.enter,
    body: enterRequestSchema,
    response: z.object({ pass: userCertificateSchema.optional() }),
  },
  /** Makes a user, and signs the certificate. */
  addUser: { ...paths.addUser, body: userRequestSchema, response: userCertificateSchema },
  /** Users, and when their certificates end. */
  listUsers: { ...paths.listUsers, response: z.object({ rows: z.array(userViewSchema) }) },
  /** Ends the access of a user at once. */
  revokeUser: { ...paths.revokeUser, params: z.object({ name: z.string() }), response: written },
  /** What the users of one application may use beyond its own things. */
  getGrants: {
    ...paths.getGrants,
    params: z.object({ name: applicationNameSchema }),
    response: z.object({ grants: grantListsSchema }),
  },
  /** Gives grants, and takes them back. What runs stays. */
  changeGrants: {
    ...paths.changeGrants,
    params: z.object({ name: applicationNameSchema }),
    body: z.strictObject({
      /** The grants to give. */
      add: grantListsSchema.prefault({}),
      /** The grants to take back. */
      remove: grantListsSchema.prefault({}),
    }),
    response: z.object({ grants: grantListsSchema }),
  },
  /** Certificates that the cluster has signed. */
  listCertificates: {
    ...paths.listCertificates,
    response: z.object({ rows: z.array(certificateViewSchema) }),
  },
  /** A user gets a new certificate for a new key, with the same name and roles. */
  renewUser: {
    ...paths.renewUser,
    body: enterRequestSchema,
    response: userCertificateSchema,
  },
  /** A host confirms that it uses the new CAs. */
  confirmTrust: {
    ...paths.confirmTrust,
    body: z.strictObject({
      /** The trust epoch of those CAs. */
      epoch: z.number().int().min(0),
    }),
    response: written,
  },
  /** How far a change of the CAs is, and which hosts have not confirmed it. */
  getRotation: { ...paths.getRotation, response: rotationSchema },
  /** Begins a change of the CAs. */
  startRotation: { ...paths.startRotation, response: written },
  /**
   * Makes the old CAs invalid. Refused while a host still uses them, unless `force` is true. `tokens`: join
   * tokens that were deleted with them.
   */
  finishRotation: {
    ...paths.finishRotation,
    body: z.strictObject({
      /** `true`: also while a host still uses the old CAs. */
      force: z.boolean(),
    }),
    response: written.extend({ tokens: z.array(z.string()) }),
  },
  /** Rolls back to the old CAs. */
  abortRotation: { ...paths.abortRotation, response: written },
  /** Revokes the certificate with this serial number, or all certificates of a host. It works at once. */
  revokeCertificates: {
    ...paths.revokeCertificates,
    params: z.object({ which: z.string() }),
    /** A server is also removed from the store. `force` as in `removeServer`. */
    query: z.strictObject({
      /** As in `removeServer`. */
      force: z.stringbool().default(false),
    }),
    response: z.object({ revision: z.number(), serials: z.array(z.string()), wasServer: z.boolean() }),
  },
} as const;
