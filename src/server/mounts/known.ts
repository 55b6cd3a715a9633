/**
 * Prevents starting on an empty volume when matching data exists: data with the same name from an earlier cluster, a
 * volume that previously had the name, or another application's volume with the same Docker name. Rehearsal volumes
 * never match by Docker name.
 */

import { clusterLimits, refusePastLimit } from '../../api/status/cluster-limits.ts';
import type { ApplicationVolume } from '../../model/application.ts';
import { type Volume } from '../../model/volume.ts';
import { type Mounting, type VolumeId, volumeMounts, volumeText } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import { type ApiContext, currentState } from '../context.ts';
import { entryOf, entryReader, nameByEntry, plainName, possibleNames } from './docker-names.ts';
import { type Found, foundSets, latestSet } from './found.ts';
import { isFound, type KnownDataMatch, knownRefusal } from './known-text.ts';

/** An LRP or a task. */
interface Work extends Mounting {
  readonly instances?: number | undefined;
  readonly autoscale?: { readonly max: number } | undefined;
}

/** All cells, including offline ones, which get their instance when they return. */
const cellsOf = ({ cells, roster }: ClusterState): string[] => [
  ...new Set([...cells.keys(), ...Object.keys(roster?.value.cells ?? {})]),
];

/** The names of the volumes that the workload mounts now or after autoscaling. */
function namesOf(state: ClusterState, work: Work): string[] {
  const most = Math.max(1, work.instances ?? 1, work.autoscale?.max ?? 1);
  return volumeMounts(work).flatMap(({ volume: name, each }) => {
    const hasDriver = volumeOf(state, { domain: work.domain, name })?.driver !== undefined;
    if (hasDriver || (each !== true && work.everyCell !== true)) return name;
    if (work.everyCell === true) return cellsOf(state).map((cellId) => `${name}.${cellId}`);
    return Array.from({ length: Math.min(most, clusterLimits.volume.max + 1) }, (_, at) => `${name}.${at}`);
  });
}

/** Returns the workloads' volumes that have no data yet. Throws if they would exceed the cluster's volume limit. */
export function newVolumesOf(state: ClusterState, domain: string, all: readonly Work[], before?: Work) {
  const had = new Set(before && namesOf(state, before));
  const ids = [...new Set(all.flatMap((work) => namesOf(state, work)))]
    .filter((name) => !had.has(name))
    .map((name): VolumeId => ({ domain, name }));

  const missing = ids.filter((id) => volumeOf(state, id) === undefined);
  refusePastLimit('volume', state.volumes.all.size, missing.length);

  return ids.filter((id) => {
    const volume = volumeOf(state, id);
    // A pending restore or import is about to populate the volume.
    const isFilled = volume?.job !== undefined;
    return volume === undefined || (volume.isNew === true && volume.startsEmpty !== true && !isFilled);
  });
}

type Holder = KnownDataMatch['data'];

/** Indexes existing data by each possible Docker name. Volumes come first, newest to oldest, followed by sets. */
function byDockerName(state: ClusterState, found: ReadonlyMap<string, Found[]>): Map<string, Holder[]> {
  const volumes = [...state.volumes.all.values()]
    .map(({ value }) => value)
    .filter(({ isNew, driver }) => isNew !== true && driver === undefined)
    .sort((a, b) => b.createdAt - a.createdAt);
  const setsWithoutVolume = [...found.values()]
    .flatMap((sets) => latestSet(sets) ?? [])
    .filter((set) => {
      const volume = volumeOf(state, set);
      return volume === undefined || volume.isNew === true;
    });

  const holders = new Map<string, Holder[]>();
  for (const data of [...volumes, ...setsWithoutVolume])
    for (const name of new Set([...possibleNames(data), ...adoptedName(data)]))
      holders.set(name, [...(holders.get(name) ?? []), data]);
  return holders;
}

/** Indexes renamed volumes by their previous names. If several had the same name, the newest wins. */
function byEarlierName(state: ClusterState, found: readonly Found[]): Map<string, Volume> {
  const renamed = [...state.volumes.all.values()]
    .map(({ value }) => value)
    .filter(({ isNew, earlierNames }) => isNew !== true && earlierNames !== undefined)
    .sort((a, b) => a.createdAt - b.createdAt);
  const names = new Map(
    renamed.flatMap((volume) => (volume.earlierNames ?? []).map((name) => [name, volume])),
  );

  // A restored store may have missed a rename. Then only the disk has that name.
  for (const set of found) {
    const volume = volumeOf(state, set);
    if (volume?.id === set.volumeId && set.hasCounted === true && set.labelled !== volumeText(volume))
      names.set(set.labelled, volume);
  }
  return names;
}

const adoptedName = (data: Holder): string[] =>
  isFound(data) || data.adopted === undefined ? [] : [data.adopted.name];

/**
 * Finds existing data for each new volume.
 * @param entries the volumes in the Compose file being planned. Defaults to those in the stored files
 */
export async function knownData(
  context: ApiContext,
  ids: readonly VolumeId[],
  signal: AbortSignal,
  entries?: readonly ApplicationVolume[],
): Promise<KnownDataMatch[]> {
  if (ids.length === 0) return [];
  const { state } = context.replica;
  const onDisks = Map.groupBy(foundSets(state), volumeText);
  const renamed = byEarlierName(state, [...onDisks.values()].flat());
  const search = {
    state,
    entries,
    holders: byDockerName(state, onDisks),
    storedEntry: entryReader(context, signal),
  };

  const matches: KnownDataMatch[] = [];
  for (const wanted of ids) {
    const onDisk = latestSet(onDisks.get(volumeText(wanted)) ?? []);
    const match =
      onDisk === undefined ? await findInOtherApplication(search, wanted) : { wanted, data: onDisk };
    const earlierOwner = renamed.get(volumeText(wanted));
    if (match !== undefined) matches.push(match);
    else if (earlierOwner !== undefined) matches.push({ wanted, data: earlierOwner, wasRenamed: true });
  }
  return matches;
}

interface Search {
  readonly state: ClusterState;
  readonly entries: readonly ApplicationVolume[] | undefined;
  readonly holders: ReadonlyMap<string, Holder[]>;
  readonly storedEntry: ReturnType<typeof entryReader>;
}

/** Finds data of another application that has the same name in Docker as the wanted volume. */
async function findInOtherApplication(
  { state, entries, holders, storedEntry }: Search,
  wanted: VolumeId,
): Promise<KnownDataMatch | undefined> {
  const otherHolders = (name: string) =>
    (holders.get(name) ?? []).filter(
      ({ domain }) => domain !== wanted.domain && !state.rehearsals.has(domain),
    );
  // Skip reading stored files if nothing could match.
  if (entries === undefined && possibleNames(wanted).flatMap(otherHolders).length === 0) return undefined;

  const entry = entries === undefined ? await storedEntry(wanted) : entryOf(entries, wanted.name);
  const dockerName = entry === undefined ? plainName(wanted) : nameByEntry(entry, wanted.name);
  if (dockerName === undefined) return undefined;

  for (const data of otherHolders(dockerName)) {
    const theirEntry = await storedEntry(data);
    // The data has no stored Compose file. A file that requests this exact name probably refers to it.
    const guessed = entry === undefined ? [plainName(data)] : possibleNames(data);
    const names = theirEntry === undefined ? guessed : [nameByEntry(theirEntry, data.name)];
    if ([...names, ...adoptedName(data)].includes(dockerName)) return { wanted, data, dockerName };
  }
  return undefined;
}

/** Throws if the workload would get a new volume for which data already exists. Skips volumes that `before` mounted. */
export async function admitNewVolumes(
  context: ApiContext,
  work: Work,
  before: Work | undefined,
  signal: AbortSignal,
): Promise<void> {
  if (volumeMounts(work).length === 0) return;
  const state = await currentState(context, signal);
  const known = await knownData(context, newVolumesOf(state, work.domain, [work], before), signal);
  if (known.length > 0) throw knownRefusal(state, known);
}
