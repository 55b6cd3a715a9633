/**
 * The certificates that edge hosts present to clients. The chain and key are encrypted by the vault and stored in a
 * separate record.
 */

import { z } from 'zod';
import { ipAddress } from './ip.ts';
import { routeHostSchema } from './route.ts';

const heldSchema = z.object({
  /**
   * `own`: supplied by an operator. `imported`: supplied by an operator, but renewed by Skep. `internal`: issued by
   * Skep's CA. Otherwise an ACME directory URL.
   */
  source: z.string(),
  hosts: z.array(z.string()),
  /** SHA-256 of the whole chain, because self-signed certificates often share a serial number. */
  fingerprint: z.string(),
  issuer: z.string(),
  notBefore: z.number(),
  notAfter: z.number(),
});
export type HeldCertificate = Readonly<z.infer<typeof heldSchema>>;

const attemptSchema = z.object({
  /** The settings' `changedAt`. Changing the settings cancels the backoff. */
  settingsAt: z.number(),
  failures: z.number().int(),
  /** The number of orders that may count towards the CA's rate limit for this name. */
  orders: z.number().int(),
  retryAt: z.number(),
  /** Why the last attempt failed. */
  reason: z.string().optional(),
});
export type Attempt = Readonly<z.infer<typeof attemptSchema>>;

export const routeCertificateSchema = z.object({
  v: z.literal(1),
  name: routeHostSchema,
  held: heldSchema.optional(),
  /** The current attempt to obtain a certificate. Removed once it is issued. */
  attempt: attemptSchema.optional(),
  /** Whether an operator has requested early renewal. */
  renew: z.boolean().optional(),
  /** Whether the leader cannot decrypt the key, for example after a restore without the passphrase. */
  isKeyLost: z.boolean().optional(),
  /** When the last expiry warning was logged. */
  warnedAt: z.number().optional(),
});
export type RouteCertificate = Readonly<z.infer<typeof routeCertificateSchema>>;

export const letsEncrypt = 'https://acme-v02.api.letsencrypt.org/directory';

export const httpsSettingsSchema = z.object({
  v: z.literal(1),
  changedAt: z.number().default(0),
  directory: z.string().default(letsEncrypt),
  /** CA certificate for connecting to the ACME server, in PEM format. */
  ca: z.string().optional(),
  email: z.string().optional(),
  acmeFor: z.array(z.string()).default([]),
  internalFor: z.array(z.string()).default([]),
  natAddresses: z.array(z.string()).default([]),
  /** The lego DNS provider for wildcard challenges. Its variables are encrypted and stored separately. */
  dnsProvider: z.string().optional(),
  /** Thumbprint of the ACME account key. */
  thumbprint: z.string().optional(),
  /** The certificate of the CA for internal names, as PEM. */
  root: z.string().optional(),
  /** Unique per root, so a certificate's issuer shows whether its root has been replaced. */
  rootName: z.string().optional(),
});
export type HttpsSettings = Readonly<z.infer<typeof httpsSettingsSchema>>;
export const defaultHttpsSettings: HttpsSettings = httpsSettingsSchema.parse({ v: 1 });

/** An edge host's request for the chain and key of a route's hostname. */
export const certificateRequest = {
  params: z.object({ name: routeHostSchema }),
  result: z.object({ pem: z.string() }),
};

/** Public CAs do not issue certificates under these domains. */
const reservedDomains = [
  'internal',
  'local',
  'localhost',
  'localdomain',
  'lan',
  'home',
  'home.arpa',
  'corp',
  'test',
  'invalid',
  'example',
  'example.com',
  'example.net',
  'example.org',
];

/** Returns the issuer for a hostname: `internal` or the ACME directory URL. The longest matching domain wins. */
export function sourceFor(host: string, { directory, acmeFor, internalFor }: HttpsSettings): string {
  const longest = (domains: readonly string[]): number =>
    Math.max(0, ...domains.filter((domain) => `.${host}`.endsWith(`.${domain}`)).map(({ length }) => length));
  const [acme, internal] = [longest(acmeFor), longest(internalFor)];
  if (internal > acme || ipAddress(host) !== undefined) return 'internal';
  const isPublic = host.includes('.') && longest(reservedDomains) === 0;
  return isPublic || (acme > 0 && directory !== letsEncrypt) ? directory : 'internal';
}

/** The names in a certificate that a browser accepts for this host. */
export const namesFor = (host: string): string[] => [host, host.replace(/^[^.]+\./, '*.')];

export const dayMs = 86_400_000;

export const renewsAt = ({ notBefore, notAfter }: HeldCertificate): number =>
  Math.round(notAfter - (notAfter - notBefore) / 3);

/** Later than `renewsAt`, so that a brief CA outage triggers no warning. */
export const warnsAt = ({ notBefore, notAfter }: HeldCertificate): number =>
  notAfter - Math.min(21 * dayMs, (notAfter - notBefore) / 4);
