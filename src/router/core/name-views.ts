/**
 * A view defines how a container resolves plain names such as `db`: first in its application, then in its shared
 * networks. dnsmasq cannot answer per client, so each view has its own small dnsmasq, and nftables directs containers
 * to it.
 */
import type { ListedService } from '../../api/networking/service-list.ts';
import { lrpNameOf } from '../../model/application-names.ts';
import { namePort } from '../../model/reserved-ports.ts';
import { applicationZone, fullName, isHostName, networkZone, serviceZone } from '../../model/service.ts';
import {
  type HostLine,
  hostLines,
  nameServers,
  ownServers,
  type Resolver,
  serverLines,
  zonesOf,
} from './names.ts';

export interface View {
  /** Containers with the same key can share a DNS server. */
  readonly key: string;
  /** In priority order: the first zone with a name wins. */
  readonly zones: readonly string[];
  /** Refuses unknown names, so Docker falls back to the container's own name servers. */
  readonly refusesOthers: boolean;
}

/** The container properties that affect name resolution. */
export interface Asker {
  readonly instanceGuid: string;
  readonly application: string;
  readonly resolver?: Resolver | undefined;
  /** The container's DNS queries never leave the host. */
  readonly isSealed?: boolean | undefined;
  /** Uses the host network. The rules cannot distinguish it from the host, so it has no view. */
  readonly isOnHost?: boolean | undefined;
}

export function viewOf({ application, resolver = {}, isSealed }: Asker, range: string): View {
  const zones = zonesOf(application, resolver);
  const refusesOthers = isSealed === true || ownServers(range, resolver) !== undefined;
  return { key: `${zones.join(' ')}${refusesOthers ? ' (and no other names)' : ''}`, zones, refusesOthers };
}

/** View servers listen on these ports at the two name server addresses. The ports are reserved for Skep. */
export const viewPorts = { from: 31_400, count: 500 } as const;

/** Every view resolves this name, so an answer confirms that the server has loaded its files. */
export const viewProbe = `view._.${serviceZone}`;

interface PlainName extends HostLine {
  /** True if the main name servers also serve this name under its zone. */
  readonly isListed: boolean;
}

/** Names by zone. Among duplicates, listed names come first. */
export type PlainNames = ReadonlyMap<string, readonly PlainName[]>;

/**
 * Returns the service names, plus Docker's additions: container names such as `shop-web-1`, and network-qualified
 * names.
 */
export function plainNames(services: readonly ListedService[]): PlainNames {
  // An LRP may be named after its site, such as `example.org`. That is not an explicit DNS name, so it must not shadow
  // the real site.
  const sites = new Set(
    services.flatMap(({ names: [name = ''], named }) => (named !== true && name.includes('.') ? [name] : [])),
  );
  const listed = hostLines(services).filter(({ name }) => !sites.has(name));
  const containers = services.flatMap(containerNames);
  const withNetwork = [...listed, ...containers]
    .filter(({ name }) => !name.includes('.'))
    .map((line) => ({ ...line, name: `${line.name}.${networkOf(line.zone)}` }));
  const all = [
    ...listed.map((line) => ({ ...line, isListed: true })),
    ...[...containers, ...withNetwork].flatMap((line) =>
      isHostName(line.name) ? { ...line, isListed: false } : [],
    ),
  ];
  return Map.groupBy(all, ({ zone }) => zone);
}

const networkOf = (zone: string): string => (zone.startsWith('_') ? zone.slice(1) : `${zone}_default`);

/** Compose numbers containers from 1. If instances have no addresses, the first name resolves to the service. */
function containerNames(service: ListedService): HostLine[] {
  const { guid, application, address, names, instances, networks = [] } = service;
  const own = applicationZone(application);
  if (guid.toLowerCase() !== lrpNameOf(own, names[0] ?? '')) return [];
  const addresses = new Map(
    instances.flatMap((one) => (one.address ? [[one.index, one.address] as const] : [])),
  );
  if (addresses.size === 0) addresses.set(0, address);
  return [own, ...networks.map(({ name }) => networkZone(name))].flatMap((zone) =>
    [...addresses].map(([index, at]) => ({ zone, name: `${own}-${names[0]}-${index + 1}`, address: at })),
  );
}

export interface ViewFiles {
  readonly hosts: string;
  readonly servers: string;
}

/** Returns the files that a view's server reloads on SIGHUP. */
export function viewFiles({ zones, refusesOthers }: View, names: PlainNames): ViewFiles {
  const owners = new Map<string, PlainName>();
  const hosts = [`127.0.0.1 ${viewProbe}\n`];
  for (const line of zones.flatMap((zone) => names.get(zone) ?? [])) {
    const { zone, name, address, isListed } = line;
    const owner = owners.get(name) ?? line;
    owners.set(name, owner);
    // The full name comes first, so reverse lookups return it.
    if (owner.zone === zone && owner.isListed === isListed)
      hosts.push(`${address} ${isListed ? `${fullName(name, zone)} ` : ''}${name}\n`);
  }
  // Otherwise dnsmasq forwards AAAA queries for these names, and nginx waits for the answers. Subdomains are still
  // forwarded.
  const kept = [...owners.keys()].filter((name) => refusesOthers || name.includes('.'));
  const servers = kept.map((name) => `server=/${name}/\nserver=/*.${name}/#\n`);
  return { hosts: hosts.join(''), servers: servers.join('') };
}

/** @param paths where the view's files are stored */
export function viewConf(
  { key, refusesOthers }: View,
  range: string,
  port: number,
  paths: ViewFiles,
): string {
  const addresses = nameServers(range);
  const scope = refusesOthers ? `/${serviceZone}/` : '';
  const lines = [
    ...serverLines(addresses, port),
    `# View: ${key}`,
    // bind-dynamic would drop TCP connections from a bridge, because the listen addresses are on another interface.
    'bind-interfaces',
    `addn-hosts=${paths.hosts}`,
    `servers-file=${paths.servers}`,
    'no-resolv',
    ...addresses.map((address) => `server=${scope}${address}#${namePort}`),
    // Query both name servers, so an outage of one causes no delay. They do the caching.
    'all-servers',
    'cache-size=0',
    ...(refusesOthers ? [] : ['domain-needed']),
  ];
  return `${lines.join('\n')}\n`;
}

/** Extracts the view key from a dnsmasq config. */
export const keyInConf = (conf: string): string | undefined => /^# View: (.+)$/m.exec(conf)?.[1];
