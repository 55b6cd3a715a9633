/** The networks that applications share. */
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { networkZone, serviceNames } from '../../model/service.ts';
import type { ClusterState } from './state.ts';

/** A network exists while an LRP is on it, or while the setting `networks` names it. */
export function knownNetworks({ settings, desired }: Pick<ClusterState, 'settings' | 'desired'>): string[] {
  const names = new Set(settings?.value.networks);
  for (const { value } of desired.values())
    if (value.networks !== undefined && value.removedAt === undefined)
      for (const { name } of value.networks) names.add(name);
  return [...names].sort();
}

type Member = Pick<DesiredLrp, 'guid' | 'service' | 'networks'>;

const namesOn = (lrp: Member, zone: string): string[] =>
  (lrp.networks ?? []).flatMap(({ name, aliases = [] }) =>
    networkZone(name) === zone ? [...serviceNames(lrp), ...aliases] : [],
  );

/** Returns a warning for each name that an older LRP already uses on one of this LRP's networks. */
export function takenNames({ desired }: Pick<ClusterState, 'desired'>, lrp: Member): string[] {
  if (lrp.networks === undefined) return [];
  const since = desired.get(lrp.guid)?.value.createdAt ?? Infinity;
  const older = [...desired.values()]
    .map(({ value }) => value)
    .filter((other) => other.networks && other.removedAt === undefined && other.createdAt < since)
    .sort((a, b) => a.createdAt - b.createdAt);
  const own = lrp.guid.toLowerCase();

  return lrp.networks.flatMap(({ name: network }) =>
    namesOn(lrp, networkZone(network)).flatMap((name) => {
      const other =
        name !== own && older.find((service) => namesOn(service, networkZone(network)).includes(name));
      return other
        ? [
            `on network ${network}, "${name}" already resolves to ${other.guid}. Other applications can reach ${lrp.guid} as ${own}`,
          ]
        : [];
    }),
  );
}
