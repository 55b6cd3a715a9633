/**
 * Generates hosts files for a host's two name servers, and resolv.conf for its containers. Names may be user input, so
 * only valid hostnames are written.
 */

import { networkOwners } from '../../api/networking/network-names.ts';
import type { ListedService } from '../../api/networking/service-list.ts';
import type { ContainerOptions } from '../../model/container-options.ts';
import { ipv4Range, ipv4Text } from '../../model/ipv4-range.ts';
import { namePort } from '../../model/reserved-ports.ts';
import { applicationZone, fullName, isHostName, networkZone, serviceZone } from '../../model/service.ts';

/** The addresses of the two name servers: the first two of the range. */
export function nameServers(range: string): readonly [string, string] {
  const { first } = ipv4Range(range);
  return [ipv4Text(first + 1), ipv4Text(first + 2)];
}

export interface HostLine {
  /** The zone of an application or shared network. */
  readonly zone: string;
  readonly name: string;
  readonly address: string;
}

/**
 * Assigns each name to one service. Within an application, explicit names win over names derived from LRPs, with ties
 * broken by LRP name. Instance names are added last, under their service's names.
 */
export function hostLines(services: readonly ListedService[]): HostLine[] {
  const sorted = services.toSorted((a, b) => (a.guid < b.guid ? -1 : 1));
  const taken = new Set<string>();
  const lines: HostLine[] = [];
  const put = (zone: string, name: string, addresses: Iterable<string>): boolean => {
    const host = fullName(name, zone);
    if (taken.has(host) || !isHostName(host)) return false;
    taken.add(host);
    for (const address of addresses) lines.push({ zone, name, address });
    return true;
  };
  const held: (readonly [zone: string, name: string, service: ListedService])[] = [];
  const claim = (zone: string, name: string, service: ListedService): void => {
    const ready = service.dnsrr === true ? readyAddresses(service) : [];
    // Without any address, the resolver would continue to a service of this name on a shared network.
    if (put(zone, name, ready.length > 0 ? ready : [service.address])) held.push([zone, name, service]);
  };
  for (const one of sorted)
    for (const name of chosenNames(one)) claim(applicationZone(one.application), name, one);
  for (const one of sorted) for (const name of one.names) claim(applicationZone(one.application), name, one);
  for (const [zone, owners] of networkOwners(services))
    for (const [name, one] of owners) claim(zone, name, one);
  for (const [zone, name, service] of held) {
    if (service.instances.every(({ address }) => address === undefined)) continue;
    for (const { index, address } of service.instances)
      if (address !== undefined) put(zone, `${index}.${name}`, [address]);
    put(zone, `tasks.${name}`, readyAddresses(service));
  }
  return lines;
}

const readyAddresses = ({ instances }: ListedService): string[] => [
  ...new Set(instances.flatMap(({ ready, address }) => (ready && address !== undefined ? [address] : []))),
];

/** One hosts file for each application and each shared network. */
export function hostsFiles(services: readonly ListedService[]): Map<string, string> {
  const text = ({ zone, name, address }: HostLine): string => `${address} ${fullName(name, zone)}\n`;
  const zones = Map.groupBy(hostLines(services), ({ zone }) => zone);
  return new Map([...zones].map(([zone, lines]) => [zone, lines.map(text).sort().join('')]));
}

/** A container's own DNS settings. */
export type Resolver = Pick<ContainerOptions, 'networks' | 'dns' | 'dnsSearch' | 'dnsOptions'>;

/** The container's own application comes first, so its names win. */
export const zonesOf = (application: string, { networks = [] }: Resolver): string[] => [
  applicationZone(application),
  ...networks.map(({ name }) => networkZone(name)),
];

/** Returns the short names for a container that cannot use Skep's name servers. */
export function shortNames(
  services: readonly ListedService[],
  application: string,
  resolver: Resolver,
): Pick<HostLine, 'name' | 'address'>[] {
  const zones = zonesOf(application, resolver);
  // Use only service addresses, which are stable. The set of ready instances changes.
  const all = hostLines(services.map((service) => ({ ...service, instances: [] })));
  const lines = zones.toReversed().flatMap((zone) => all.filter((line) => line.zone === zone));
  return [...new Map(lines.map(({ name, address }) => [name, { name, address }])).values()];
}

/** Returns the explicit names. The first name may be derived from the LRP name, but aliases are always explicit. */
const chosenNames = ({ names, named }: ListedService): readonly string[] => (named ? names : names.slice(1));

/** Whether a service's DNS records have changed. Most changes affect only its instances. */
export function hasOtherNames(before: ListedService | undefined, after: ListedService): boolean {
  return before !== after && (before === undefined || namesKey(before) !== namesKey(after));
}

function namesKey(service: ListedService): string {
  const { application, address, names, named = false, dnsrr, networks, since, instances } = service;
  // An instance shares its address with its replacement, so a start-first update changes no record.
  const own = new Set(instances.flatMap((one) => (one.address ? `${one.index} ${one.address}` : [])));
  const ready = readyAddresses(service);
  return JSON.stringify([application, address, names, named, [...own], ready, dnsrr, networks, since]);
}

/** Limits for the `search` line: musl ignores a longer line, and old glibc versions read only six domains. */
const searchChars = 255;
const searchDomains = 6;

/**
 * A higher ndots would send names through the whole search list first. By default, a resolver waits 5 s before trying
 * the second server.
 */
const ownOptions = ['ndots:1', 'timeout:1', 'attempts:3'] as const;

/** Docker's embedded DNS server, present in every container on a user-defined network. */
const engineServer = '127.0.0.11';

/**
 * Returns the container's custom name servers, if any. Excludes Docker's and Skep's, which would cause a forwarding
 * loop.
 */
export function ownServers(range: string, { dns = [] }: Resolver = {}): readonly string[] | undefined {
  const own = dns.filter((address) => address !== engineServer && !nameServers(range).includes(address));
  return own.length === 0 ? undefined : own;
}

/** Returns the upstreams for Docker's embedded DNS server, in order. It accepts at most three. */
export function engineUpstreams(range: string, resolver?: Resolver): readonly string[] {
  const own = ownServers(range, resolver);
  return own === undefined ? nameServers(range) : [nameServers(range)[0], ...own].slice(0, 3);
}

/**
 * Builds a container's resolv.conf. It inherits the host's search domains and options, except those in `ownOptions`.
 * With custom name servers, it points to Docker, which tries Skep's server first.
 * @param host the contents of the host's resolv.conf
 */
export function resolvConf(
  application: string,
  range: string,
  host: string,
  resolver: Resolver = {},
  isOnHost = false,
): string {
  const lines = host.split('\n').map((line) => line.trim().split(/\s+/));
  const last = lines.findLast(([word]) => word === 'search' || word === 'domain') ?? [];
  const { dnsSearch = last.slice(1), dnsOptions = [] } = resolver;
  const dns = ownServers(range, resolver);
  const asksDocker = dns !== undefined && !isOnHost;
  // Custom name servers cannot resolve Skep's zones.
  const zones = dns && isOnHost ? [] : zonesOf(application, resolver).map((zone) => `${zone}.${serviceZone}`);
  const search: string[] = [];
  for (const domain of [...zones, ...dnsSearch.map((one) => one.toLowerCase().replace(/\.$/, ''))]) {
    const fits = search.length < searchDomains && [...search, domain].join(' ').length <= searchChars;
    if (isHostName(domain) && !search.includes(domain) && fits) search.push(domain);
  }
  const options = lines
    .flatMap(([word, ...rest]) => (word === 'options' ? rest : []))
    .filter((option) => /^[a-z0-9:-]+$/.test(option) && !/^(?:ndots|timeout|attempts):/.test(option));
  const servers = (asksDocker ? [engineServer] : (dns ?? nameServers(range))).map(
    (address) => `nameserver ${address}\n`,
  );
  const searched = search.length === 0 ? '' : `search ${search.join(' ')}\n`;
  // Docker waits 4 s for a server before trying the next.
  const own = asksDocker ? ['ndots:1'] : ownOptions;
  const all = new Map([...own, ...options, ...dnsOptions].map((one) => [one.split(':')[0], one]));
  return `${servers.join('')}${searched}options ${[...all.values()].join(' ')}\n`;
}

/** The settings of one name server. See packaging/skep-dns@.service. */
export interface NameServerSettings {
  readonly address: string;
  /** The directory with the hosts files. */
  readonly names: string;
}

/** Settings shared by all of Skep's dnsmasq instances. */
export const serverLines = (addresses: readonly string[], port: number): string[] => [
  '# The agent of Skep writes this file.',
  'keep-in-foreground',
  'pid-file=',
  'user=nobody',
  `port=${port}`,
  ...addresses.map((address) => `listen-address=${address}`),
  'no-hosts',
  'local-ttl=5',
  'dns-forward-max=1000',
];

/**
 * Builds the dnsmasq config. Hosts file changes take effect immediately. `domain-needed` is set because some upstreams
 * ignore plain names, which makes musl wait 5 s for each. `bind-dynamic` is set because the address may appear late or
 * disappear briefly.
 */
export function nameServerConf({ address, names }: NameServerSettings): string {
  const lines = [
    ...serverLines([address], namePort),
    'bind-dynamic',
    `hostsdir=${names}`,
    `local=/${serviceZone}/`,
    'domain-needed',
    'dns-loop-detect',
    'cache-size=10000',
  ];
  return `${lines.join('\n')}\n`;
}
