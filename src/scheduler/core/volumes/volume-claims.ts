/** Volume checks and writes that accompany a claim. */
import type { Placement } from '../../../model/auction.ts';
import type { ClusterEvent } from '../../../model/event.ts';
import { instanceName, type Millis } from '../../../model/ids.ts';
import { newVolume } from '../../../model/volume.ts';
import { volumeText } from '../../../model/volume-use.ts';
import { encode } from '../../../store/core/codec.ts';
import { volumeKey } from '../../../store/core/keys.ts';
import type { Mutation } from '../../../store/core/records.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { volumeOf } from '../../../store/core/volumes.ts';
import { event } from '../brain-events.ts';
import type { MutationContext } from '../mutations.ts';

/** Makes the claim conditional on its volumes being unchanged since the auction, and assigns new volumes their home. */
export function withVolumes(
  state: ClusterState,
  claim: Mutation,
  { work: { storage }, cellId: home }: Placement,
  { now, unique }: MutationContext,
): Mutation {
  if (storage === undefined) return claim;
  const homes = storage.fresh.map((id) => {
    const known = volumeOf(state, id);
    const volume =
      known === undefined
        ? newVolume({ ...id, home }, now, unique)
        : { ...known, home, preferredHome: undefined };
    return { key: volumeKey(id), value: encode('volume', volume) };
  });
  return { ...claim, compare: [...claim.compare, ...storage.read], puts: [...claim.puts, ...homes] };
}

/** Only one claim can give a volume its home. The others would fail, so they wait for the next auction. */
export function oneForEachNewVolume<T extends { readonly placement: Placement }>(placed: readonly T[]): T[] {
  const taken = new Set<string>();
  return placed.filter(({ placement: { work } }) => {
    if (work.storage === undefined) return true;
    const keys = work.storage.fresh.map(volumeKey);
    if (keys.some((key) => taken.has(key))) return false;
    for (const key of keys) taken.add(key);
    return true;
  });
}

export function homeEvents(placements: readonly Placement[], now: Millis): ClusterEvent[] {
  return placements.flatMap(({ work, cellId }) => {
    if (work.storage === undefined) return [];
    const user = work.kind === 'lrp' ? instanceName(work.guid, work.index) : `task ${work.guid}`;
    const message = `created empty on ${cellId} for ${user}`;
    return work.storage.fresh.map((id) => ({
      ...event('volume.created', now, volumeText(id), message),
      cellId,
    }));
  });
}
