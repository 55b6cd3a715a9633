/** Compares the sets on a cell's disk with the records. Nothing here deletes a set only because no record names it. */
import {
  type AssignedVolume,
  type AssignedVolumes,
  type DiskWriter,
  diskWritersMax,
} from '../../../api/volumes/volume-protocol.ts';
import { type FoundSet, foundSetsMax, latestEpoch, volumeNotesMax } from '../../../model/volume-disk.ts';
import { isSameVolume, volumeText } from '../../../model/volume-use.ts';
import type { MountedSet } from '../../core/container.ts';
import type { SetLabel } from './set-label.ts';

/** A job needs a moment to get a set into the record after it has completed it. */
const settleMs = 60_000;

export type Stamp = Partial<
  Pick<
    SetLabel,
    | 'epoch'
    | 'hasCounted'
    | 'replacedIn'
    | 'domain'
    | 'name'
    | 'filling'
    | 'writtenBy'
    | 'isSealed'
    | 'importedFrom'
    | 'directoryId'
    | 'isAltered'
  >
>;

/** Whether a stamp leaves the time in the label alone. People choose data by that time. */
export const keepsAge = (stamp: Stamp): boolean =>
  Object.keys(stamp).every((key) => ['domain', 'name', 'filling', 'writtenBy'].includes(key));

/** Whether the active copy has another name than the restored store knows. */
const isRenamed = (label: SetLabel, record: AssignedVolume): boolean =>
  record.isAsRestored === true && label.id === record.data && !isSameVolume(label, record);

/** Whether the set has seen a later state than the record says. The store was restored, or the server's copy is old. */
function isAhead(label: SetLabel, record: AssignedVolume): boolean {
  if (label.volumeId !== record.volumeId) return false;
  const isReplaced = label.id === record.data && label.replacedIn === record.epoch;
  return isReplaced || latestEpoch(label) > record.epoch || isRenamed(label, record);
}

/** Whether the set is to be deleted. One that was ever the active copy goes only if it is as the order expects. */
export const isDiscarded = ({ discards }: AssignedVolumes, label: SetLabel): boolean =>
  discards.some(({ id, isCopy, ifEpoch = Infinity, ifNamed = volumeText(label) }) => {
    const isAsExpected = isCopy !== true && label.epoch <= ifEpoch && ifNamed === volumeText(label);
    return id === label.id && (isAsExpected || !(label.hasCounted || label.isAltered));
  });

/** What the label of a set must learn from the record. Undefined: nothing. */
export function stampFor(label: SetLabel, record: AssignedVolume, cellId: string): Stamp | undefined {
  if (label.volumeId !== record.volumeId || !label.isComplete || isAhead(label, record)) return undefined;
  const { domain, name } = record;
  const stamp = epochStamp(label, record, cellId);
  // A job may be rewriting the label of a spare, so a new name waits for its end.
  return isSameVolume(label, record) || record.hasJob ? stamp : { ...stamp, domain, name };
}

/** The writers of a set when this one starts. Undefined: the label has it already. */
export function writersWith(
  { writtenBy: writers = [] }: SetLabel,
  writer: DiskWriter,
): DiskWriter[] | undefined {
  const textOf = ({ lrp, lrpEpoch, definition, image, restoredAt, sidecars = [] }: DiskWriter): string =>
    [lrp, lrpEpoch, definition, restoredAt, image, ...sidecars.map((sidecar) => sidecar.image)].join(' ');
  if (writers.some((other) => textOf(other) === textOf(writer))) return undefined;
  return [...writers.filter(({ lrp }) => lrp !== writer.lrp), writer].slice(-diskWritersMax);
}

/** The stamp for a set that has become the active copy, or has been replaced. Undefined: its label is up to date. */
function epochStamp(label: SetLabel, record: AssignedVolume, cellId: string): Stamp | undefined {
  const isActive = record.home === cellId && record.data === label.id;
  if (isActive) {
    const isStamped = label.epoch === record.epoch && label.hasCounted === true;
    if (record.isNew === true || isStamped) return undefined;
    return { epoch: record.epoch, hasCounted: true, replacedIn: undefined };
  }

  const claimsToBeActive = label.hasCounted === true && label.replacedIn === undefined;
  return claimsToBeActive && label.epoch < record.epoch ? { replacedIn: record.epoch } : undefined;
}

/**
 * Why no container may start on a volume of which this cell is the home. Undefined: the record and the disk agree, or
 * the volume is new.
 *
 * @param path of the active copy
 */
export function disagreement(
  record: AssignedVolume,
  assigned: AssignedVolumes,
  labels: readonly SetLabel[],
  path: string,
): string | undefined {
  const text = volumeText(record);
  const kept = labels.filter((label) => !isDiscarded(assigned, label));

  const ahead = kept.find((label) => isAhead(label, record));
  if (ahead !== undefined) return aheadText(ahead, record);

  if (record.isNew === true) {
    const hidesData = kept.some((label) => isEarlierDataOfName(label, record, assigned));
    if (record.startsEmpty === true || !hidesData) return undefined;
    return `volume ${text} is not in the cluster state, but a volume with that name already exists on disk. To use that data, run 'skep volume use ${text}'. To start with an empty volume: skep volume add ${text} --empty`;
  }

  const active = kept.find(({ id }) => id === record.data);
  if (active?.volumeId === record.volumeId && active.isComplete) return undefined;
  return `data for volume ${text} is missing: ${path} does not exist, or its set.json does not match. Mount the disk, or list other copies: skep volume use ${text}`;
}

function aheadText(label: SetLabel, record: AssignedVolume): string {
  const text = volumeText(record);
  return isRenamed(label, record)
    ? `the cluster state was restored, but volume ${text} is named ${volumeText(label)} on disk. For options, run: skep volume show ${text}`
    : `the cluster state has volume ${text} at epoch ${record.epoch}, but the data on disk is newer (epoch ${latestEpoch(label)}). If you restored the cluster state, choose the active copy: skep volume use ${text}`;
}

/**
 * Whether the set was the active copy of a volume of this name that has no record. The name alone is not enough: the
 * label of a volume that was just renamed still has it.
 */
const isEarlierDataOfName = (
  label: SetLabel,
  record: AssignedVolume,
  { records }: AssignedVolumes,
): boolean =>
  label.hasCounted === true &&
  isSameVolume(label, record) &&
  !records.some(({ volumeId }) => volumeId === label.volumeId);

/** Whether a container mounts a set that is no longer the active copy. An older record never says so. */
export function isCutOff(mounted: MountedSet, assigned: AssignedVolumes): boolean {
  const record = assigned.records.find(({ volumeId }) => volumeId === mounted.volumeId);
  if (record?.data === mounted.setId) return false;
  const isRemoved = assigned.discards.some(
    ({ id, isCopy, ifEpoch = Infinity }) =>
      id === mounted.setId && isCopy !== true && mounted.epoch <= ifEpoch,
  );
  return isRemoved || (record !== undefined && record.epoch > mounted.epoch);
}

/** Whether the set is incomplete, and no job will continue with it. */
export function isAbandoned(label: SetLabel, { records }: AssignedVolumes): boolean {
  if (label.isComplete || label.hasCounted === true) return false;
  const record = records.find(({ volumeId }) => volumeId === label.volumeId);
  return record === undefined || !(record.hasJob || namesSet(record, label.id));
}

const namesSet = ({ data, sets, spares }: AssignedVolume, id: string): boolean =>
  data === id || spares.includes(id) || sets.some((set) => set.id === id);

/**
 * Lists the sets that the records name and the disk lacks, and those on the disk that the records do not explain.
 * @param now in ms since 1970
 */
export function notesOn(
  labels: readonly SetLabel[],
  assigned: AssignedVolumes,
  now: number,
): { readonly missing: string[]; readonly found: FoundSet[]; readonly moreFound: FoundSet[] } {
  const records = new Map(assigned.records.map((record) => [record.volumeId, record]));
  const complete = labels.filter((label) => label.isComplete && !isDiscarded(assigned, label));
  const ids = new Set(complete.map(({ id }) => id));
  const expected = assigned.records.flatMap(({ isNew, sets }) =>
    isNew === true ? [] : sets.map(({ id }) => id),
  );

  const isFound = (label: SetLabel): boolean => {
    const record = records.get(label.volumeId);
    if (record !== undefined && namesSet(record, label.id)) return isAhead(label, record);
    return label.hasCounted === true || Math.abs(now - label.at) > settleMs;
  };
  const found = complete
    .filter(isFound)
    .sort((a, b) => Number(b.hasCounted ?? false) - Number(a.hasCounted ?? false) || (a.id < b.id ? -1 : 1))
    .map(({ isComplete: _always, writtenBy: _writers, ...set }) => set);

  return {
    missing: expected.filter((id) => !ids.has(id)).slice(0, volumeNotesMax),
    found: found.slice(0, volumeNotesMax),
    moreFound: found.slice(volumeNotesMax, foundSetsMax),
  };
}
