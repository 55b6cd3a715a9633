/** Gets one certificate: from Skep's CA for internal names, or over ACME. */

import { createHash, createPublicKey, randomBytes } from 'node:crypto';
import { nameProblem } from '../../../api/routes/acme-text.ts';
import { dnsProviderSchema } from '../../../api/routes/dns-provider.ts';
import { type CertificateMaker, type KeyPair, validityFrom } from '../../../base/certificates.ts';
import { messageOf } from '../../../base/core/errors.ts';
import { outerOf } from '../../../model/address.ts';
import { ipAddress } from '../../../model/ip.ts';
import {
  dayMs,
  defaultHttpsSettings,
  type HttpsSettings,
  type RouteCertificate,
  warnsAt,
} from '../../../model/route-certificate.ts';
import { edgeHosts } from '../../../store/core/edge-hosts.ts';
import { dnsProviderKey, httpsSettingsKey, sealedKey } from '../../../store/core/keys.ts';
import type { ApiContext, Call } from '../../context.ts';
import { openSealed, sealedPut } from '../../records/sealed.ts';
import { decodeRecord, put, write } from '../../write.ts';
import type { Acme, Order } from './acme.ts';

export interface Issuing extends ApiContext {
  readonly maker: CertificateMaker;
  readonly acme: Acme;
  /** Comes from this server's configuration file. It runs as root, so it cannot be set through the API. */
  readonly dnsCommand: string | undefined;
}

const sealedKeys = { root: sealedKey('authority', 'internal'), thumbprint: sealedKey('authority', 'acme') };

/** Stores a new key and its public part, unless a concurrent write got there first. */
async function storeOnce(
  context: Issuing,
  call: Call,
  field: keyof typeof sealedKeys,
  before: HttpsSettings,
  { key, ...shown }: Partial<HttpsSettings> & { readonly key: string },
) {
  const sealed = await sealedPut(context, sealedKeys[field], key, call.signal);
  await write(context, call, [httpsSettingsKey], ([record]) => {
    const settings = decodeRecord('httpsSettings', record) ?? defaultHttpsSettings;
    if (settings[field] !== before[field]) return { result: undefined };
    return { puts: [sealed, put(httpsSettingsKey, { ...settings, ...shown })], result: undefined };
  });
}

/** Creates the CA for internal names if it does not exist. */
export async function prepareRoot(context: Issuing, call: Call, settings: HttpsSettings): Promise<void> {
  if (settings.root !== undefined) return;
  const name = `Skep internal names ${randomBytes(4).toString('hex')}`;
  const { certificate, key } = await context.maker.authority(
    name,
    validityFrom(context.clock.now(), 20 * 365 * dayMs),
  );
  await storeOnce(context, call, 'root', settings, { root: certificate, rootName: name, key });
}

/** Creates the ACME account key. A lost key is simply replaced, since accounts are free. */
export async function prepareAccount(context: Issuing, call: Call, settings: HttpsSettings): Promise<void> {
  if (settings.thumbprint && (await openSealed(context, sealedKeys.thumbprint, call.signal))) return;
  const { key } = await context.maker.request('account');
  const { crv, kty, x, y } = createPublicKey(key).export({ format: 'jwk' });
  const thumbprint = createHash('sha256').update(JSON.stringify({ crv, kty, x, y })).digest('base64url');
  await storeOnce(context, call, 'thumbprint', settings, { thumbprint, key });
}

export async function signInternal(
  context: Issuing,
  host: string,
  { root }: HttpsSettings,
  signal: AbortSignal,
): Promise<KeyPair> {
  const rootKey = await openSealed(context, sealedKeys.root, signal);
  if (root === undefined || rootKey === undefined)
    throw new Error(
      `server ${context.server} cannot decrypt the internal CA key. Run 'skep doctor' for details. If the key is lost, replace the CA: skep https root --replace`,
    );
  const name = host.slice(-64);
  const { key, request } = await context.maker.request(name);
  const names =
    ipAddress(host) === undefined
      ? { addresses: [], hostNames: [host] }
      : { addresses: [host], hostNames: [] };
  const validity = validityFrom(context.clock.now(), 90 * dayMs);
  const { certificate } = await context.maker.issue(
    { certificate: root, key: rootKey },
    request,
    { name, ...names },
    validity,
  );
  return { certificate, key };
}

/** Returns undefined if the key is lost or the certificate has no renewal ID. */
export async function renewalIdOf(
  context: Issuing,
  name: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const pem = await openSealed(context, sealedKey('certificate', name), signal);
  return pem && (await context.maker.renewalId(pem));
}

/** Chooses between the HTTP and DNS challenges. Throws if neither can work. */
export async function planOrder(
  context: Issuing,
  { name: host, held, attempt }: RouteCertificate,
  settings: HttpsSettings,
  signal: AbortSignal,
): Promise<Order> {
  const { server, clock } = context;
  const accountKey = await openSealed(context, sealedKeys.thumbprint, signal);
  if (accountKey === undefined)
    throw new Error(`server ${server} cannot decrypt the ACME account key. For details: skep doctor`);
  const replaces = held?.source === settings.directory ? await renewalIdOf(context, host, signal) : undefined;
  const order = { host, settings, accountKey, replaces };
  const dns = await dnsProof(context, settings, signal);
  if (host.startsWith('*.')) {
    if (dns instanceof Error) throw dns;
    return { ...order, dns };
  }
  const problem = await checkName(context, host, settings, signal).catch(messageOf);
  // The CA may not reach what this server can, so alternate between the two challenges.
  if (!(dns instanceof Error) && (problem !== undefined || (attempt?.orders ?? 0) % 2 === 1))
    return { ...order, dns };
  // The precheck can be wrong, so it must never cause a certificate to expire.
  const isUrgent = held !== undefined && clock.now() >= warnsAt(held) && clock.now() < held.notAfter;
  if (problem === undefined || isUrgent) return order;
  throw new Error(problem);
}

/** Returns the DNS challenge method, or an error if there is none. A provider takes precedence over the command. */
async function dnsProof(
  context: Issuing,
  { dnsProvider }: HttpsSettings,
  signal: AbortSignal,
): Promise<NonNullable<Order['dns']> | Error> {
  const { dnsCommand: command, server } = context;
  const sealed = dnsProvider && (await openSealed(context, dnsProviderKey, signal));
  if (sealed) return dnsProviderSchema.parse(JSON.parse(sealed));
  if (command !== undefined) return { command };
  return new Error(
    dnsProvider === undefined
      ? 'wildcard certificates require a DNS challenge. An admin must configure a DNS provider: skep https dns PROVIDER < FILE'
      : `server ${server} cannot decrypt the DNS provider credentials. Run 'skep doctor' for details. To set the credentials again: skep https dns ${dnsProvider} < FILE`,
  );
}

const knocksMax = 16;

async function checkName(
  { acme, replica: { state } }: Issuing,
  host: string,
  { natAddresses, thumbprint = '' }: HttpsSettings,
  signal: AbortSignal,
): Promise<string | undefined> {
  const cells = edgeHosts(state).flatMap((cellId) => state.cells.get(cellId)?.value ?? []);
  const edges = cells.map(({ address }) => address);
  if (edges.length === 0) return 'no edge host is available for the HTTP challenge. For details: skep routes';
  const addresses = (await acme.addresses(host)).flatMap((address) =>
    natAddresses.includes(address) ? edges : address,
  );
  const knocks = addresses
    .slice(0, knocksMax)
    .map((address) => acme.knock(address, host, thumbprint, signal));
  return nameProblem(host, await Promise.all(knocks), [...edges, ...cells.map(outerOf)]);
}
