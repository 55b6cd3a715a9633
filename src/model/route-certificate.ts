/** The certificates that edge hosts show to clients. Chain and key are a record of their own, which the vault has encrypted. */

import { z } from 'zod';
import { ipAddress } from './ip.ts';
import { routeHostSchema } from './route.ts';

const heldSchema = z.object({
  /** `own`: an operator brought it. `imported`: the same, but Skep gets the next one. `internal`: Skep's CA. Otherwise the URL of an ACME directory. */
  source: z.string(),
  hosts: z.array(z.string()),
  /** SHA-256 of the whole chain. Self-made certificates often share a serial number. */
  fingerprint: z.string(),
  issuer: z.string(),
  notBefore: z.number(),
  notAfter: z.number(),
});
export type HeldCertificate = Readonly<z.infer<typeof heldSchema>>;

const attemptSchema = z.object({
  /** `changedAt` of the settings. New settings end the wait. */
  settingsAt: z.number(),
  failures: z.number().int(),
  /** The orders that the CA may count against this name. */
  orders: z.number().int(),
  retryAt: z.number(),
  /** Why the last try failed. */
  reason: z.string().optional(),
});
export type Attempt = Readonly<z.infer<typeof attemptSchema>>;

export const routeCertificateSchema = z.object({
  v: z.literal(1),
  name: routeHostSchema,
  held: heldSchema.optional(),
  /** Present until Skep has the next certificate. */
  attempt: attemptSchema.optional(),
  /** `true`: an operator wants a new one before its time. */
  renew: z.boolean().optional(),
  /** `true`: the leader cannot decrypt its key, as after a restore without the passphrase. */
  isKeyLost: z.boolean().optional(),
  /** When the event log last got a warning that it expires. */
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
  /** The DNS provider of lego that proves wildcards. Its variables are a record of their own, which the vault has encrypted. */
  dnsProvider: z.string().optional(),
  /** Of the key of the ACME account. */
  thumbprint: z.string().optional(),
  /** The certificate of the CA for internal names, as PEM. */
  root: z.string().optional(),
  /** Each root has another name, so the issuer of a certificate tells whether its root was replaced. */
  rootName: z.string().optional(),
});
export type HttpsSettings = Readonly<z.infer<typeof httpsSettingsSchema>>;
export const defaultHttpsSettings: HttpsSettings = httpsSettingsSchema.parse({ v: 1 });

/** An edge host asks for chain and key, by the host of a route. */
export const certificateRequest = {
  params: z.object({ name: routeHostSchema }),
  result: z.object({ pem: z.string() }),
};

/** No public CA signs names below these. */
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

/** Who is to sign for a host: `internal`, or the URL of the directory. The longest domain decides. */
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

/** Later than `renewsAt`, so a short failure of the CA wakes nobody. */
export const warnsAt = ({ notBefore, notAfter }: HeldCertificate): number =>
  notAfter - Math.min(21 * dayMs, (notAfter - notBefore) / 4);
