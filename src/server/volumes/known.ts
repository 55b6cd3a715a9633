/**
 * Nothing starts on an empty volume while its data is known. That is data of the same name on a cell, from an earlier
 * cluster, a volume that had the name before, or a volume of another application that has the same name in Docker.
 * The volumes of a rehearsal have none.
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

/** A cell that is away gets its instance when it returns. */
const cellsOf = ({ cells, roster }: ClusterState): string[] => [
  ...new Set([...cells.keys(), ...Object.keys(roster?.value.cells ?? {})]),
];

/** The names of the volumes that the work mounts now, or when it scales by itself. */
function namesOf(state: ClusterState, work: Work): string[] {
  const most = Math.max(1, work.instances ?? 1, work.autoscale?.max ?? 1);
  return volumeMounts(work).flatMap(({ volume: name, each }) => {
    const hasDriver = volumeOf(state, { domain: work.domain, name })?.driver !== undefined;
    if (hasDriver || (each !== true && work.everyCell !== true)) return name;
    if (work.everyCell === true) return cellsOf(state).map((cellId) => `${name}.${cellId}`);
    return Array.from({ length: Math.min(most, clusterLimits.volume.max + 1) }, (_, at) => `${name}.${at}`);
  });
}

/** The volumes of the work that hold nothing yet. Throws when the cluster cannot take so many. */
export function newVolumesOf(state: ClusterState, domain: string, all: readonly Work[], before?: Work) {
  const had = new Set(before && namesOf(state, before));
  const ids = [...new Set(all.flatMap((work) => namesOf(state, work)))]
    .filter((name) => !had.has(name))
    .map((name): VolumeId => ({ domain, name }));
  const missing = ids.filter((id) => volumeOf(state, id) === undefined);
  refusePastLimit('volume', state.volumes.all.size, missing.length);
  return ids.filter((id) => {
    const volume = volumeOf(state, id);
    // A restore or an import is about to fill it.
    const isFilled = volume?.job !== undefined;
    return volume === undefined || (volume.isNew === true && volume.startsEmpty !== true && !isFilled);
  });
}

/** By each name that it may have in Docker: what holds data. Volumes come before sets, and newer ones first. */
function holdersOf(
  state: ClusterState,
  found: ReadonlyMap<string, Found[]>,
): Map<string, KnownDataMatch['data'][]> {
  const volumes = [...state.volumes.all.values()]
    .map(({ value }) => value)
    .filter(({ isNew, driver }) => isNew !== true && driver === undefined)
    .sort((a, b) => b.createdAt - a.createdAt);
  const sets = [...found.values()].flatMap((all) => latestSet(all) ?? []);
  const holders = new Map<string, KnownDataMatch['data'][]>();
  for (const data of [
    ...volumes,
    ...sets.filter((set) => volumeOf(state, set)?.isNew ?? !volumeOf(state, set)),
  ])
    for (const name of new Set([...possibleNames(data), ...adoptedName(data)]))
      holders.set(name, [...(holders.get(name) ?? []), data]);
  return holders;
}

/** Of several volumes that had one name, the newest counts. */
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

const adoptedName = (data: KnownDataMatch['data']): string[] =>
  isFound(data) || data.adopted === undefined ? [] : [data.adopted.name];

/** @param entries those of the Compose file that is being planned. Absent: the stored files count */
export async function knownData(
  context: ApiContext,
  ids: readonly VolumeId[],
  signal: AbortSignal,
  entries?: readonly ApplicationVolume[],
): Promise<KnownDataMatch[]> {
  if (ids.length === 0) return [];
  const { state } = context.replica;
  const found = Map.groupBy(foundSets(state), volumeText);
  const holders = holdersOf(state, found);
  const storedEntry = entryReader(context, signal);
  const inOtherApplication = async (wanted: VolumeId): Promise<KnownDataMatch | undefined> => {
    const others = (name: string) =>
      (holders.get(name) ?? []).filter(
        ({ domain }) => domain !== wanted.domain && !state.rehearsals.has(domain),
      );
    if (entries === undefined && possibleNames(wanted).flatMap(others).length === 0) return undefined;
    const entry = entries === undefined ? await storedEntry(wanted) : entryOf(entries, wanted.name);
    const dockerName = entry === undefined ? plainName(wanted) : nameByEntry(entry, wanted.name);
    if (dockerName === undefined) return undefined;
    for (const data of others(dockerName)) {
      const theirs = await storedEntry(data);
      // Its file is forgotten, or there was none. A file that asks for this very name probably means it.
      const guessed = entry === undefined ? [plainName(data)] : possibleNames(data);
      const names = theirs === undefined ? guessed : [nameByEntry(theirs, data.name)];
      if ([...names, ...adoptedName(data)].includes(dockerName)) return { wanted, data, dockerName };
    }
    return undefined;
  };
  const renamed = byEarlierName(state, [...found.values()].flat());
  const all: KnownDataMatch[] = [];
  for (const wanted of ids) {
    const data = latestSet(found.get(volumeText(wanted)) ?? []);
    const known = data === undefined ? await inOtherApplication(wanted) : { wanted, data };
    const heir = renamed.get(volumeText(wanted));
    if (known !== undefined) all.push(known);
    else if (heir !== undefined) all.push({ wanted, data: heir, wasRenamed: true });
  }
  return all;
}

/** Throws when the work would get a new volume whose data is known. What it mounted `before` is not asked again. */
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
