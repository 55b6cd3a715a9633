/**
 * The join protocol and the decision logic for both sides. I/O is in src/daemon/joining.ts (new host) and
 * src/server/auth/joining.ts (server).
 * 1. An admin creates a join token: `SKEP1-<SHA-256 of the cluster's CA>-<id>-<secret>`. The store keeps only a hash of
 * the secret.
 * 2. The new host generates and saves its keys, fetches the CA certificate from a server and checks its hash. Only then
 * does it send the secret and a certificate request for each key (`joinRequest`).
 * 3. The server checks the token and name (`admit`) and signs the certificates. One transaction writes their record,
 * the updated token and an event.
 * 4. The host saves the certificates (`joinedHost`). If the response is lost, it retries with the same keys, which does
 * not consume another token use.
 * 5. The certificate now identifies the host, which renews it with a new key (`renewalOf`). returning.ts handles
 * expired certificates.
 * A new server then joins the etcd cluster: see src/daemon/etcd-joining.ts.
 */
import { SkepError } from '../../base/core/errors.ts';
import { type Rng, randomName } from '../../base/core/rng.ts';
import {
  type CertificateRecord,
  type JoinToken,
  type Revocation,
  remainingAccess,
  type TokenRole,
} from '../../model/auth.ts';
import type { Role } from '../../model/identity.ts';
import type { CellId } from '../../model/ids.ts';
import { type Caller, serverAgain } from '../access.ts';
import type { IssuedHost, JoinRequest } from './auth-shapes.ts';

// The parts of a join token.

export interface TokenText {
  /** SHA-256 of the CA's certificate. */
  readonly pin: Uint8Array;
  readonly id: string;
  readonly secret: string;
}

const alphabet = 'abcdefghijklmnopqrstuvwxyz234567';
const pinBytes = 32;
const idLength = 8;
/** 26 characters from an alphabet of 36 give 134 bits. */
const secretLength = 26;

export const newTokenId = (rng: Rng): string => randomName(rng, idLength);
export const newTokenSecret = (rng: Rng): string => randomName(rng, secretLength);

export function formatToken({ pin, id, secret }: TokenText): string {
  return `SKEP1-${base32(pin)}-${id}-${secret}`;
}

/** Throws `InvalidRequest`. The message never contains the input, which may be a secret. */
export function parseToken(text: string): TokenText {
  const match = /^SKEP1-([a-z2-7]{52})-([a-z0-9]{8})-([a-z0-9]{26})$/.exec(text.trim());
  if (match === null) {
    throw new SkepError('InvalidRequest', 'invalid join token', {
      field: 'token',
      hint: "a join token is a single line starting with SKEP1-. Create one with 'skep token add --role cell'",
    });
  }
  const [, hash = '', id = '', secret = ''] = match;
  return { pin: fromBase32(hash), id, secret };
}

function base32(bytes: Uint8Array): string {
  let text = '';
  let bits = 0;
  let held = 0;
  for (const byte of bytes) {
    held = (held << 8) | byte;
    bits += 8;
    while (bits >= 5) {
      bits -= 5;
      text += alphabet[(held >> bits) & 31];
    }
    held &= (1 << bits) - 1;
  }
  return bits === 0 ? text : text + alphabet[(held << (5 - bits)) & 31];
}

function fromBase32(text: string): Uint8Array {
  const bytes = new Uint8Array(pinBytes);
  let bits = 0;
  let held = 0;
  let at = 0;
  for (const letter of text) {
    held = (held << 5) | alphabet.indexOf(letter);
    bits += 5;
    if (bits >= 8 && at < pinBytes) {
      bits -= 8;
      bytes[at++] = (held >> bits) & 255;
    }
    held &= (1 << bits) - 1;
  }
  return bytes;
}

// The joining host's keys.

export interface JoiningKeys {
  readonly key: string;
  /** The key for etcd. Regular cells generate one too, but do not use it. */
  readonly storeKey: string;
}

/** Builds a join request. Only servers request an etcd certificate. */
export function joinRequest(
  { id, secret }: TokenText,
  host: Pick<JoinRequest, 'role' | 'name' | 'addresses' | 'request'>,
  storeRequest: string | undefined,
): JoinRequest {
  const { role, name, addresses, request } = host;
  const asked = { tokenId: id, secret, role, name, addresses, request };
  return storeRequest === undefined ? asked : { ...asked, storeRequest };
}

/** Pairs the certificates from a join response with their private keys. */
export function joinedHost(answer: IssuedHost, { key, storeKey }: JoiningKeys) {
  const { clusterId, trust, ca, certificate, store } = answer;
  return {
    v: 1 as const,
    clusterId,
    ...(trust === undefined ? {} : { trust }),
    cluster: { ca, certificate, key },
    ...(store === undefined ? {} : { store: { ...store, key: storeKey } }),
  };
}

// The server side.

/** The roles in the certificate. The host of a server also runs containers. */
export const rolesFor: Readonly<Record<TokenRole, readonly Role[]>> = {
  server: ['server', 'cell'],
  cell: ['cell'],
};

export interface Applicant {
  readonly name: CellId;
  readonly role: TokenRole;
  /** The hash of the joining host's public key. */
  readonly keyHash: string;
  /** Whether the host presented the token's secret. */
  readonly hasSecret: boolean;
}

/** The stored records relevant to a joining host. */
export interface KnownApplicant {
  readonly token: JoinToken | undefined;
  /** The newest certificate of a host with this name. */
  readonly host: CertificateRecord | undefined;
}

/**
 * Throws unless the host may join. Returns the token to store, with one fewer use. Returns undefined, leaving the token
 * unchanged, if the host has already joined and is retrying after a lost response.
 */
export function admit(
  { name, role, keyHash, hasSecret }: Applicant,
  { token, host }: KnownApplicant,
  now: number,
): JoinToken | undefined {
  const hint = `create a new token on a server: skep token add --role ${role}`;
  const refusal = (message: string): SkepError => new SkepError('Unauthenticated', message, { hint });
  if (token === undefined || !hasSecret)
    throw refusal('unknown join token: it was revoked, belongs to another cluster, or predates a restore');
  const { id, expiresAt, usesLeft } = token;
  if (token.role !== role) {
    const message = `token ${id} has the role ${token.role}, but this host requested the role ${role}`;
    throw new SkepError('Unauthorized', message, { field: 'role', hint });
  }
  if (now >= expiresAt) throw refusal(`token ${id} expired at ${new Date(expiresAt).toISOString()}`);
  if (host?.keyHash === keyHash) return undefined;
  if (host !== undefined && host.notAfter > now) throw nameTaken(name, host);
  if (usesLeft === 0) throw refusal(`token ${id} has reached its usage limit`);
  return { ...token, usesLeft: usesLeft - 1 };
}

function nameTaken(name: CellId, { serial, notAfter }: CertificateRecord): SkepError {
  const until = new Date(notAfter).toISOString();
  const message = `host ${name} already exists in the cluster: its certificate ${serial} is valid until ${until}`;
  return new SkepError('ResourceExists', message, {
    field: 'name',
    hint: `choose a different name. If the host was reinstalled, first run: skep cert revoke ${name}`,
  });
}

/** The maximum number of failed attempts per minute, per address and overall. */
const failuresMax = { fromOne: 10, together: 60 };
const windowMs = 60_000;

/** Rate-limits failed joins. Tokens cannot be guessed, so this only stops an attacker from flooding the log. */
export class FailedJoins {
  #failed: { readonly at: number; readonly from: string }[] = [];

  /** Throws `Busy` after too many failed attempts. */
  check(from: string, now: number): void {
    this.#failed = this.#failed.filter(({ at }) => at > now - windowMs);
    const mine = this.#failed.filter((one) => one.from === from).length;
    if (mine < failuresMax.fromOne && this.#failed.length < failuresMax.together) return;
    throw new SkepError('Busy', 'too many failed join attempts in the last minute', {
      hint: "wait a minute, and check the token with 'skep token ls' on a server",
    });
  }

  add(from: string, now: number): void {
    this.#failed.push({ at: now, from });
  }
}

// Certificate renewal.

/** The valid server certificates of this name. */
export const serverCertificatesOf = (
  name: string,
  certificates: readonly CertificateRecord[],
  now: number,
): readonly CertificateRecord[] =>
  certificates.filter((one) => one.name === name && one.roles.includes('server') && one.notAfter > now);

export interface Renewal {
  /** The roles in the new certificate. */
  readonly roles: readonly Role[];
  /** Certificates that are no longer valid for a server, because this host has stopped being one. */
  readonly left: readonly CertificateRecord[];
}

/**
 * Determines the result of a host's renewal. A host that does not request an etcd certificate is no longer a server.
 * @param certificates all of the cluster's certificates
 */
export function renewalOf(
  { name, roles, serial }: Pick<Caller, 'name' | 'roles' | 'serial'>,
  asServer: boolean,
  certificates: readonly CertificateRecord[],
  now: number,
): Renewal {
  if (asServer) return { roles, left: [] };
  const own = serverCertificatesOf(name, certificates, now);
  const isLeaving = own.some((one) => one.serial === serial);
  return { roles: roles.filter((role) => role !== 'server'), left: isLeaving ? own : [] };
}

/** Throws if the old certificate was revoked. A removed server can still get a cell certificate. */
export function checkRenewal(
  name: string,
  revocation: Revocation | undefined,
  asServer: boolean,
  now: number,
): void {
  if (revocation === undefined) return;
  if (remainingAccess(revocation, now) === 'nothing') {
    throw new SkepError('Unauthorized', `the certificates for ${name} were revoked`, {
      hint: 'rejoin the cluster with a new join token',
    });
  }
  if (!asServer) return;
  throw new SkepError('Unauthorized', `${name} is no longer a server`, { hint: serverAgain(name) });
}
