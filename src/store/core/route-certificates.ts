/** Which certificate serves which host. */
import { needsCertificate } from '../../model/route.ts';
import {
  defaultHttpsSettings,
  type HttpsSettings,
  namesFor,
  type RouteCertificate,
  sourceFor,
} from '../../model/route-certificate.ts';
import type { ClusterState } from './state.ts';

export const httpsSettingsOf = (state: ClusterState): HttpsSettings =>
  state.edge.https?.value ?? defaultHttpsSettings;

/** A certificate, or the request for one, and the hosts of routes that depend on it. */
export interface CertificateUse {
  readonly certificate: RouteCertificate;
  readonly hosts: string[];
}

/** Keyed by certificate name. */
export function certificateUses(state: ClusterState): ReadonlyMap<string, CertificateUse> {
  const uses = new Map<string, CertificateUse>();
  for (const { value: certificate } of state.edge.certificates.values())
    uses.set(certificate.name, { certificate, hosts: [] });
  const choose = chooser(state);
  for (const host of httpsHosts(state)) {
    const name = choose(host);
    const use = uses.get(name) ?? { certificate: { v: 1, name }, hosts: [] };
    use.hosts.push(host);
    uses.set(name, use);
  }
  return uses;
}

/** Returns the certificate name for one hostname without computing all others, or undefined if no route needs one. */
export function certificateOfHost(state: ClusterState, host: string): string | undefined {
  for (const { value } of state.edge.routes.values())
    if (value.host === host && needsCertificate(value)) return chooser(state)(host);
  return undefined;
}

/** Prefers operator-supplied certificates, and among those the one that expires last. */
function chooser(state: ClusterState): (host: string) => string {
  const own = new Map<string, RouteCertificate[]>();
  for (const { value } of state.edge.certificates.values())
    if (value.held?.source === 'own')
      for (const host of value.held.hosts) own.set(host, [...(own.get(host) ?? []), value]);
  return (host) =>
    namesFor(host)
      .flatMap((name) => own.get(name) ?? [])
      .sort((a, b) => endOf(b) - endOf(a) || (a.name < b.name ? -1 : 1))[0]?.name ?? host;
}

const endOf = ({ held }: RouteCertificate): number => held?.notAfter ?? 0;

function httpsHosts(state: ClusterState): string[] {
  const hosts = [...state.edge.routes.values()].flatMap(({ value }) =>
    needsCertificate(value) ? (value.host ?? []) : [],
  );
  return [...new Set(hosts)].sort();
}

/**
 * Returns one entry per hostname, keyed by that name, so an edge host serves the old certificate until it has fetched
 * the new one.
 */
export function edgeCertificates(state: ClusterState) {
  const uses = [...certificateUses(state).values()];
  const settings = httpsSettingsOf(state);
  const certificates = uses.flatMap(({ certificate: { held }, hosts }) =>
    held === undefined ? [] : hosts.map((name) => ({ name, hosts: [name], serial: held.fingerprint })),
  );
  certificates.sort((a, b) => (a.name < b.name ? -1 : 1));

  const acmeHosts = uses
    .flatMap(({ certificate, hosts }) => (certificate.held?.source === 'own' ? [] : hosts))
    .filter((host) => sourceFor(host, settings) !== 'internal')
    .sort();
  return { certificates, acmeThumbprint: settings.thumbprint, acmeHosts };
}
