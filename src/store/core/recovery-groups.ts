/**
 * A recovery group is an application's volumes on one host whose standby copies come from the same sync. Membership is
 * stored on the copies, so it changes in the same transaction as the data. See docs/internals/failover.md.
 */

import type { CellId } from '../../model/ids.ts';
import { standbyHostOf, type Volume } from '../../model/volume.ts';
import type { FailoverObstacle } from '../../model/volume-failover.ts';
import { isMirrored, periodicSyncOf, protectionOf } from '../../model/volume-protection.ts';
import { type VolumeId, volumeMounts, volumeText } from '../../model/volume-use.ts';
import type { ClusterState } from './state.ts';
import { linkedVolumes, volumeOf, volumesOn } from './volumes.ts';

/** Volumes that are mounted together. They join and leave a group as one. */
export type MountSet = readonly [Volume, ...Volume[]];

const isCopied = (volume: Volume): boolean => protectionOf(volume).kind === 'copies' && volume.isNew !== true;

const currentCopyOf = ({ sets, epoch }: Volume) =>
  sets.findLast((set) => set.kind === 'standby' && set.epoch === epoch);

const showHint = (volume: Volume): string => `for details: skep volume show ${volumeText(volume)}`;

/** Returns the volume, followed by the volumes on its host that are mounted together with it. */
export function mountSetOf(state: ClusterState, volume: Volume): MountSet {
  const linked = linkedVolumes(state, [volume]).flatMap((id) => volumeOf(state, id) ?? []);
  return [volume, ...linked.filter(({ id, home }) => id !== volume.id && home === volume.home)];
}

/** Whether the volume belongs to one of several instances, which should not end up on the same host. */
export function isReplicaVolume(state: ClusterState, { domain, name }: VolumeId): boolean {
  return state.volumes.lrpsNaming(name).some((guid) => {
    const lrp = state.desired.get(guid)?.value;
    const mount = volumeMounts(lrp ?? {}).find(({ each, volume }) => each && name.startsWith(`${volume}.`));
    if (lrp?.domain !== domain || mount === undefined) return false;
    return lrp.instances > 1 || name !== `${mount.volume}.0`;
  });
}

/** Why these volumes cannot be in any group. */
function whyExcluded(state: ClusterState, set: MountSet): FailoverObstacle | undefined {
  const uncopied = set.find((volume) => !isCopied(volume));
  if (uncopied !== undefined)
    return {
      text: `it is mounted together with ${volumeText(uncopied)}, which has no standby copy to fail over to`,
      hint: showHint(uncopied),
    };

  const locked = set.find(({ hold }) => hold !== undefined);
  if (locked)
    return { text: `${volumeText(locked)} is locked: ${locked.hold?.text}`, hint: showHint(locked) };

  if (!set.every((volume) => isReplicaVolume(state, volume))) return undefined;
  return { text: 'per-instance volumes stay spread across hosts', hint: showHint(set[0]) };
}

interface Neighbours {
  readonly all: readonly MountSet[];
  /** The sets that nothing excludes from a group. */
  readonly eligible: readonly MountSet[];
}

/** Every member asks for its group in every pass, so each group is computed once per revision. */
const caches = new WeakMap<ClusterState, { revision: number; byPlace: Map<string, Neighbours> }>();

/** The application's periodically copied volumes on the host. */
function neighboursOn(state: ClusterState, home: CellId, domain: string): Neighbours {
  let cache = caches.get(state);
  if (cache?.revision !== state.revision) {
    cache = { revision: state.revision, byPlace: new Map() };
    caches.set(state, cache);
  }

  const place = `${home}/${domain}`;
  const neighbours = cache.byPlace.get(place) ?? findNeighbours(state, home, domain);
  cache.byPlace.set(place, neighbours);
  return neighbours;
}

function findNeighbours(state: ClusterState, home: CellId, domain: string): Neighbours {
  const all: MountSet[] = [];
  const seen = new Set<string>();
  for (const volume of volumesOn(state, home)) {
    if (volume.domain !== domain || volume.home !== home || !isCopied(volume) || seen.has(volume.id))
      continue;
    const set = mountSetOf(state, volume);
    for (const { id } of set) seen.add(id);
    all.push(set);
  }
  return { all, eligible: all.filter((set) => whyExcluded(state, set) === undefined) };
}

/** The volume's own mount set, followed by its neighbours. Empty if it cannot have any. */
function withNeighbours(state: ClusterState, volume: Volume, which: keyof Neighbours): MountSet[] {
  const { home, domain } = volume;
  if (home === undefined || !isCopied(volume) || !state.applications.has(domain)) return [];

  const own = mountSetOf(state, volume);
  const others = neighboursOn(state, home, domain)[which];
  return [own, ...others.filter(([first]) => !own.some(({ id }) => id === first.id))];
}

/** The mount sets that could share a group with the volume, starting with its own. Empty if it is excluded. */
export function groupCandidates(state: ClusterState, volume: Volume): MountSet[] {
  const sets = withNeighbours(state, volume, 'eligible');
  return sets[0] && whyExcluded(state, sets[0]) === undefined ? sets : [];
}

/** The ID of the group that all of these volumes are in. */
export function groupIdOf(volumes: readonly Volume[]): string | undefined {
  const ids = new Set(volumes.map((volume) => currentCopyOf(volume)?.recoveryGroup));
  return ids.size === 1 ? [...ids][0] : undefined;
}

/** The volumes that fail over together, starting with this one: its group, or else those it is mounted with. */
export function failoverGroupOf(state: ClusterState, volume: Volume): [Volume, ...Volume[]] {
  const own = mountSetOf(state, volume);
  const id = groupIdOf(own);
  const others = id === undefined ? [] : groupCandidates(state, volume).slice(1);
  return [...own, ...others.filter((set) => groupIdOf(set) === id).flat()];
}

export const pinnedHostOf = (volumes: readonly Volume[]) =>
  volumes.map((volume) => periodicSyncOf(volume)?.cell).find(Boolean);

/** Why a periodically copied volume is not in its application's group on its host. */
export function whySeparate(state: ClusterState, volume: Volume): FailoverObstacle | undefined {
  const [own, ...others] = withNeighbours(state, volume, 'all');
  if (own === undefined || others.length === 0) return undefined;

  const excluded = whyExcluded(state, own);
  if (excluded !== undefined) return excluded;

  const main = mainSetOf(groupCandidates(state, volume)) ?? own;
  if (failoverGroupOf(state, volume).some(({ id }) => id === main[0].id)) return undefined;

  const [host, mainHost] = [standbyHostOf(volume), standbyHostOf(main[0])];
  const pinned = pinnedHostOf(own);
  if (pinned !== undefined && pinned !== mainHost)
    return {
      text: `its standby copy is pinned to ${pinned}`,
      hint: `to unpin it: skep volume standby ${volumeText(volume)} --any-host`,
    };

  const separation = own.map((volume) => periodicSyncOf(volume)?.separation).find(Boolean);
  if (separation !== undefined) return { text: separation.text, hint: separation.hint ?? showHint(volume) };
  if (volume.failover?.obstacle !== undefined) return volume.failover.obstacle;

  if (host !== undefined && mainHost !== undefined && host !== mainHost)
    return {
      text: `its standby copy is on ${host}, but that of ${volumeText(main[0])} is on ${mainHost}`,
      hint: 'Skep moves them to one standby host as soon as one can run all their services',
    };
  return {
    text: `it has not synced together with ${volumeText(main[0])} yet`,
    hint: 'wait for the next sync',
    isPending: true,
  };
}

/** Chooses the reference mount set: one from the largest group, or else one without problems. */
function mainSetOf(sets: readonly MountSet[]): MountSet | undefined {
  const rankOf = (set: MountSet): number[] => [
    -sets.filter((other) => other === set || groupIdOf([...set, ...other]) !== undefined).length,
    Number(pinnedHostOf(set) !== undefined),
    Number(periodicSyncOf(set[0])?.failed !== undefined || set[0].failover?.isReady !== true),
    Number(periodicSyncOf(set[0])?.separation !== undefined),
  ];
  const ranked = sets.map((set) => ({ set, rank: rankOf(set), names: set.map(volumeText).sort().join() }));

  ranked.sort(
    (a, b) => a.rank.map((n, at) => n - (b.rank[at] ?? 0)).find(Boolean) ?? (a.names < b.names ? -1 : 1),
  );
  return ranked[0]?.set;
}

/**
 * A mirror is not in a recovery group, but should fail over to the same host as its application's files. Returns the
 * standby hosts of those files for a mirrored volume, and the mirrors' hosts for any other volume.
 */
export function companionHosts(state: ClusterState, volume: Volume): CellId[] {
  const { home, domain } = volume;
  if (home === undefined || !state.applications.has(domain) || isReplicaVolume(state, volume)) return [];

  return volumesOn(state, home)
    .filter(
      (other) => other.domain === domain && other.home === home && isMirrored(other) !== isMirrored(volume),
    )
    .flatMap((other) => standbyHostOf(other) ?? other.spares?.[0]?.cellId ?? []);
}
