/** The networks that applications share. */
import type { ClusterState } from './state.ts';

/** A network exists while an LRP is on it, or while the setting `networks` names it. */
export function knownNetworks({ settings, desired }: Pick<ClusterState, 'settings' | 'desired'>): string[] {
  const names = new Set(settings?.value.networks);
  for (const { value } of desired.values())
    if (value.networks !== undefined && value.removedAt === undefined)
      for (const { name } of value.networks) names.add(name);
  return [...names].sort();
}
