/** Routes for the certificates that clients see. No answer has a key. */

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
  /** The certificates of routes, the worst first. */
  listRouteCertificates: {
    ...paths.listRouteCertificates,
    response: z.object({ rows: z.array(routeCertificateViewSchema) }),
  },
  /** Saves your own `certificate` (with its chain) and `key`, as PEM. Its shortest host is its name, and it replaces the one of that name. */
  addRouteCertificate: {
    ...paths.addRouteCertificate,
    body: z.strictObject({
      /** The certificate with its chain, as PEM. */
      certificate: pem,
      /** Its private key, as PEM. */
      key: pem,
      /** `true`: also if it lacks a host that the old one serves. */
      force: z.boolean().default(false),
      /** `true`: it comes from another ACME client. Skep saves it for each host that has no newer one, and renews it. */
      imported: z.boolean().optional(),
    }),
    response: written.extend({
      name: z.string(),
      hosts: z.array(z.string()),
      notAfter: z.number(),
      lacksIssuer: z.boolean(),
      /** With `imported`: the hosts that keep the certificate that they have. */
      kept: z.array(z.string()).optional(),
    }),
  },
  /** Asks for a new certificate now. The old one serves meanwhile. */
  renewRouteCertificate: { ...paths.renewRouteCertificate, params, response: written },
  /** Deletes a certificate and its key. Skep gets a new one if a route needs it. */
  removeRouteCertificate: { ...paths.removeRouteCertificate, params, response: written },
  /** Where certificates come from. `root` is the certificate of the CA for internal names. */
  getHttpsSettings: { ...paths.getHttpsSettings, response: httpsSettingsSchema },
  /** Changes where certificates come from. What is absent stays, and null restores the default. */
  setHttpsSettings: {
    ...paths.setHttpsSettings,
    body: z.strictObject({
      /** The ACME directory of the CA. */
      directory: z
        .url({ protocol: /^https$/, error: 'must be a URL that begins with https://' })
        .max(512)
        .nullable()
        .optional(),
      /** What signs the directory's own HTTPS, as PEM. */
      ca: pem.nullable().optional(),
      /** Where the CA can reach you. */
      email: z.email('must be an e-mail address').max(254).nullable().optional(),
      /** Internal domains for which Skep asks the directory too. */
      acmeFor: domains.nullable().optional(),
      /** Public domains that Skep's own CA signs. */
      internalFor: domains.nullable().optional(),
      /** Addresses that forward to edge hosts, but only from outside. */
      natAddresses: z.array(ipAddressSchema).max(64).nullable().optional(),
      /** The DNS provider of lego that proves wildcards. */
      dns: dnsProviderSchema.nullable().optional(),
      /** Null: replace the CA for internal names, and all that it has signed. */
      root: z.null().optional(),
    }),
    response: written.extend({ settings: httpsSettingsSchema }),
  },
} as const;
