/** Routes for client-facing TLS certificates. Responses never include private keys. */

import { z } from 'zod';
import { ipAddressSchema } from '../../model/ip.ts';
import { routeHostSchema } from '../../model/route.ts';
import { httpsSettingsSchema } from '../../model/route-certificate.ts';
import { paths } from '../paths.ts';
import { routeCertificateViewSchema } from './certificate-view.ts';
import { dnsProviderSchema } from './dns-provider.ts';

const params = z.object({ name: routeHostSchema });
const pem = z.string().max(65_536);
const written = z.object({ revision: z.number() });
const domains = z.array(routeHostSchema.regex(/^[^*]/, 'must be a domain without "*."')).max(64);

export const httpsRoutes = {
  /** Lists route certificates, problems first. */
  listRouteCertificates: {
    ...paths.listRouteCertificates,
    response: z.object({ rows: z.array(routeCertificateViewSchema) }),
  },
  /**
   * Stores your own PEM certificate, chain and key under its shortest hostname, replacing any certificate with that
   * name.
   */
  addRouteCertificate: {
    ...paths.addRouteCertificate,
    body: z.strictObject({
      /** The certificate with its chain, as PEM. */
      certificate: pem,
      /** Its private key, as PEM. */
      key: pem,
      /** Replaces the old certificate even if the new one does not cover all its hostnames. */
      force: z.boolean().default(false),
      /**
       * Imports a certificate from another ACME client. Skep uses and renews it for each hostname without a newer one.
       */
      imported: z.boolean().optional(),
    }),
    response: written.extend({
      name: z.string(),
      hosts: z.array(z.string()),
      notAfter: z.number(),
      lacksIssuer: z.boolean(),
      /** With `imported`, the hostnames that keep their existing certificate. */
      kept: z.array(z.string()).optional(),
    }),
  },
  /** Requests a new certificate immediately. The old one stays in use until it is issued. */
  renewRouteCertificate: { ...paths.renewRouteCertificate, params, response: written },
  /** Deletes a certificate and its key. Skep gets a new one if a route needs it. */
  removeRouteCertificate: { ...paths.removeRouteCertificate, params, response: written },
  /** Returns the certificate issuer settings. `root` is the internal CA's certificate. */
  getHttpsSettings: { ...paths.getHttpsSettings, response: httpsSettingsSchema },
  /** Changes the certificate issuer settings. Omitted fields are unchanged, and `null` restores a default. */
  setHttpsSettings: {
    ...paths.setHttpsSettings,
    body: z.strictObject({
      /** The ACME directory of the CA. */
      directory: z
        .url({ protocol: /^https$/, error: 'must be a URL starting with https://' })
        .max(512)
        .nullable()
        .optional(),
      /** CA certificate for connecting to the ACME server, in PEM format. */
      ca: pem.nullable().optional(),
      /** Contact email address for the CA. */
      email: z.email('must be an email address').max(254).nullable().optional(),
      /** Internal domains that should also use ACME. */
      acmeFor: domains.nullable().optional(),
      /** Public domains that Skep's own CA signs. */
      internalFor: domains.nullable().optional(),
      /** Addresses that forward to edge hosts, but only from outside. */
      natAddresses: z.array(ipAddressSchema).max(64).nullable().optional(),
      /** The lego DNS provider for wildcard certificates. */
      dns: dnsProviderSchema.nullable().optional(),
      /** Use `null` to replace the internal CA and all its certificates. */
      root: z.null().optional(),
    }),
    response: written.extend({ settings: httpsSettingsSchema }),
  },
} as const;
