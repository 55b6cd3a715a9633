/**
 * A view is what plain names such as `db` mean for a container: the names of its application, then those of its shared
 * networks. dnsmasq cannot answer by who asks. So each view has a small dnsmasq, and the rules lead containers to theirs.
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
  /** The same for all containers that can share a server. */
  readonly key: string;
  /** Where two have the same name, the first counts. */
  readonly zones: readonly string[];
  /** It refuses names that it does not know. Docker then asks the container's own name servers. */
  readonly refusesOthers: boolean;
}

/** A container, as far as its names depend on it. */
export interface Asker {
  readonly instanceGuid: string;
  readonly application: string;
  readonly resolver?: Resolver | undefined;
  /** Its questions never leave the host. */
  readonly isSealed?: boolean | undefined;
  /** The rules cannot tell it from its host, so it has no view. */
  readonly isOnHost?: boolean | undefined;
}

export function viewOf({ application, resolver = {}, isSealed }: Asker, range: string): View {
  const zones = zonesOf(application, resolver);
  const refusesOthers = isSealed === true || ownServers(range, resolver) !== undefined;
  return { key: `${zones.join(' ')}${refusesOthers ? ' (and no other names)' : ''}`, zones, refusesOthers };
}

/** The servers listen at the addresses of the two name servers. These ports belong to Skep, and no program has them there. */
export const viewPorts = { from: 31_400, count: 500 } as const;

/** Each view knows this name, so its answer shows that the server has read its files. */
export const viewProbe = `view._.${serviceZone}`;

interface PlainName extends HostLine {
  /** The name servers have it too, below its zone. */
  readonly isListed: boolean;
}

/** By zone. Where a name comes twice, those that are listed come first. */
export type PlainNames = ReadonlyMap<string, readonly PlainName[]>;

/** The names of services, and those that Docker adds: `shop-web-1` for a container, and each name with its network. */
export function plainNames(services: readonly ListedService[]): PlainNames {
  // An LRP may be named for its site, such as `example.org`. Nobody chose that as a name, so it must not hide the site.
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

/** Compose counts containers from 1. Without addresses for its instances, the first stands for the service. */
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

/** What the server of a view reads again at SIGHUP. */
export function viewFiles({ zones, refusesOthers }: View, names: PlainNames): ViewFiles {
  const owners = new Map<string, PlainName>();
  const hosts = [`127.0.0.1 ${viewProbe}\n`];
  for (const line of zones.flatMap((zone) => names.get(zone) ?? [])) {
    const { zone, name, address, isListed } = line;
    const owner = owners.get(name) ?? line;
    owners.set(name, owner);
    // The full name comes first, because that is the answer to a question for the name of an address.
    if (owner.zone === zone && owner.isListed === isListed)
      hosts.push(`${address} ${isListed ? `${fullName(name, zone)} ` : ''}${name}\n`);
  }
  // dnsmasq would pass questions for IPv6 addresses on, and nginx waits for their answers. Names below ours are not ours.
  const kept = [...owners.keys()].filter((name) => refusesOthers || name.includes('.'));
  const servers = kept.map((name) => `server=/${name}/\nserver=/*.${name}/#\n`);
  return { hosts: hosts.join(''), servers: servers.join('') };
}

/** @param paths of its files */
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
    // With bind-dynamic it would hang up on TCP from a bridge, because its addresses are on another interface.
    'bind-interfaces',
    `addn-hosts=${paths.hosts}`,
    `servers-file=${paths.servers}`,
    'no-resolv',
    ...addresses.map((address) => `server=${scope}${address}#${namePort}`),
    // Nobody waits when one of the two is away. They have the caches.
    'all-servers',
    'cache-size=0',
    ...(refusesOthers ? [] : ['domain-needed']),
  ];
  return `${lines.join('\n')}\n`;
}

/** The key of the view that these settings are for. */
export const keyInConf = (conf: string): string | undefined => /^# View: (.+)$/m.exec(conf)?.[1];
