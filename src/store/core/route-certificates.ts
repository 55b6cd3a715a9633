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

/** By name. An operator's certificate comes before Skep's, and among these the one that lasts longest. */
export function certificateUses(state: ClusterState): ReadonlyMap<string, CertificateUse> {
  const uses = new Map<string, CertificateUse>();
  const own = new Map<string, CertificateUse[]>();
  for (const { value: certificate } of state.edge.certificates.values()) {
    const use = { certificate, hosts: [] };
    uses.set(certificate.name, use);
    if (certificate.held?.source !== 'own') continue;
    for (const host of certificate.held.hosts) own.set(host, [...(own.get(host) ?? []), use]);
  }
  for (const host of httpsHosts(state)) {
    const [brought] = namesFor(host)
      .flatMap((name) => own.get(name) ?? [])
      .sort((a, b) => endOf(b) - endOf(a) || (a.certificate.name < b.certificate.name ? -1 : 1));
    const use: CertificateUse = brought ?? uses.get(host) ?? { certificate: { v: 1, name: host }, hosts: [] };
    use.hosts.push(host);
    uses.set(use.certificate.name, use);
  }
  return uses;
}

const endOf = ({ certificate }: CertificateUse): number => certificate.held?.notAfter ?? 0;

function httpsHosts(state: ClusterState): string[] {
  const hosts = [...state.edge.routes.values()].flatMap(({ value }) =>
    needsCertificate(value) ? (value.host ?? []) : [],
  );
  return [...new Set(hosts)].sort();
}

/** One for each host and under its name, so an edge host shows the old one until it has fetched any new one. */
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
