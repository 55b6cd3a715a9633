/** Finds the cells that hold an LRP's data, and the mounted data that a change would leave behind. */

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
import { hostMountRefusal, isWithin } from '../../model/host-mounts.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { type Mounted, pathIn } from '../../model/image-data.ts';
import { type Mount } from '../../model/mount.ts';
import { type Volume } from '../../model/volume.ts';
import { type Mounting, type VolumeId, volumesOf, volumeText } from '../../model/volume-use.ts';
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

/**
 * Online cells that allow the workload's host directories and meet its constraints. Includes cordoned cells, which may
 * hold the data too.
 */
export function possibleCells(state: ClusterState, work: Placed): string[] {
  const paths = hostDirectoriesOf(state, work);
  return [...state.cells.values()].flatMap(({ value: { cellId, hostMounts } }) => {
    const allows = paths.every((path) => hostMountRefusal(path, hostMounts) === undefined);
    return allows && !isRuledOut(state, work, cellId) ? cellId : [];
  });
}

/** Whether the cell fails one of the workload's constraints. False if it is offline. */
export function isRuledOut(state: ClusterState, work: Placed, cellId: string): boolean {
  const presence = state.cells.get(cellId as CellId)?.value;
  if (presence === undefined) return false;

  const labels = cellLabels(presence, state.cellSpecs.get(presence.cellId)?.value);
  const cell = { ...presence, labels, isServer: presence.serving?.is };
  return !constraintsOf(work).every((constraint) => meets(cell, constraint));
}

/** The host that a constraint requires by name. */
export const hostNamedBy = (work: Placed): string | undefined =>
  constraintsOf(work).find(
    ({ attribute, isEqual }) => isEqual && ['node.id', 'node.hostname'].includes(attribute),
  )?.value;

/** The home of one of the workload's volumes, or the cell named by a constraint. The cell may be offline. */
function namedCell(state: ClusterState, work: Placed, index: number): string | undefined {
  const byName = hostNamedBy(work);
  const [home] = volumesOf(work, { index }).flatMap((use) => volumeOf(state, use)?.home ?? []);
  // Constraints are case-insensitive.
  const present = [...state.cells.keys()].find((id) => id.toLowerCase() === byName?.toLowerCase());
  return home ?? present ?? byName;
}

/** Returns the only cell that can run the workload, or undefined if there is not exactly one. */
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

/**
 * The locations that the workload writes to on its own cell, which Skep never moves. A volume with `o=bind` is treated
 * as a host directory.
 */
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

/** The cell where the instance runs or last ran. */
export const lastCellOf = (record: ActualLrp): string | undefined =>
  record.cellId ?? record.home ?? record.completed?.cellId;

/** Prefers an old instance to its replacement, because the old one has the data. */
const recordsOf = ({ actual }: ClusterState, guid: ProcessGuid): ActualLrp[] =>
  [...(actual.get(guid)?.values() ?? [])].flatMap(
    ({ ordinary, suspect, evacuating }) => (suspect ?? evacuating ?? ordinary)?.value ?? [],
  );

/** The cell-local data locations of all the LRP's instances. For a stopped LRP, returns those of its first instance. */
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

/** Whether the LRP writes to a host directory on the cell. Skep never moves host directories. */
export const hasDirectoryOn = (state: ClusterState, guid: ProcessGuid, cellId: string): boolean => {
  const lrp = state.desired.get(guid)?.value;
  return (
    (lrp && placesOnCells(state, lrp))?.some((place) => place.kind === 'host' && place.cellId === cellId) ===
    true
  );
};

/** Instructions for manually moving an LRP's host directory off the cell. */
export function directoryAdvice({ cells, actual }: ClusterState, guid: ProcessGuid, cellId: CellId): string {
  const stop = actual.has(guid) ? `stop ${guid}, ` : '';
  const copy = cells.has(cellId) ? 'copy the directory to' : 'put your own copy of the directory on';
  return `${stop}${copy} another host, and add a constraint for that host`;
}

/** Whether the next instance with this index is guaranteed to start on the cell that has the data. */
function returnsTo(state: ClusterState, next: DesiredLrpSpec, { cellId, index }: InstancePlace): boolean {
  if (next.everyCell === true) return true;
  const staysByRecord = next.placement.sticky && state.actual.get(next.guid)?.has(index) === true;
  if (!staysByRecord || namedCell(state, next, index) !== undefined)
    return onlyCell(state, next, index) === cellId;
  // A sticky instance waits for its cell to come back online.
  return !state.cells.has(cellId as CellId) || possibleCells(state, next).some((host) => host === cellId);
}

/** Maps mounts to current volume names, because a renamed volume still holds the same data. */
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
 * Returns one sentence for each volume and host directory that instances of `next` would lose access to.
 * `dataAtStake` covers `VOLUME`s, which a new definition never inherits.
 * @param replaced volumes whose data is replaced to suit the mounts of `next`
 */
export function mountedDataLeft(
  state: ClusterState,
  before: DesiredLrpSpec,
  next: DesiredLrpSpec,
  replaced: readonly VolumeId[] = [],
): string[] {
  const unmounted = mountsLeft(withNewNames(state, before), next).filter(
    ({ kind, source }) =>
      kind !== 'volume' || !replaced.some((volume) => isWithin(source, volumeText(volume))),
  );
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

/** Formats the sentence as a plan warning. */
export const leftDataWarning = (sentence: string): string => `${sentence}. The data remains on its host`;
