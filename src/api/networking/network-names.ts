/** Who has which name on a network that applications share. Name servers and `skep why` both ask here. */
import { networkZone } from '../../model/service.ts';
import type { ListedService } from './service-list.ts';

type Member = Pick<ListedService, 'guid' | 'names' | 'networks' | 'since'>;

/** The names that a service asks for on a network, besides that of its LRP. */
const namesOn = ({ names, networks = [] }: Member, zone: string): string[] => [
  ...names,
  ...networks.flatMap(({ name, aliases = [] }) => (networkZone(name) === zone ? aliases : [])),
];

/**
 * The owners of all names, by the zone of the network. Each service has the name of its LRP. Any other name stays with
 * the oldest, so that a new application cannot take the clients of one that runs.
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
 * The name of the service in a name that Docker would make: `web` for `shop-web-1`, `web.shop_default` and `web.`.
 * @param networks the names of the networks that count, in small letters
 */
export function withoutDockerParts(name: string, application: string, networks: readonly string[]): string {
  const bare = name.replace(/\.$/, '');
  const network = networks.find((one) => bare.endsWith(`.${one}`));
  const own = network === undefined ? bare : bare.slice(0, -network.length - 1);
  const prefix = `${application.toLowerCase()}-`;
  return own.startsWith(prefix) ? (/^(.+)-\d+$/.exec(own.slice(prefix.length))?.[1] ?? own) : own;
}
