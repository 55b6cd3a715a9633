/**
 * The names of services as text: hosts files for the two name servers of a host, and the resolv.conf of its containers.
 * Names may come from users, so only those that are host names get into a file.
 */
import type { ListedService } from '../../api/core/service-list.ts';
import { ipv4Range, ipv4Text } from '../../model/ipv4-range.ts';
import { applicationZone, serviceZone } from '../../model/service.ts';

/** A port of their own, so that whatever holds port 53 of the host may keep it. The rules of the kernel lead here. */
export const namePort = 7453;

/** The addresses of the two name servers: the first two of the range. */
export function nameServers(range: string): readonly [string, string] {
  const { first } = ipv4Range(range);
  return [ipv4Text(first + 1), ipv4Text(first + 2)];
}

/**
 * One hosts file for each application. A name leads to one address only: names that somebody chose come first, then
 * those made from the names of LRPs, each by the name of the LRP. Instances come last, below names that their service has.
 */
export function hostsFiles(services: readonly ListedService[]): Map<string, string> {
  const sorted = services.toSorted((a, b) => (a.guid < b.guid ? -1 : 1));
  const owners = new Map<string, ListedService>();
  const files = new Map<string, string[]>();
  const claim = (name: string, service: ListedService, address = service.address): void => {
    const zone = applicationZone(service.application);
    const host = `${name}.${zone}.${serviceZone}`;
    if (owners.has(host) || !isHostName(host)) return;
    owners.set(host, service);
    const lines = files.get(zone) ?? [];
    if (lines.length === 0) files.set(zone, lines);
    lines.push(`${address} ${host}\n`);
  };
  for (const service of sorted) for (const name of chosenNames(service)) claim(name, service);
  for (const service of sorted) for (const name of service.names) claim(name, service);
  for (const service of sorted) {
    const own = service.instances.filter((one) => one.address !== undefined);
    if (own.length === 0) continue;
    const zone = `${applicationZone(service.application)}.${serviceZone}`;
    const held = service.names.filter((name) => owners.get(`${name}.${zone}`) === service);
    for (const { index, address } of own)
      for (const name of held) claim(`${index}.${name}`, service, address);
  }
  return new Map([...files].map(([zone, lines]) => [zone, lines.toSorted().join('')]));
}

/** The first name may be made from the name of the LRP. Aliases are always chosen. */
const chosenNames = ({ names, named }: ListedService): readonly string[] => (named ? names : names.slice(1));

/** Whether the names of a service are other than before. Most changes are about its instances only. */
export function hasOtherNames(before: ListedService | undefined, after: ListedService): boolean {
  return before !== after && (before === undefined || namesKey(before) !== namesKey(after));
}

function namesKey({ application, address, names, named, instances }: ListedService): string {
  const own = instances.filter((one) => one.address !== undefined).map((one) => [one.index, one.address]);
  return JSON.stringify([application, address, names, named ?? false, own]);
}

const hostNamePattern = /^(?:[a-z0-9_-]{1,63}\.)*[a-z0-9_-]{1,63}$/;

const isHostName = (text: string): boolean => text.length <= 253 && hostNamePattern.test(text);

/** musl ignores a longer line, and old versions of glibc read no more domains than that. */
const searchChars = 255;
const searchDomains = 6;

/**
 * With more dots, names would go through the whole search list first. By default a program waits 5 s before it asks the
 * second server.
 */
const ownOptions = ['ndots:1', 'timeout:1', 'attempts:3'] as const;

/**
 * The resolv.conf for containers of an application. From the host it takes the domains that it searches, and its
 * options, except those that `ownOptions` sets.
 * @param host the text of the host's own resolv.conf
 */
export function resolvConf(application: string, range: string, host: string): string {
  const lines = host.split('\n').map((line) => line.trim().split(/\s+/));
  const last = lines.findLast(([word]) => word === 'search' || word === 'domain') ?? [];
  const zone = `${applicationZone(application)}.${serviceZone}`;
  const search: string[] = [];
  for (const domain of [zone, ...last.slice(1).map((one) => one.toLowerCase().replace(/\.$/, ''))]) {
    const fits = search.length < searchDomains && [...search, domain].join(' ').length <= searchChars;
    if (isHostName(domain) && !search.includes(domain) && fits) search.push(domain);
  }
  const options = lines
    .flatMap(([word, ...rest]) => (word === 'options' ? rest : []))
    .filter((option) => /^[a-z0-9:-]+$/.test(option) && !/^(?:ndots|timeout|attempts):/.test(option));
  const servers = nameServers(range).map((address) => `nameserver ${address}\n`);
  const searched = search.length === 0 ? '' : `search ${search.join(' ')}\n`;
  return `${servers.join('')}${searched}options ${[...ownOptions, ...new Set(options)].join(' ')}\n`;
}

/** The settings of one name server. See packaging/skep-dns@.service. */
export interface NameServerSettings {
  readonly address: string;
  /** The folder with the hosts files. */
  readonly names: string;
}

/**
 * Settings for dnsmasq. It sees changed hosts files at once. `domain-needed`: some servers do not answer questions for
 * plain names, and then musl waits 5 s for each. `bind-dynamic`: the address may come later, or go for a moment.
 */
export function nameServerConf({ address, names }: NameServerSettings): string {
  const lines = [
    '# The agent of Skep writes this file.',
    'keep-in-foreground',
    'pid-file=',
    'user=nobody',
    `port=${namePort}`,
    `listen-address=${address}`,
    'bind-dynamic',
    'no-hosts',
    `hostsdir=${names}`,
    `local=/${serviceZone}/`,
    'local-ttl=5',
    'domain-needed',
    'dns-loop-detect',
    'cache-size=10000',
    'dns-forward-max=1000',
  ];
  return `${lines.join('\n')}\n`;
}
