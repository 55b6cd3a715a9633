/** Resolves name ownership on networks shared between applications. Used by name servers and `skep why`. */
import { networkZone } from '../../model/service.ts';
import type { ListedService } from './service-list.ts';

type Member = Pick<ListedService, 'guid' | 'names' | 'networks' | 'since'>;

/** The names that a service requests on a network, in addition to its LRP name. */
const namesOn = ({ names, networks = [] }: Member, zone: string): string[] => [
  ...names,
  ...networks.flatMap(({ name, aliases = [] }) => (networkZone(name) === zone ? aliases : [])),
];

/**
 * The owner of each name, by network zone. Each service owns its LRP name. Other names go to the oldest service, so
 * that a new application cannot take a running one's clients.
 */
export function networkOwners<T extends Member>(services: readonly T[]): Map<string, Map<string, T>> {
  const members = services
    .filter(({ networks }) => networks !== undefined)
    .sort((a, b) => (a.since ?? 0) - (b.since ?? 0) || (a.guid < b.guid ? -1 : 1));
  const zones = new Map<string, Map<string, T>>();
  for (const namesOf of [({ guid }: Member) => [guid.toLowerCase()], namesOn]) {
    for (const service of members) {
      for (const zone of (service.networks ?? []).map(({ name }) => networkZone(name))) {
        const owners = zones.get(zone) ?? new Map<string, T>();
        zones.set(zone, owners);
        for (const name of namesOf(service, zone)) if (!owners.has(name)) owners.set(name, service);
      }
    }
  }
  return zones;
}

/**
 * Extracts the service from a Docker-style name: `web` from `shop-web-1`, `web.shop_default` or `web.`.
 * @param networks the lowercase network names to strip
 */
export function withoutDockerParts(name: string, application: string, networks: readonly string[]): string {
  const bare = name.replace(/\.$/, '');
  const network = networks.find((one) => bare.endsWith(`.${one}`));
  const own = network === undefined ? bare : bare.slice(0, -network.length - 1);
  const prefix = `${application.toLowerCase()}-`;
  return own.startsWith(prefix) ? (/^(.+)-\d+$/.exec(own.slice(prefix.length))?.[1] ?? own) : own;
}
