/** Decides how `skep host add` fixes a host that joined earlier but is no longer connected. */
import { SkepError } from '../../../base/core/errors.ts';
import type { HostPlan } from './plan.ts';

export interface ListedCertificate {
  readonly serial: string;
  readonly name: string;
  readonly roles: readonly string[];
  readonly notAfter: number;
  readonly revokedAt?: number | undefined;
  readonly authorityName: string;
}

export interface ClusterHosts {
  /** Connected cells and voting servers. */
  readonly seen: readonly string[];
  readonly servers: readonly string[];
  readonly certificates: readonly ListedCertificate[];
  readonly now: number;
}

/**
 * Chooses `rejoin` if the cluster rejects the host's certificate, so it needs a token to get new keys. Chooses
 * `reconnect` if the certificate is valid but the host may know only removed servers.
 * @param own the certificate on the host, or undefined if an interrupted run already removed it
 */
export function mendingOf(
  host: HostPlan,
  own: { readonly serial: string; readonly notAfter: number } | undefined,
  { seen, servers, certificates, now }: ClusterHosts,
): HostPlan {
  const { name, destination, facts } = host;
  const ofName = certificates.filter((one) => one.name === name && one.roles.includes('cell'));
  const listed = ofName.find(({ serial }) => serial === own?.serial);
  const isRefused =
    own === undefined ||
    own.notAfter <= now ||
    listed?.revokedAt !== undefined ||
    listed?.authorityName === 'previous';
  if (seen.includes(name)) {
    if (!isRefused) return host;
    throw new SkepError(
      'ResourceExists',
      `${destination} can no longer authenticate to the cluster, and the name ${name} is in use by another host`,
      {
        hint: `if the host you are adding has just reconnected, run the command again. Otherwise, remove the other host first: skep host rm ${name}`,
      },
    );
  }
  const isServer = servers.includes(name);
  if (!isRefused && listed !== undefined && (isServer || !facts.isOnlyServer))
    return isServer || host.action === 'finish' ? host : { ...host, action: 'reconnect' };
  const isNameTaken = ofName.some(({ notAfter, revokedAt }) => notAfter > now && revokedAt === undefined);
  const revokes = isServer ? 'servers' : isNameTaken ? 'certificates' : undefined;
  return { ...host, action: 'rejoin', role: facts.isOnlyServer ? 'both' : 'cell', revokes };
}
