/** The cells on which an LRP has its data, and the mounted data that a change would take from it. */

import type { ActualLrp } from '../../model/actual-lrp.ts';
import { cellLabels } from '../../model/cell-labels.ts';
import { meets, parseConstraint } from '../../model/constraint.ts';
import {
  type DataLocation,
  type DataPlace,
  type DataUser,
  dataPlaces,
  mountsLeft,
  placeText,
} from '../../model/data-places.ts';
import type { DesiredLrpSpec } from '../../model/desired-lrp.ts';
import { hostMountRefusal } from '../../model/host-mounts.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { type Mounted, pathIn } from '../../model/image-data.ts';
import { type Mount } from '../../model/mount.ts';
import { type Volume } from '../../model/volume.ts';
import { type Mounting, volumesOf, volumeText } from '../../model/volume-use.ts';
import { lrpOf } from '../../store/core/definitions.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { type Versioned } from '../../store/core/versioned.ts';
import { hostDirectoriesOf, volumeOf } from '../../store/core/volumes.ts';

/** An LRP or a task. */
type Placed = Mounting & Pick<DesiredLrpSpec, 'placement'>;

export interface InstancePlace extends DataPlace {
  readonly index: number;
}

const constraintsOf = ({ placement }: Placed) =>
  (placement.constraints ?? []).flatMap((text) => parseConstraint(text) ?? []);

/** The present cells that allow its host directories and meet its constraints. A cordoned one may hold the data too. */
export function possibleCells(state: ClusterState, work: Placed): string[] {
  const constraints = constraintsOf(work);
  const paths = hostDirectoriesOf(state, work);
  return [...state.cells.values()].flatMap(({ value: presence }) => {
    const labels = cellLabels(presence, state.cellSpecs.get(presence.cellId)?.value);
    const cell = { ...presence, labels, isServer: presence.serving?.is };
    const allows = paths.every((path) => hostMountRefusal(path, presence.hostMounts) === undefined);
    return allows && constraints.every((constraint) => meets(cell, constraint)) ? presence.cellId : [];
  });
}

/** The cell that a constraint names, or the home of a volume. It may be away. */
function namedCell(state: ClusterState, work: Placed, index: number): string | undefined {
  const byName = constraintsOf(work).find(
    ({ attribute, isEqual }) => isEqual && ['node.id', 'node.hostname'].includes(attribute),
  );
  const [home] = volumesOf(work, { index }).flatMap((use) => volumeOf(state, use)?.home ?? []);
  // A constraint ignores capitals.
  const present = [...state.cells.keys()].find((id) => id.toLowerCase() === byName?.value.toLowerCase());
  return home ?? present ?? byName?.value;
}

/** The one cell on which it can run. Undefined: the auction has a choice. */
export function onlyCell(state: ClusterState, work: Placed, index = 0): string | undefined {
  const possible = possibleCells(state, work);
  return namedCell(state, work, index) ?? (possible.length === 1 ? possible[0] : undefined);
}

/** Replaces each mount of each container. */
function withMounts(user: DataUser, replace: (mount: Mount) => Mount[]): DataUser {
  const change = <T extends Mounted>(container: T): T => ({
    ...container,
    mounts: container.mounts?.flatMap(replace),
  });
  return { ...change(user), sidecars: user.sidecars?.map(change) };
}

/** What it writes to its own cell, where Skep never moves it. A volume with `o=bind` counts as a host directory. */
export function localPlaces(state: ClusterState, user: DataUser, location?: DataLocation): DataPlace[] {
  const onHost = withMounts(user, (mount) =>
    hostDirectoriesOf(state, { domain: user.domain, mounts: [mount] }).map((directory) => ({
      ...directory,
      kind: 'host',
      path: mount.path,
    })),
  );
  return dataPlaces(onHost, location).filter(({ isWritten }) => isWritten);
}

/** Where it runs or ran last. */
export const lastCellOf = (record: ActualLrp): string | undefined =>
  record.cellId ?? record.home ?? record.completed?.cellId;

/** An old instance comes before its replacement, because it has the data. */
const recordsOf = ({ actual }: ClusterState, guid: ProcessGuid): ActualLrp[] =>
  [...(actual.get(guid)?.values() ?? [])].flatMap(
    ({ ordinary, suspect, evacuating }) => (suspect ?? evacuating ?? ordinary)?.value ?? [],
  );

/** The places of all its instances that are tied to a cell. A stopped LRP has those of its first instance. */
export function placesOnCells(state: ClusterState, lrp: DesiredLrpSpec): InstancePlace[] {
  const placesOf = (record?: ActualLrp): InstancePlace[] => {
    const { index = 0, imageData } = record ?? {};
    const runs = (record && lrpOf(state, record)) ?? lrp;
    return localPlaces(state, runs, { cellId: record && lastCellOf(record), imageData }).map((place) => ({
      ...place,
      index,
      cellId: place.cellId ?? onlyCell(state, runs, index),
    }));
  };
  const records = recordsOf(state, lrp.guid);
  return records.length === 0 ? placesOf() : records.flatMap((record) => placesOf(record));
}

/** Whether it writes to a host directory of that cell. Skep never moves one. */
export const hasDirectoryOn = (state: ClusterState, guid: ProcessGuid, cellId: string): boolean => {
  const lrp = state.desired.get(guid)?.value;
  return (
    (lrp && placesOnCells(state, lrp))?.some((place) => place.kind === 'host' && place.cellId === cellId) ===
    true
  );
};

/** How a person moves the host directory of an LRP away from that cell. */
export function directoryAdvice({ cells, actual }: ClusterState, guid: ProcessGuid, cellId: CellId): string {
  const stop = actual.has(guid) ? `stop ${guid}, ` : '';
  const copy = cells.has(cellId) ? 'copy the directory to' : 'put your own copy of the directory on';
  return `${stop}${copy} another host, and add a constraint for that host`;
}

/** Whether the next instance of that index is sure to start on the cell of the place. */
function returnsTo(state: ClusterState, next: DesiredLrpSpec, { cellId, index }: InstancePlace): boolean {
  if (next.everyCell === true) return true;
  const staysByRecord = next.placement.sticky && state.actual.get(next.guid)?.has(index) === true;
  if (!staysByRecord || namedCell(state, next, index) !== undefined)
    return onlyCell(state, next, index) === cellId;
  // A sticky instance waits for a cell that is away.
  return !state.cells.has(cellId as CellId) || possibleCells(state, next).some((host) => host === cellId);
}

/** A renamed volume is the same data. */
function withNewNames(state: ClusterState, user: DataUser): DataUser {
  const { domain } = user;
  const newName = (name: string): string => {
    if (volumeOf(state, { domain, name }) !== undefined) return name;
    const hadIt = ({ value }: Versioned<Volume>) =>
      value.domain === domain && value.earlierNames?.includes(volumeText({ domain, name }));
    return [...state.volumes.all.values()].find(hadIt)?.value.name ?? name;
  };
  return withMounts(user, (mount) => [
    mount.kind === 'volume' ? { ...mount, volume: newName(mount.volume) } : mount,
  ]);
}

/**
 * One sentence for each volume and host directory that the instances of `next` would not find again.
 * `directoriesAtStake` answers for the `VOLUME`s, which no new definition gets.
 */
export function mountedDataLeft(state: ClusterState, before: DesiredLrpSpec, next: DesiredLrpSpec): string[] {
  const unmounted = mountsLeft(withNewNames(state, before), next);
  const elsewhere = (next.instances === 0 ? [] : placesOnCells(state, before))
    .filter((place) => place.kind === 'host' && !returnsTo(state, next, place))
    .filter((place) => !unmounted.some((candidate) => pathIn(candidate) === pathIn(place)));
  const sentences = [
    ...unmounted.map((place) => `${next.guid} no longer mounts ${placeText(place)} at ${pathIn(place)}`),
    ...elsewhere.map(
      (place) => `${next.guid} may start on another host without its data in ${placeText(place)}`,
    ),
  ];
  return [...new Set(sentences)];
}

/** For a plan. */
export const leftDataWarning = (sentence: string): string => `${sentence}. The data remains on its host`;
