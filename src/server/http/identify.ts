/** Identifies the caller by TLS client certificate, or by ticket on the local socket. */
import { hash, type X509Certificate } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import type { Caller } from '../../api/access.ts';
import { releaseHeader, ticketHeader } from '../../api/paths.ts';
import { madeBy } from '../../base/certificates.ts';
import type { Clock } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { type Revocation, remainingAccess } from '../../model/auth.ts';
import { hasHostRole, type Identity, identityOfNames, type Role } from '../../model/identity.ts';
import { isSignedSince } from '../../model/recovery.ts';
import { currentRelease, isUnsupported } from '../../model/release.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { unsupportedText } from '../../wording/release-text.ts';
import type { Tickets } from '../context.ts';

// Browsers are rejected. Without TLS anyone on this machine may use the API, so a web page could otherwise control the
// cluster. Pages cannot remove the headers that browsers add.

/** Throws `Unauthorized` when a browser sent the request. */
export function refuseBrowsers(request: IncomingMessage): void {
  const { origin, 'sec-fetch-site': fetchSite } = request.headers;
  if (origin === undefined && fetchSite === undefined) return;
  throw new SkepError('Unauthorized', 'this API does not accept requests from browsers', {
    hint: 'use the skep CLI, or a client that does not send an Origin header',
  });
}

export const releaseOf = ({ headers }: IncomingMessage): string | undefined =>
  headers[releaseHeader]?.toString().slice(0, 32);

/** A peer that sends no version is accepted: scripts send none, and neither do releases before 0.6. */
export function refuseUnsupported(peer: string, release: string | undefined): void {
  if (release === undefined || !isUnsupported(release)) return;
  throw new SkepError('InvalidRequest', unsupportedText(peer, release), {
    hint: `install Skep ${currentRelease} there`,
  });
}

// Local socket connections, marked by listen.ts. A missing address is not enough, because a just-closed TCP connection
// has none either.

const local = new WeakSet<Socket>();

export const markLocal = (socket: Socket): void => void local.add(socket);
const isLocal = (socket: Socket): boolean => local.has(socket);

interface IdentifyOptions {
  /** Without TLS, anyone who can connect has full access. The server then listens on loopback only. */
  readonly isOpen: boolean;
  readonly clusterId: string;
  readonly replica: { readonly state: ClusterState };
  readonly clock: Clock;
  readonly tickets: Tickets;
  /** The roles of users in the socket's group. Root has all rights. */
  readonly socketRoles: readonly Role[];
}

export type Identify = (request: IncomingMessage) => Caller;

const rootRoles: readonly Role[] = ['admin', 'console'];
/** Cached per connection, because reading a certificate costs more than a small request. */
const certificates = new WeakMap<TLSSocket, X509Certificate | 'none'>();

export function identifier(options: IdentifyOptions): Identify {
  return (request) => {
    const { socket } = request;
    if (isLocal(socket)) return localCaller(options, request);
    const address = socket.remoteAddress ?? 'unknown';
    if (socket instanceof TLSSocket) return tlsCaller(options, socket, address);
    if (options.isOpen) return { name: address, roles: [], how: 'open', address, actor: address };
    return nobody(address);
  };
}

const nobody = (address: string | undefined, refusal?: string): Caller => ({
  name: 'nobody',
  roles: [],
  how: 'nothing',
  address,
  actor: `nobody from ${address ?? 'the unix socket'}`,
  refusal,
});

function localCaller({ tickets, isOpen, socketRoles }: IdentifyOptions, request: IncomingMessage): Caller {
  const ticket = request.headers[ticketHeader];
  const userId = typeof ticket === 'string' ? tickets.userOf(ticket) : undefined;
  if (userId !== undefined) {
    const name = `uid ${userId}`;
    const roles = userId === 0 ? rootRoles : socketRoles;
    const how = isOpen ? 'open' : 'socket';
    return { name, roles, how, address: undefined, actor: `${name} (unix socket)` };
  }
  if (isOpen)
    return { name: 'unix socket', roles: [], how: 'open', address: undefined, actor: 'unix socket' };
  const why =
    ticket === undefined
      ? 'no authentication ticket was provided'
      : 'the authentication ticket is no longer valid';
  return nobody(undefined, `the local socket requires authentication: ${why}`);
}

/** Returns the peer's certificate, valid or not. */
function peerCertificate(socket: TLSSocket): X509Certificate | undefined {
  const known = certificates.get(socket) ?? socket.getPeerX509Certificate() ?? 'none';
  certificates.set(socket, known);
  return known === 'none' ? undefined : known;
}

function tlsCaller(options: IdentifyOptions, socket: TLSSocket, address: string): Caller {
  const certificate = peerCertificate(socket);
  if (certificate === undefined) return nobody(address);
  if (options.clock.now() >= certificate.validToDate.getTime()) return expiredCaller(certificate, address);
  const refusal = refusalOf(options, socket, certificate);
  if (refusal !== undefined) return nobody(address, refusal);
  const identity = identityOfNames(certificate.subjectAltName);
  if (identity === undefined) return nobody(address, 'the certificate does not identify a cluster member');
  if (identity.clusterId !== options.clusterId) {
    return nobody(
      address,
      `the certificate is for cluster ${identity.clusterId}, but this is cluster ${options.clusterId}`,
    );
  }
  const { name, application } = identity;
  if (isLostInRestore(options.replica.state, identity.roles, certificate)) {
    const why = `the certificate for ${name} is newer than the backup that the cluster was restored from`;
    return nobody(address, `${why}. An admin must add the user again`);
  }
  if (mayHaveBeenRevoked(options.replica.state, certificate)) {
    const why = 'the cluster was restored, and has yet to read the revoked users from its backup target';
    return nobody(address, `${why}. Try again in a minute, or run the command as root on a server`);
  }
  const old = whyOfOldCluster(options.replica.state, identity, certificate);
  if (old !== undefined) return nobody(address, old);
  const revocation = options.replica.state.revoked.get(certificate.serialNumber)?.value;
  const roles = identity.roles.filter((role) => revocation === undefined || role !== 'server');
  const actor = `${name} (${roles.join('+')}${application === undefined ? '' : ` of ${application}`}, certificate) from ${address}`;
  const lost = revocation && whyNoServer(revocation);
  return {
    name,
    roles,
    application,
    how: 'certificate',
    serial: certificate.serialNumber,
    address,
    actor,
    lost,
  };
}

/**
 * True for a user certificate missing from the restored store, which could not be listed or revoked. Hosts are exempt
 * so that they can rejoin.
 */
function isLostInRestore({ restored }: ClusterState, roles: readonly Role[], certificate: X509Certificate) {
  const { at, userSerials } = restored?.value ?? {};
  if (at === undefined || userSerials === undefined || hasHostRole(roles)) return false;
  return madeBy(certificate.validFromDate.getTime()) < at && !userSerials.includes(certificate.serialNumber);
}

/** True for a user whose revocation the restored state may lack, until the backup target has been read. */
function mayHaveBeenRevoked({ restored, clusterBackup }: ClusterState, { serialNumber }: X509Certificate) {
  const { awaitsRevocations, userSerials = [] } = restored?.value ?? {};
  return awaitsRevocations === true && clusterBackup !== undefined && userSerials.includes(serialNumber);
}

/** An expired caller has no roles. Only the route for rejoining hosts uses its key. */
function expiredCaller({ subjectAltName, publicKey, validToDate }: X509Certificate, address: string): Caller {
  const ended = `expired at ${validToDate.toISOString()}`;
  const identity = identityOfNames(subjectAltName);
  if (identity === undefined) return nobody(address, `the certificate ${ended}`);
  const { name, roles } = identity;
  const keyHash = hash('sha256', publicKey.export({ type: 'spki', format: 'der' }));
  const expired = { name, isHost: hasHostRole(roles), keyHash };
  return { ...nobody(address, `the certificate for ${name} ${ended}`), expired };
}

/**
 * The old cluster shares the CA and may still be running. Of its certificates, only user certificates issued before the
 * restore are accepted.
 */
function whyOfOldCluster(
  { recovery }: ClusterState,
  { name, roles }: Identity,
  { subjectAltName, validFromDate }: X509Certificate,
): string | undefined {
  if (recovery === undefined || isSignedSince(recovery.value, subjectAltName)) return undefined;
  if (hasHostRole(roles))
    return `the cluster was restored on other hosts, and ${name} is not one of them. To add it: skep host add USER@${name}`;
  if (madeBy(validFromDate.getTime()) < recovery.value.at) return undefined;
  return `the certificate for ${name} was issued by the old cluster after the restore. An admin must add the user again`;
}

/** A removed server's certificate remains valid for the cell role. */
const whyNoServer = ({ name, at, by }: Revocation): string =>
  `${name} was removed as a server at ${new Date(at).toISOString()} (${by}): its certificate is now only valid for a regular host`;

/** Returns the reason a certificate is invalid, or undefined if it is valid. */
function refusalOf(
  { clock, replica }: IdentifyOptions,
  socket: TLSSocket,
  certificate: X509Certificate,
): string | undefined {
  const now = clock.now();
  if (!socket.authorized) {
    const reason = String(socket.authorizationError);
    return `the certificate is not valid: ${reasons[reason] ?? reason}`;
  }
  const revoked = replica.state.revoked.get(certificate.serialNumber);
  if (revoked === undefined || remainingAccess(revoked.value, now) === 'cell') return undefined;
  return `the certificate ${certificate.serialNumber} was revoked at ${new Date(revoked.value.at).toISOString()}`;
}

const reasons: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'it has expired',
  CERT_NOT_YET_VALID: 'it is not valid yet: check the clocks on both hosts',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: "it was not signed by this cluster's CA",
  UNABLE_TO_GET_ISSUER_CERT: "it was not signed by this cluster's CA",
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: "it was not signed by this cluster's CA",
  SELF_SIGNED_CERT_IN_CHAIN: "it was not signed by this cluster's CA",
  DEPTH_ZERO_SELF_SIGNED_CERT: 'it is self-signed',
};

/** Whether the certificate of a connection was revoked or has expired. */
export function hasLapsed(state: ClusterState, socket: Socket, now: number): boolean {
  if (!(socket instanceof TLSSocket)) return false;
  const certificate = peerCertificate(socket);
  if (certificate === undefined) return false;
  const revoked = state.revoked.get(certificate.serialNumber)?.value;
  const isRevoked = revoked !== undefined && remainingAccess(revoked, now) === 'nothing';
  return isRevoked || now >= certificate.validToDate.getTime();
}

/** Whether the connection's certificate was issued by a CA that has been distrusted since the handshake. */
export function isOfDropped(socket: Socket, trusted: readonly X509Certificate[]): boolean {
  if (!(socket instanceof TLSSocket) || !socket.authorized) return false;
  const certificate = peerCertificate(socket);
  return certificate !== undefined && !trusted.some((authority) => certificate.checkIssued(authority));
}
